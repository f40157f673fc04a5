import { wholeNumber } from "./wholeNumber.ts"

/** The seeds that a value of `--seed` names, such as `7` or `1-20`; throws a sentence on what is wrong with it. */
export const seedsOf = (range: string, lowest: 0 | 1 = 1): ReadonlyArray<number> => {
  const [first = 1, last = first, ...more] = range
    .split("-")
    .map((text) => (text === String(lowest) ? lowest : wholeNumber("seed", text)))
  if (last < first || more.length > 0) throw new Error(`--seed is a number or a range such as 1-20, not "${range}"`)
  return Array.from({ length: last - first + 1 }, (_, index) => first + index)
}
