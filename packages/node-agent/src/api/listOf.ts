/** A query parameter that may be repeated. A single occurrence arrives as a string, not a list. */
export const listOf = (given: string | ReadonlyArray<string> = []): ReadonlyArray<string> =>
  typeof given === "string" ? [given] : given
