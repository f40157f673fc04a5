/**
 * Answers what PostgreSQL asks in the middle of a statement: the rows of a table, where a key goes, and to check or
 * commit changes.
 */
import { stalenessMillisOf } from "@coterie/election"
import { Effect, Schema } from "effect"

import { Change } from "../../drain/batch/Batch.ts"
import type { Catalog } from "../catalog.ts"
import type { Message } from "../core/framing.ts"
import { problemMessage, stringsOf } from "../core/messages.ts"
import { type CheckLevel, levelSetting } from "../core/rewrite.ts"
import { sqlState } from "../core/SqlProblem.ts"
import { jsonText } from "../core/tableFile.ts"
import { fromCliFailure, sqlError } from "../SqlError.ts"
import { checkChange, commitChanges, Proposal } from "./changes.ts"
import { readFresh, type TableCache } from "./tableCache.ts"

/** What all connections of a console share. */
export interface Sources {
  readonly catalog: Catalog
  readonly cache: TableCache
}

/** The answer for PostgreSQL, and what else follows from the question. */
export interface Answer {
  readonly body: Buffer
  readonly notices?: ReadonlyArray<Message>
  /** The name of the statement that asked, if it is a change. */
  readonly change?: string
  readonly hasCommitted?: boolean
}

/** Returns why a value is not a read level. */
export const checkLevel: CheckLevel = (level) => {
  const staleness = stalenessMillisOf(level)
  return typeof staleness === "string" ? staleness : undefined
}

const Question = Schema.TaggedUnion({
  Read: { table: Schema.String },
  Route: { key: Schema.String },
  Check: Proposal.fields,
  Commit: { changes: Schema.Array(Change) }
})
const decodeQuestion = Schema.decodeEffect(Schema.fromJsonString(Question))

const nothing = Buffer.from("null")

/**
 * For one connection. It keeps the rows that a statement has read, or a transaction above READ COMMITTED, so that they
 * do not change under it.
 */
export const makeAnswerer = ({ cache, catalog }: Sources) => {
  const seen = new Map<string, Buffer>()
  let isRepeatable = false
  let beganMillis = 0

  const readTable = Effect.fnUntraced(function* (name: string, level: string) {
    const key = isRepeatable ? name : `${name} ${level}`
    const body = seen.get(key)
    if (body !== undefined) return { body }
    const table = catalog.tables.find((known) => known.name === name)
    if (table === undefined) return yield* sqlError(sqlState.undefinedObject, `there is no table ${name}`)
    const { file, warnings } = yield* Effect.mapError(
      cache.read(table, yield* freshnessAt(level, beganMillis)),
      fromCliFailure
    )
    seen.set(key, file)
    return { body: file, notices: warn(name, warnings) }
  })

  const answer = Effect.fnUntraced(
    function* (asked: Buffer) {
      const [request = "", level = "", isolation = ""] = stringsOf(asked)
      const question = yield* Effect.mapError(decodeQuestion(request), ({ message }) =>
        sqlError(sqlState.invalidValue, message)
      )
      isRepeatable = !isolation.startsWith("read ")
      switch (question._tag) {
        case "Read":
          return yield* readTable(question.table, level)
        case "Route": {
          const { rows, warnings } = yield* Effect.mapError(
            readFresh(catalog.routing(question.key), yield* freshnessAt(level, beganMillis)),
            fromCliFailure
          )
          return { body: Buffer.from(jsonText(rows)), notices: warn("routing", warnings) }
        }
        case "Check":
          return { body: nothing, change: yield* checkChange(question) }
        case "Commit": {
          seen.clear()
          const notes = yield* Effect.ensuring(commitChanges(question.changes), cache.forget)
          const notices = notes.map((message) => problemMessage("NOTICE", { code: "00000", message }))
          return { body: nothing, notices, hasCommitted: true }
        }
      }
    },
    Effect.map((found): Answer => found)
  )

  return {
    answer,
    beginStatement(nowMillis: number): void {
      beganMillis = nowMillis
      if (!isRepeatable) seen.clear()
    },
    endTransaction: (): void => seen.clear()
  }
}

const warn = (subject: string, warnings: ReadonlyArray<string>): ReadonlyArray<Message> =>
  warnings.map((warning) =>
    problemMessage("WARNING", { code: sqlState.warning, message: `${subject} may be incomplete: ${warning}` })
  )

/** `set_config` gets past the check at SET, so the level is checked again. */
const freshnessAt = (level: string, beganMillis: number) => {
  const stalenessMillis = stalenessMillisOf(level)
  return typeof stalenessMillis === "string"
    ? Effect.fail(sqlError(sqlState.invalidValue, `invalid value for ${levelSetting}: ${stalenessMillis}`))
    : Effect.succeed({ beganMillis, stalenessMillis })
}
