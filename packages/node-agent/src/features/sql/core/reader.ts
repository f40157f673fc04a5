/** Steps through the tokens of a statement for its parser. */
import { nameOf, type Token } from "./tokens.ts"

/** The first token that did not fit; undefined at the end of the statement. */
export interface Failure {
  readonly token: Token | undefined
  readonly expected: string
}

/** A position in the tokens of one statement. */
export type Reader = ReturnType<typeof makeReader>

/** Reads tokens in order. It notes the first failure and goes on, so that the grammar needs no checks. */
export const makeReader = (tokens: ReadonlyArray<Token>) => {
  let at = 0
  let failure: Failure | undefined
  const fail = (expected: string): "" => {
    failure ??= { token: tokens[at], expected }
    return ""
  }
  const sees = (...words: ReadonlyArray<string>): boolean =>
    words.every((word, index) => {
      const token = tokens[at + index]
      return (token?.kind === "word" || token?.kind === "symbol") && nameOf(token) === word
    })
  const takes = (...words: ReadonlyArray<string>): boolean => {
    if (!sees(...words)) return false
    at += words.length
    return true
  }
  const take = (...kinds: ReadonlyArray<Token["kind"]>): Token | undefined => {
    const token = tokens[at]
    if (token === undefined || !kinds.includes(token.kind)) return undefined
    at += 1
    return token
  }
  return {
    fail,
    sees,
    take,
    takes,
    expect: (...words: ReadonlyArray<string>): void => {
      for (const word of words) if (!takes(word)) fail(word.toUpperCase())
    },
    /** The parts of a name such as `public.members`. */
    dotted: (): ReadonlyArray<Token> => {
      const parts: Array<Token> = []
      do {
        const part = take("word", "identifier")
        if (part === undefined) return []
        parts.push(part)
      } while (takes("."))
      return parts
    },
    rest: (): ReadonlyArray<Token> => tokens.slice(at, (at = tokens.length)),
    peek: (): Token | undefined => tokens[at],
    end: (): number => tokens[at - 1]?.end ?? 0,
    failure: (): Failure | undefined => failure
  }
}
