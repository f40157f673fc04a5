/** Replaces the console's statements in a query by SQL that calls the console. `setupSql.ts` declares what it calls. */
import { type SqlProblem, sqlState } from "./SqlProblem.ts"
import { parseStatements, type Pinned, type Statement } from "./statements.ts"
import { charactersIn, literal } from "./tokens.ts"
import type { Operand } from "./values.ts"

/** The setting that decides how fresh tables are. */
export const levelSetting = "coterie.read_consistency"

/** A query that PostgreSQL can run. */
export interface Rewritten {
  readonly text: string
  /** Translates the position of an error into one in the client's own text. */
  readonly originalPosition: (position: number) => number
}

/** Returns why a value is not a read level; undefined if it is one. */
export type CheckLevel = (level: string) => string | undefined

/** The query for PostgreSQL, or why none of it may run. */
export const rewrite = (original: string, checkLevel: CheckLevel): Rewritten | SqlProblem => {
  const parsed = parseStatements(original)
  if ("code" in parsed) return parsed
  /** In characters: the text that was kept before each replacement, what was replaced, and what took its place. */
  const edits: Array<{ readonly kept: number; readonly removed: number; readonly added: number }> = []
  let text = ""
  let done = 0
  for (const { end, start, statement } of parsed) {
    const sql = sqlOf(statement, checkLevel)
    if (sql === undefined) continue
    if (typeof sql !== "string") return sql
    const kept = original.slice(done, start)
    edits.push({
      kept: charactersIn(kept),
      removed: charactersIn(original.slice(start, end)),
      added: charactersIn(sql)
    })
    text += kept + sql
    done = end
  }
  const originalPosition = (position: number): number => {
    let passed = 0
    let left = position
    for (const { added, kept, removed } of edits) {
      if (left <= kept + added) return passed + Math.min(left, kept + 1)
      passed += kept + removed
      left -= kept + added
    }
    return passed + left
  }
  return { text: text + original.slice(done), originalPosition }
}

/**
 * Why a setting of the console cannot have this value; undefined if it can, and for the settings that PostgreSQL
 * checks.
 */
export const settingProblem = (
  name: string,
  value: string | undefined,
  checkLevel: CheckLevel
): SqlProblem | undefined => {
  // PGlite accepts other encodings, and then fails at the first character that it has to convert.
  if (name === "client_encoding" && !/^(utf8|unicode|sqlascii)$/i.test(value?.replaceAll(/[\W_]/g, "") ?? "utf8"))
    return { code: sqlState.notSupported, message: `client_encoding "${value}" is not supported; use UTF8` }
  if (name.startsWith("coterie.") && name !== levelSetting)
    return {
      code: sqlState.undefinedObject,
      message: `unrecognized configuration parameter "${name}"; the console has ${levelSetting}`
    }
  const wrong = name === levelSetting && value !== undefined ? checkLevel(value) : undefined
  return wrong === undefined
    ? undefined
    : { code: sqlState.invalidValue, message: `invalid value for ${levelSetting}: ${wrong}` }
}

/** Undefined leaves the statement as it is. */
const sqlOf = (statement: Statement, checkLevel: CheckLevel): SqlProblem | string | undefined => {
  switch (statement._tag) {
    case "ShowRanges":
      return "SELECT * FROM public.ranges ORDER BY kind, name, first"
    case "ShowRouting":
      return `SELECT * FROM coterie.routing(${text(statement.key)})`
    case "ShowSchemaVersion":
      return "SELECT * FROM public.override_versions"
    case "Drain":
      return change("drain", {
        node: text(statement.node),
        ifExists: statement.ifExists,
        ...(statement.force && { force: true })
      })
    case "Undrain":
      return change("undrain", { node: text(statement.node), ifExists: statement.ifExists })
    case "Pin":
      return change("pin", {
        ...fieldsOf(statement.pinned),
        node: text(statement.node),
        ifNotExists: statement.ifNotExists
      })
    case "Unpin":
      return change("unpin", { ...fieldsOf(statement.pinned), ifExists: statement.ifExists })
    case "Pause":
      return change("pause", { forMs: millis(statement.duration), ifNotExists: statement.ifNotExists })
    case "Resume":
      return change("resume", {})
    case "Set":
      return settingProblem(statement.name, statement.value, checkLevel)
    // By itself, COPY would read only the empty parent of the table that has the rows.
    case "CopyTable":
      return `COPY (SELECT ${statement.columns} FROM ${statement.table})`
    case "EarlyCommit":
      return {
        code: sqlState.notSupported,
        message: `${statement.name} is not supported: changes are sent at COMMIT only`
      }
  }
}

const text = (operand: Operand): string => `coterie.as_text(${operand})`
const number = (operand: Operand): string => `${operand}::numeric`

/** The default is that of `coterie pause`. */
const millis = (duration: Operand = "'2h'"): string => `round(1000 * extract(epoch FROM ${duration}::interval))`

const fieldsOf = (pinned: Pinned): Readonly<Record<string, string>> => {
  switch (pinned.kind) {
    case "group":
      return { group: text(pinned.group) }
    case "shard":
      return { space: text(pinned.space), shard: number(pinned.shard) }
    case "slot":
      return { slot: number(pinned.slot) }
  }
}

const change = (action: string, fields: Readonly<Record<string, boolean | string>>): string => {
  const pairs = Object.entries({ action: literal(action), ...fields }).map(([name, value]) => `'${name}', ${value}`)
  return `CALL coterie.change(jsonb_build_object(${pairs.join(", ")}))`
}
