/** Sorts by a key without a comparison function, which makes ranking a million copies cheap. */

/** Keys are sorted by two digits of this many bits. */
const digitBits = 11
const digits = 2 ** digitBits

/** Keys are told apart to one part in four million of the largest; beyond that, the earlier item comes first. */
const steps = digits * digits

/** Positions of the keys, largest key first; keys are finite and at least 0. */
export const largestFirst = (keys: Float64Array): Uint32Array => makeRanking(keys.length)(keys)

/**
 * `largestFirst` for many lists of up to `most` keys. It works in the same memory each time, which the processor has at
 * hand then; so a result holds until the next call.
 */
export const makeRanking = (most: number): ((keys: Float64Array) => Uint32Array) => {
  const ranks = new Uint32Array(most)
  const byLowDigit = new Uint32Array(most)
  const sorted = new Uint32Array(most)
  const low = new Uint32Array(digits + 1)
  const high = new Uint32Array(digits + 1)
  return (keys) => {
    const count = keys.length
    let largest = 0
    for (let index = 0; index < count; index++) if (keys[index]! > largest) largest = keys[index]!
    const scale = largest > 0 ? (steps - 1) / largest : 0
    low.fill(0)
    high.fill(0)
    for (let index = 0; index < count; index++) {
      const rank = steps - 1 - Math.floor(keys[index]! * scale)
      ranks[index] = rank
      low[(rank & (digits - 1)) + 1]!++
      high[(rank >>> digitBits) + 1]!++
    }
    // Counting sort, twice: what is equal in the high digit stays in the order of the low one.
    for (let digit = 0; digit < digits; digit++) {
      low[digit + 1]! += low[digit]!
      high[digit + 1]! += high[digit]!
    }
    for (let index = 0; index < count; index++) byLowDigit[low[ranks[index]! & (digits - 1)]!++] = index
    for (let place = 0; place < count; place++) {
      const index = byLowDigit[place]!
      sorted[high[ranks[index]! >>> digitBits]!++] = index
    }
    return sorted.subarray(0, count)
  }
}
