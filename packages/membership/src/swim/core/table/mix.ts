/** One step of a 32-bit hash. Each bit of `value` changes about half of the result's bits. */
export const mix = (hash: number, value: number): number => {
  const mixed = Math.imul(hash ^ value, 0x85ebca6b)
  return (mixed ^ (mixed >>> 13)) >>> 0
}
