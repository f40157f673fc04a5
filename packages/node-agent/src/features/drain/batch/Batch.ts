/** What the API takes and answers about several changes that are stored together. */
import { NodeId } from "@coterie/membership"
import { Schema } from "effect"
import { HttpApiError } from "effect/http-api"

import { GroupId } from "../../../api/parameters.ts"

/** 1 s to 30 days, so that a forgotten pause ends. */
export const PauseMillis = Schema.Int.check(Schema.isBetween({ minimum: 1000, maximum: 2_592_000_000 }))

const places = [
  { group: GroupId },
  { space: Schema.NonEmptyString.check(Schema.isMaxLength(64)), shard: Schema.Natural },
  { slot: Schema.Natural }
] as const

/** What can be pinned: the leader of a group, a shard, or a slot. */
export type Place =
  | Schema.Struct.Type<(typeof places)[0]>
  | Schema.Struct.Type<(typeof places)[1]>
  | Schema.Struct.Type<(typeof places)[2]>

/** Skips the change if the node or the pin does not exist, instead of refusing the batch. */
const ifExists = Schema.optionalKey(Schema.Boolean)
/** Keeps a pin or a pause that exists, instead of replacing it. */
const ifNotExists = Schema.optionalKey(Schema.Boolean)
/** Drains even the last node that can take some work. */
const force = Schema.optionalKey(Schema.Boolean)

const pin = { action: Schema.Literal("pin"), node: NodeId, ifNotExists }
const unpin = { action: Schema.Literal("unpin"), ifExists }

export const Change = Schema.Union([
  Schema.Struct({ action: Schema.Literal("drain"), node: NodeId, ifExists, force }),
  Schema.Struct({ action: Schema.Literal("undrain"), node: NodeId, ifExists }),
  Schema.Struct({ ...pin, ...places[0] }),
  Schema.Struct({ ...pin, ...places[1] }),
  Schema.Struct({ ...pin, ...places[2] }),
  Schema.Struct({ ...unpin, ...places[0] }),
  Schema.Struct({ ...unpin, ...places[1] }),
  Schema.Struct({ ...unpin, ...places[2] }),
  Schema.Struct({ action: Schema.Literal("pause"), forMs: PauseMillis, ifNotExists }),
  Schema.Struct({ action: Schema.Literal("resume") })
])
export type Change = typeof Change.Type

export const changesMax = 100

/** Changes that are stored together or not at all. */
export const Batch = Schema.Struct({
  changes: Schema.Array(Change).check(Schema.isMinLength(1), Schema.isMaxLength(changesMax)),
  /** The `version` of `/v1/steering` that the caller has seen. At any other version the batch is refused. */
  expectedVersion: Schema.optionalKey(Schema.Natural)
})
export type Batch = typeof Batch.Type

/** A batch is stored. */
export const BatchReport = Schema.Struct({
  schema: Schema.Literal("batch/v1"),
  node: Schema.String,
  asOf: Schema.String,
  /** The version of the decisions with the batch. */
  version: Schema.Natural,
  /** What the operator should know, such as which changes were skipped; one sentence each. */
  notes: Schema.Array(Schema.String)
})
export type BatchReport = typeof BatchReport.Type

/** Nothing of the batch was stored. `reason` is a word for scripts, and `change` the index of the change at fault. */
export class BatchRefused extends HttpApiError.Problem<BatchRefused>()(
  "BatchRefused",
  { type: "urn:coterie:batch-refused", status: 409, title: "Nothing was changed" },
  {
    reason: Schema.Literals(["notFound", "unfit", "versionChanged"]),
    change: Schema.optional(Schema.Natural)
  }
) {}

/** No leader confirmed the batch in time. It is stored whole or not at all. */
export class BatchUnconfirmed extends HttpApiError.Problem<BatchUnconfirmed>()("BatchUnconfirmed", {
  type: "urn:coterie:batch-unconfirmed",
  status: 504,
  title: "The changes may or may not be stored"
}) {}
