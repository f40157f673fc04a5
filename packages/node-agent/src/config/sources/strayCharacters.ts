/**
 * Characters that word processors, chats and web pages put into a configuration.
 *
 * They look like what YAML needs and mean something else, so the parser's own message would lead to the wrong place.
 */

/** A character that cannot be meant where it is. */
export interface StrayCharacter {
  /** Its index in the text that was searched. */
  readonly offset: number
  /** What it is, and what to do about it. */
  readonly message: string
}

const spaces = "\u00a0\u1680\u2000-\u200a\u202f\u205f\u3000"
const invisible = "\u00ad\u200b-\u200f\u202a-\u202e\u2060-\u2064\ufeff"
const quotes = "\u2018-\u201f\u00ab\u00bb"
const fullWidth = "\uff0c\uff1a\uff3b\uff3d\uff5b\uff5d"

// A quotation mark inside a word is an apostrophe.
const anywhere = new RegExp(`[${spaces}${invisible}${fullWidth}]|(?<![^\\s:,[{])[${quotes}]`)
const atEdge = new RegExp(`^[${spaces}${invisible}${quotes}]|[${spaces}${invisible}]$`)

/** The first one in a piece of a file that YAML cannot read, or in a key. */
export const strayIn = (text: string): StrayCharacter | undefined => describe(anywhere.exec(text))

/** One at the edge of a value without quotes: inside a value, they are a part of it. */
export const strayAround = (value: string): StrayCharacter | undefined => describe(atEdge.exec(value))

const describe = (found: RegExpExecArray | null): StrayCharacter | undefined =>
  found === null ? undefined : { offset: found.index, message: messageFor(found[0]) }

const messageFor = (character: string): string => {
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0")
  if (character === "\u00a0") return "found a no-break space; type a plain one"
  if (new RegExp(`[${spaces}]`).test(character)) return `found an unusual space (U+${code}); type a plain one`
  if (new RegExp(`[${invisible}]`).test(character)) return `found an invisible character (U+${code}); delete it`
  return new RegExp(`[${quotes}]`).test(character)
    ? `found the quotation mark ${character}; type a straight one`
    : `found the full-width character ${character}; type ${character.normalize("NFKC")}`
}
