/** Names and counts in the sentences of a finding. */

/** Joins names for a sentence: "n1", "n1 and n2", "n1, n2 and n3". */
export const listed = (names: ReadonlyArray<string>, conjunction: "and" | "or" = "and"): string =>
  names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} ${conjunction} ${names[names.length - 1]}`

/** Names that `fewOf` shows at most. */
const shownMax = 4

/** Lists the first names, and counts the others: "a, b, c and 12 more". */
export const fewOf = (names: ReadonlyArray<string>): string =>
  names.length <= shownMax
    ? listed(names)
    : `${names.slice(0, shownMax - 1).join(", ")} and ${names.length - shownMax + 1} more`

/** Puts a count before a noun: "1 group", "2 groups". */
export const plural = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`
