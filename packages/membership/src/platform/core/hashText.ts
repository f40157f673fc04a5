/** FNV-1a of a text in 32 bits, with one more step that mixes the high bits into the low ones. `start` chains hashes. */
export const hashText = (text: string, start = 0x811c9dc5): number => {
  let hash = start >>> 0
  for (let index = 0; index < text.length; index += 1) {
    hash = Math.imul(hash ^ text.charCodeAt(index), 0x01000193)
  }
  return (hash ^ (hash >>> 15)) >>> 0
}
