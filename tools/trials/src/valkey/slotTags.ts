/** Hash tags that put keys into chosen slots. */

const slotCount = 16_384

/** CRC16 (XMODEM), by which a cluster finds the slot of a key. */
const slotOf = (text: string): number => {
  let crc = 0
  for (const byte of Buffer.from(text)) {
    crc ^= byte << 8
    for (let bit = 0; bit < 8; bit++) crc = ((crc & 0x8000) === 0 ? crc << 1 : (crc << 1) ^ 0x1021) & 0xffff
  }
  return crc % slotCount
}

/** One tag for each slot, such as `{k4711}`: a key that begins with it is in that slot. */
export const slotTags = (): ReadonlyArray<string> => {
  const tags: Array<string> = Array.from({ length: slotCount })
  for (let found = 0, candidate = 0; found < slotCount; candidate++) {
    const slot = slotOf(`k${candidate}`)
    if (tags[slot] !== undefined) continue
    tags[slot] = `{k${candidate}}`
    found += 1
  }
  return tags
}
