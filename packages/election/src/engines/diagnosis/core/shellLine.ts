/** Commands that people paste into a shell. */

/** Quotes a word for a POSIX shell, unless it has no special characters. In zsh, a leading `=` is one. */
export const shellWord = (word: string): string =>
  /^(?!=)[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`

/** Joins words into a command line for a POSIX shell, and quotes those that need it. */
export const shellLine = (words: ReadonlyArray<string>): string => words.map(shellWord).join(" ")
