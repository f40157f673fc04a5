/** Splits SQL into statements, because a dump may be larger than a string can be. */

const closers: Readonly<Record<string, string>> = { "[": "]", "--": "\n", "/*": "*/" }

export interface Statement {
  readonly sql: string
  /** Without comments, and with `?` for all that is quoted. */
  readonly outline: string
}

/** The body of a trigger has semicolons of its own. */
const isComplete = (outline: string): boolean =>
  !/^\s*CREATE\s+(TEMP\w*\s+)?TRIGGER\b/i.test(outline) || /;\s*END\s*;$/i.test(outline)

/** The complete statements at the beginning of the text, and what follows them. */
export const splitStatements = (text: string): { statements: Array<Statement>; rest: string } => {
  const marks = /[;'"`[]|--|\/\*/g
  const statements = new Array<Statement>()
  let start = 0
  let at = 0
  let outline = ""
  for (let found = marks.exec(text); found !== null; found = marks.exec(text)) {
    const [mark] = found
    const closer = mark === ";" ? "" : (closers[mark] ?? mark)
    const end = text.indexOf(closer, marks.lastIndex)
    if (end < 0) break
    outline += text.slice(at, found.index) + (mark === ";" ? mark : mark.length === 1 ? "?" : " ")
    marks.lastIndex = at = end + closer.length
    if (mark !== ";" || !isComplete(outline)) continue
    statements.push({ sql: text.slice(start, at), outline: outline.trim() })
    ;[start, outline] = [at, ""]
  }
  return { statements, rest: text.slice(start) }
}
