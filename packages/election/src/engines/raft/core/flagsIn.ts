/** Reads the command line of a Go program. Only the flags that are asked for are kept, since others may hold secrets. */

/** How a flag is kept: its value, whether a switch is on, or only that it is set. */
export type FlagKind = "value" | "switch" | "secret"

/**
 * The flags of these names that the command line has. A switch is "on" or "off", and a secret is "set". The last value
 * counts.
 */
export const flagsIn = (
  words: ReadonlyArray<string>,
  kinds: Readonly<Record<string, FlagKind>>
): Readonly<Record<string, string>> =>
  Object.fromEntries(
    words.flatMap((word, index) => {
      const [, name = "", attached] = /^--?([\w-]+)(?:=(.*))?$/.exec(word) ?? []
      if (!Object.hasOwn(kinds, name)) return []
      if (kinds[name] === "switch") return [[name, /^(1|t|true)$/i.test(attached ?? "true") ? "on" : "off"]]
      const value = attached ?? words[index + 1] ?? ""
      return value === "" ? [] : [[name, kinds[name] === "secret" ? "set" : value]]
    })
  )

/** The flags of these names for another command line, without their dashes. */
export const copyOfFlags = (
  words: ReadonlyArray<string>,
  kinds: Readonly<Record<string, "value" | "switch">>
): ReadonlyArray<string> =>
  Object.entries(flagsIn(words, kinds)).flatMap(([name, value]) => {
    if (kinds[name] === "value") return [`${name}=${value}`]
    return value === "on" ? [name] : []
  })
