/**
 * Cuts SQL into tokens and statements by PostgreSQL's lexical rules, as far as they decide where a comment, a quote or
 * a statement ends.
 */

/** A token of the text from `start` to before `end`. An `unterminated` quote or comment reaches to the end of the text. */
export interface Token {
  readonly kind: "identifier" | "number" | "parameter" | "string" | "symbol" | "unterminated" | "word"
  readonly text: string
  readonly start: number
  readonly end: number
}

/** The tokens of one statement. Its semicolon is absent where the text ends first. */
export interface StatementTokens {
  readonly tokens: ReadonlyArray<Token>
  readonly semicolon: Token | undefined
}

/** The statements of a text, without the empty ones. */
export const splitStatements = (text: string): ReadonlyArray<StatementTokens> => {
  const statements: Array<StatementTokens> = []
  let tokens: Array<Token> = []
  for (let start = 0; start < text.length;) {
    const [kind, end] = scan(text, start)
    if (kind !== "blank") {
      const token = { kind, text: text.slice(start, end), start, end }
      if (token.text !== ";") tokens.push(token)
      else if (tokens.length > 0) {
        statements.push({ tokens, semicolon: token })
        tokens = []
      }
    }
    start = end
  }
  return tokens.length === 0 ? statements : [...statements, { tokens, semicolon: undefined }]
}

/** The name that a word or a quoted identifier stands for. PostgreSQL folds only ASCII letters. */
export const nameOf = ({ kind, text }: Token): string =>
  kind === "identifier"
    ? text.slice(text.indexOf('"') + 1, -1).replaceAll('""', '"')
    : text.replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase())

/** A text as an SQL string. */
export const literal = (text: string): string => `'${text.replaceAll("'", "''")}'`

/** A name as a quoted identifier. */
export const identifier = (name: string): string => `"${name.replaceAll('"', '""')}"`

/** The length of a text as PostgreSQL counts it, in code points. */
export const charactersIn = (text: string): number =>
  text.length - (text.match(/[\u{10000}-\u{10ffff}]/gu)?.length ?? 0)

type Scanned = readonly [kind: Token["kind"] | "blank", end: number]

const plain: ReadonlyArray<readonly [Scanned[0], RegExp]> = [
  ["blank", /[ \t\n\r\f\v]+|--[^\n\r]*/y],
  ["word", /[A-Za-z_\u0080-\uffff][\w$\u0080-\uffff]*/y],
  ["number", /\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/y],
  ["parameter", /\$\d+/y]
]

const openingQuote = /[eE]'|(?:[uU]&)?['"]/y
const dollarTag = /\$(?:[A-Za-z_\u0080-\uffff][\w\u0080-\uffff]*)?\$/y

const endOfMatch = (pattern: RegExp, text: string, start: number): number | undefined => {
  pattern.lastIndex = start
  return pattern.test(text) ? pattern.lastIndex : undefined
}

const scan = (text: string, start: number): Scanned => {
  const closed = (kind: Scanned[0], end: number | undefined): Scanned =>
    end === undefined ? ["unterminated", text.length] : [kind, end]
  const afterQuote = endOfMatch(openingQuote, text, start)
  if (afterQuote !== undefined)
    return text[afterQuote - 1] === '"'
      ? closed("identifier", endOfIdentifier(text, afterQuote))
      : closed("string", endOfString(text, afterQuote, afterQuote === start + 2))
  if (text.startsWith("/*", start)) return closed("blank", endOfComment(text, start))
  const tagEnd = endOfMatch(dollarTag, text, start)
  if (tagEnd !== undefined) {
    const at = text.indexOf(text.slice(start, tagEnd), tagEnd)
    return closed("string", at < 0 ? undefined : at + tagEnd - start)
  }
  for (const [kind, pattern] of plain) {
    const end = endOfMatch(pattern, text, start)
    if (end !== undefined) return [kind, end]
  }
  return ["symbol", start + 1]
}

const endOfIdentifier = (text: string, start: number): number | undefined => {
  let at = text.indexOf('"', start)
  while (at >= 0 && text[at + 1] === '"') at = text.indexOf('"', at + 2)
  return at < 0 ? undefined : at + 1
}

/** A string goes on in the next one if a line break is between them. */
const continuation = /[ \t\f\v]*(?:--[^\n\r]*)?[\n\r](?:[ \t\n\r\f\v]|--[^\n\r]*[\n\r])*'/y

const endOfString = (text: string, start: number, hasEscapes: boolean): number | undefined => {
  for (let at = start; at < text.length; at += 1) {
    if ((hasEscapes && text[at] === "\\") || text.startsWith("''", at)) at += 1
    else if (text[at] === "'") {
      const next = endOfMatch(continuation, text, at + 1)
      if (next === undefined) return at + 1
      at = next - 1
    }
  }
  return undefined
}

/** Comments nest. */
const endOfComment = (text: string, start: number): number | undefined => {
  let depth = 0
  for (let at = start; at < text.length; at += 1) {
    const step = text.startsWith("/*", at) ? 1 : text.startsWith("*/", at) ? -1 : 0
    depth += step
    at += Math.abs(step)
    if (depth === 0) return at + 1
  }
  return undefined
}
