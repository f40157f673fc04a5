/** Takes the values of flags, which may be secrets, out of a program's output. */

/** A shorter value would also match ordinary words and numbers, so it is hidden only in quotes or beside its flag. */
const lengthMin = 4

/**
 * A program may quote one item of a list or one part of a URL, and languages differ in how they escape unusual
 * characters.
 */
const separators = /[^!-~]|[,;=@:&?"'\\<>]/

const escaped = (text: string): string => JSON.stringify(text).slice(1, -1)

const spellingsOf = (value: string): ReadonlyArray<string> =>
  [value, value.toLowerCase(), escaped(value), escaped(escaped(value)), ...value.split(separators)].filter(
    ({ length }) => length >= lengthMin
  )

/** Each flag is one word, as in `--name=value`. Values may overlap, so all are found before any is replaced. */
export const hideValues = (text: string, flags: ReadonlyArray<string>): string => {
  const shown = text.split("")
  const hide = (secret: string, prefix = "") => {
    for (let at = text.indexOf(prefix + secret); at >= 0; at = text.indexOf(prefix + secret, at + 1))
      shown.fill("\0", at + prefix.length, at + prefix.length + secret.length)
  }
  const quotations = [...text.matchAll(/(?<=[\s=]\\?["'])[^"'\\]+(?=\\?["'])/g)]
  for (const flag of flags) {
    const [, name, value] = /^([^=]*=)(.+)/s.exec(flag) ?? []
    if (value === undefined) continue
    hide(value, name)
    for (const spelling of spellingsOf(value)) hide(spelling)
    for (const { 0: quoted, index } of quotations)
      if (value.includes(quoted)) shown.fill("\0", index, index + quoted.length)
  }
  return shown
    .map((character, at) => (character === "\0" ? (shown[at - 1] === "\0" ? "" : "***") : character))
    .join("")
    .replaceAll(/(invalid (?:boolean )?value )".*"( for )/g, '$1"***"$2')
}
