/** The compiler misses a misspelt option in a variable, and a misspelt `lease` or `secret` must not pass unnoticed. */
import { nearestWord } from "./nearestWord.ts"

/** An option that its function does not have. */
export interface UnknownOption {
  readonly option: string
  readonly detail: string
}

/**
 * The first option that is set and not among `known`. `prefix` is the path of its group, such as `tls.`. Each call to a
 * shard passes here, so it allocates nothing for correct options.
 */
export const unknownAmong = (known: ReadonlyArray<string>, input: unknown, prefix = ""): UnknownOption | undefined => {
  if (typeof input !== "object" || input === null || Array.isArray(input)) return undefined
  for (const name in input) {
    if (known.includes(name) || !Object.hasOwn(input, name) || Reflect.get(input, name) === undefined) continue
    const nearest = nearestWord(name, known)
    const hint = nearest === undefined ? "" : `. Did you mean ${nearest}?`
    const option = prefix + name
    return { option, detail: `${option} is not an option; the options are ${known.join(", ")}${hint}` }
  }
  return undefined
}

/** Throws a `RangeError` for such an option. It is for cores, which cannot import `OptionInvalid`. */
export const requireKnown = (of: string, known: ReadonlyArray<string>, input: unknown, prefix?: string): void => {
  const unknown = unknownAmong(known, input, prefix)
  if (unknown !== undefined) throw new RangeError(`${of}: ${unknown.detail}`)
}
