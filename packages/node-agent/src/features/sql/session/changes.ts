/** Checks the form of each change when its statement runs, and sends a transaction's changes to the agent as one batch. */
import { Duration, Effect, Predicate, Schema } from "effect"
import type { HttpClientError } from "effect/http"

import { ask } from "../../../cli/client/askAgent.ts"
import type { CliFailure } from "../../../cli/exit.ts"
import { OverridesApi } from "../../drain/api.ts"
import { type BatchRefused, Change, changesMax } from "../../drain/batch/Batch.ts"
import { sqlState } from "../core/SqlProblem.ts"
import { fromCliFailure, type SqlError, sqlError } from "../SqlError.ts"

/** A change, and the transaction that it is to join. */
export const Proposal = Schema.Struct({
  change: Schema.Record(Schema.String, Schema.Json),
  pending: Schema.Natural,
  isReadOnly: Schema.Boolean
})

/**
 * Returns the name of the statement, such as `DRAIN`. The agent checks the rest at the commit, when it sees all
 * changes.
 */
export const checkChange = Effect.fnUntraced(function* ({ change, isReadOnly, pending }: typeof Proposal.Type) {
  if (!Schema.is(Change)(change)) return yield* sqlError(sqlState.invalidValue, whatIsWrong(change))
  const name = change.action.toUpperCase()
  if (isReadOnly) return yield* sqlError(sqlState.readOnly, `cannot execute ${name} in a read-only transaction`)
  if (pending >= changesMax)
    return yield* sqlError(sqlState.limitExceeded, `a transaction may have ${changesMax} changes at most`)
  return name
})

const wholeNumber = "a shard or a slot is a whole number from 0 on"

/** For each field, a change that is valid apart from that field, and what the field must be. */
const rules = [
  ["node", { action: "drain" }, "a node is 1 to 128 printable ASCII characters without spaces"],
  ["group", { action: "unpin" }, "a group has 512 characters at most"],
  ["space", { action: "unpin", shard: 0 }, "the name of shards has 1 to 64 characters"],
  ["shard", { action: "unpin", space: "a" }, wholeNumber],
  ["slot", { action: "unpin" }, wholeNumber],
  ["forMs", { action: "pause" }, "a pause lasts from 1 second to 30 days"]
] as const

const whatIsWrong = (change: Readonly<Record<string, Schema.Json>>): string => {
  const broken = rules.find(
    ([field, rest]) => field in change && !Schema.is(Change)({ ...rest, [field]: change[field] })
  )
  if (broken === undefined) return "this is no change that the console knows"
  const [field, , rule] = broken
  return `invalid value ${JSON.stringify(change[field]).slice(0, 100)}${field === "forMs" && change[field] !== null ? " ms" : ""}: ${rule}`
}

/** The agent may wait 10 s for a leader to read from, and as long again to write. */
const requestTimeout = Duration.seconds(40)

const refusalCodes = {
  notFound: sqlState.undefinedObject,
  unfit: sqlState.refused,
  versionChanged: sqlState.serializationFailure
} satisfies Record<BatchRefused["reason"], string>

/** Returns the agent's notes when the changes are stored. After a failure nothing is stored, unless its SQLSTATE is 40003. */
export const commitChanges = (changes: ReadonlyArray<Change>) =>
  Effect.suspend(() => {
    /** Set when the failure itself says what became of the batch. */
    let known: ((failure: CliFailure) => SqlError) | undefined
    return ask(
      OverridesApi,
      (agent) =>
        Effect.tapError(agent.steering.batch({ payload: { changes } }), (error) =>
          Effect.sync(() => (known = outcomeOf(error)))
        ),
      requestTimeout
    ).pipe(
      Effect.mapBoth({
        onSuccess: ({ notes }) => notes,
        onFailure: (failure) =>
          known?.(failure) ??
          sqlError(
            sqlState.completionUnknown,
            `${failure.detail}; the changes are stored all together or not at all, and the table overrides shows which`
          )
      })
    )
  })

const withCode =
  (code: string) =>
  ({ detail }: CliFailure) =>
    sqlError(code, detail)

const outcomeOf = (
  error:
    | BatchRefused
    | HttpClientError.HttpClientError
    | {
        readonly _tag:
          | "BadRequestProblem"
          | "InternalServerErrorProblem"
          | "BatchUnconfirmed"
          | "LeaderUnavailable"
          | "MutationRefused"
          | "SchemaError"
      }
) => {
  switch (error._tag) {
    case "BatchRefused":
      return withCode(refusalCodes[error.reason])
    case "BatchUnconfirmed":
      return withCode(sqlState.completionUnknown)
    case "LeaderUnavailable":
    case "MutationRefused":
      return fromCliFailure
    case "BadRequestProblem":
      return withCode(sqlState.invalidValue)
    case "InternalServerErrorProblem":
    case "SchemaError":
      return undefined
    case "HttpClientError":
      return undeclaredOutcome(error)
  }
}

const undeclaredOutcome = ({ reason, response }: HttpClientError.HttpClientError) => {
  if (response !== undefined) return response.status >= 400 && response.status < 500 ? fromCliFailure : undefined
  // Without a connection, nothing was sent.
  return Predicate.hasProperty(reason.cause, "syscall") &&
    ["connect", "getaddrinfo"].includes(String(reason.cause.syscall))
    ? fromCliFailure
    : undefined
}
