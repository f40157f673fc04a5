/** Servers and proxies may repeat a request in their errors, and errors end up in logs. */

/**
 * The text with `***` for each password: as it is, escaped as in JSON, or percent-encoded. A short one does not match
 * inside a longer word.
 */
export const hidePasswords = (text: string, passwords: ReadonlyArray<string>): string =>
  passwords.flatMap(formsOf).reduce((rest, form) => rest.replaceAll(patternOf(form), "***"), text)

const formsOf = (password: string): ReadonlyArray<string> =>
  password === "" ? [] : [encodeURIComponent(password.toWellFormed()), JSON.stringify(password).slice(1, -1), password]

/** A password of this length is unlikely to be part of a word. */
const distinctLength = 10

const patternOf = (form: string): RegExp => {
  const literal = form.replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&")
  const isWordPart = form.length < distinctLength && /^[a-z]+$|^\d+$/i.test(form)
  return new RegExp(isWordPart ? `\\b${literal}\\b` : literal, "g")
}
