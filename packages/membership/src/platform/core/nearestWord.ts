/** Suggestions for a misspelt word. */

/** The known word that the word most likely meant, when one is near: at most a third of its letters differ. */
export const nearestWord = (word: string, known: ReadonlyArray<string>): string | undefined => {
  const near = known
    .map((other) => ({ other, distance: editDistance(word.toLowerCase(), other.toLowerCase()) }))
    .filter(({ distance, other }) => distance <= Math.max(1, Math.floor(Math.max(other.length, word.length) / 3)))
  return near.toSorted((a, b) => a.distance - b.distance)[0]?.other
}

/** Levenshtein's distance: least number of letters to insert, delete or replace. */
const editDistance = (from: string, to: string): number => {
  let row = Array.from({ length: to.length + 1 }, (_, column) => column)
  for (let index = 0; index < from.length; index++) {
    const next = [index + 1]
    for (let column = 0; column < to.length; column++) {
      const replaced = (row[column] ?? 0) + (from[index] === to[column] ? 0 : 1)
      next.push(Math.min(replaced, (row[column + 1] ?? 0) + 1, (next[column] ?? 0) + 1))
    }
    row = next
  }
  return row[to.length] ?? 0
}
