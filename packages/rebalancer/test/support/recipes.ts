/** The recipes of docs/developers/connections.md as functions, so that tests run what the page shows. */

const AsyncFunction = (async () => {}).constructor

/**
 * The part of a recipe that follows the comment `// In <place>:`. The function gets the names that the part uses, and
 * returns the constant `result`.
 */
export const recipe = (page: string, heading: string, place: string, result = "undefined") => {
  const code = page.split(`\n## ${heading}\n`)[1].split(/^```.*/m)[1]
  const part = code.split(`// In ${place}:\n`)[1].split(/^\/\/ In /m)[0]
  return (names: object) => AsyncFunction(...Object.keys(names), `${part}\nreturn [${result}]`)(...Object.values(names))
}
