/** Words what the YAML parser found, for the person who wrote the file. */
import type { ErrorCode, YAMLParseError } from "yaml"

import { strayIn } from "./strayCharacters.ts"

export interface SyntaxProblem {
  readonly offset: number
  readonly message: string
}

/** One broken bracket causes many follow-up errors; only the first ones are useful. */
const problemsMax = 10

/** The only problem where its cause is certain, else all that the parser reports, in the order of the text. */
export const syntaxProblems = (text: string, errors: ReadonlyArray<YAMLParseError>): ReadonlyArray<SyntaxProblem> => {
  const sorted = errors.toSorted((a, b) => a.pos[0] - b.pos[0])
  const [first] = sorted
  if (first === undefined) return []
  const line = lineAt(text, first.pos[0])
  const cause = causeOn(line)
  if (cause !== undefined) return [cause]
  const known = sorted.find(({ code, pos }) => code in causes && pos[0] <= line.offset + line.text.length)
  if (known !== undefined) return [{ offset: known.pos[0], message: causes[known.code] ?? known.message }]
  return sorted
    .slice(0, problemsMax)
    .map((error) => ({ offset: error.pos[0], message: `is not valid YAML: ${withoutQuote(error)}` }))
}

const causes: Partial<Record<ErrorCode, string>> = {
  TAB_AS_INDENT: "is indented with a tab; YAML takes spaces only",
  MULTIPLE_DOCS: "is not valid YAML: a second document begins here; keep one",
  MULTILINE_IMPLICIT_KEY: 'is not valid YAML: expected "key: value" on one line, with a space after the colon'
}

interface Line {
  readonly offset: number
  readonly text: string
}

const lineAt = (text: string, offset: number): Line => {
  const start = text.slice(0, offset).lastIndexOf("\n") + 1
  return { offset: start, text: /.*/.exec(text.slice(start))?.[0] ?? "" }
}

const causeOn = ({ offset, text }: Line): SyntaxProblem | undefined => {
  if (/^\s*(```|~~~)/.test(text)) return { offset, message: "is a Markdown fence; remove the fence lines" }
  // In quotes and comments every character is allowed.
  const bare = text.replace(/"(?:[^"\\]|\\.)*"|'[^']*'|(?:^|\s)#.*/g, (part) => " ".repeat(part.length))
  const stray = strayIn(bare)
  return stray === undefined ? undefined : { ...stray, offset: offset + stray.offset }
}

/** In place of the messages that quote the file in the middle of a sentence. */
const unquoted: Partial<Record<ErrorCode, string>> = {
  BAD_DQ_ESCAPE: "Invalid escape sequence; to keep a backslash, put the value in single quotes",
  BAD_SCALAR_START: "A value that begins with this character needs quotes",
  TAG_RESOLVE_FAILED: "A value that begins with ! needs quotes"
}

/** The parser's message without the piece of the file that it quotes, which may be a secret. */
const withoutQuote = ({ code, message }: YAMLParseError): string =>
  message.startsWith("Block scalar header")
    ? "A value that begins with > or | needs quotes"
    : (unquoted[code] ?? message.replace(/(?:: ?["'`]|(?<=\w):)[\s\S]*$/, ""))
