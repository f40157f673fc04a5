/**
 * Fencing tokens of shards: the term in the upper bits, the number of the assignment within the term in the lower 20.
 *
 * A shard's token therefore rises with every assignment, whoever coordinates, and fits a JavaScript integer and an SQL
 * bigint.
 */

const assignmentsMax = 2 ** 20

/** Terms from here on leave no room for tokens: a strategy with such terms has to count its leaders. */
export const termEnd = 2 ** 33

/** The term whose coordinator gave the token out. */
export const termOf = (token: number): number => Math.floor(token / assignmentsMax)

/** The token of a shard's next assignment; undefined when the term has no token left that is above the last one. */
export const nextToken = (term: number, last: number): number | undefined => {
  const token = Math.max(term * assignmentsMax, last) + 1
  return term < termEnd && termOf(token) === term ? token : undefined
}

/** Digits of the largest token that can exist in a term. */
export const tokenDigits = (term: number): number => String((term + 1) * assignmentsMax).length
