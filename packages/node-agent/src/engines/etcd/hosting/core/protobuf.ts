/** As much of Protocol Buffers as a snapshot needs: fields that hold bytes. */

const varint = (value: number): ReadonlyArray<number> =>
  value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...varint(value >>> 7)]

/** A message whose fields 1, 2 and so on are these texts. */
export const messageOf = (texts: ReadonlyArray<string>): Uint8Array =>
  Uint8Array.from(
    texts.flatMap((text, index) => {
      const bytes = new TextEncoder().encode(text)
      return [((index + 1) << 3) | 2].concat(varint(bytes.length), [...bytes])
    })
  )

/** The bytes of a field, without a copy. Empty if the message lacks it. */
export const fieldOf = (message: Uint8Array, number: number): Uint8Array => {
  let at = 0
  const next = (): number => {
    const byte = message[at++] ?? 0
    return byte < 0x80 ? byte : byte - 0x80 + 0x80 * next()
  }
  while (at < message.length) {
    const [tag, value] = [next(), next()]
    if ((tag & 7) !== 2) continue
    if (tag >> 3 === number) return message.subarray(at, at + value)
    at += value
  }
  return new Uint8Array()
}
