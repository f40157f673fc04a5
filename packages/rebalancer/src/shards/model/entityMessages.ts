/** What any node asks the owners of entities. */
import { PeerCall } from "@coterie/membership"
import { Schema } from "effect"

import { CloseOutcome, EntitySelection, EntityStanding, KindEntityList } from "./entityReports.ts"

/** Two lists of 100 keys, each with 1,000 escaped characters, for several kinds. */
const replyBytesMax = 8 * 1024 * 1024

/** The reply has each kind that has had entities at this owner. */
export const listEntitiesCall = PeerCall.make({
  name: "shards.entities",
  request: EntitySelection,
  reply: Schema.Array(KindEntityList),
  timeout: "2 seconds",
  replyBytesMax,
  isSlow: true
})

const KeyRequest = Schema.Struct({
  space: Schema.String,
  shard: Schema.Natural,
  key: Schema.String,
  close: Schema.Boolean
})
export type KeyRequest = typeof KeyRequest.Type

/** The reply is null if the shard has no entities there. After a close, it describes the key as it is then. */
export const entityCall = PeerCall.make({
  name: "shards.entity",
  request: KeyRequest,
  reply: Schema.NullOr(Schema.Struct({ entity: EntityStanding, outcome: Schema.optionalKey(CloseOutcome) })),
  timeout: "3 seconds",
  isSlow: true
})
