/** Commands that people paste into a shell. */

/** The words as one line, each quoted if a shell would read anything into it. */
export const shellLine = (words: ReadonlyArray<string>): string =>
  words
    .map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`))
    .join(" ")
