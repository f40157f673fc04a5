/**
 * Fills lines of at most `width` columns; a longer word gets a line of its own. The first line begins with `first`, and
 * the others with `rest`.
 */
export const wrapWords = (
  words: ReadonlyArray<string>,
  width: number,
  first: string,
  rest = first
): ReadonlyArray<string> => {
  const lines: Array<string> = []
  for (const word of words) {
    const last = lines.at(-1)
    if (last === undefined) lines.push(first + word)
    else if (last.length + 1 + word.length > width) lines.push(rest + word)
    else lines[lines.length - 1] = `${last} ${word}`
  }
  return lines
}
