import { Schema } from "effect"

import { replicaFields } from "../../engines/responses.ts"

const Replica = Schema.Struct({
  ...replicaFields,
  /** The round trip from this machine. */
  fromHereMs: Schema.optional(Schema.Finite),
  /** Bounds of the time that a quorum would take to answer it as the leader; absent if unknown. */
  writeMs: Schema.optional(Schema.Struct({ least: Schema.Finite, most: Schema.Finite }))
})

const Gain = Schema.Union([
  Schema.Struct({ verdict: Schema.Literal("betterLeader"), leader: Schema.String, savesMs: Schema.Finite }),
  Schema.Struct({ verdict: Schema.Literals(["wellPlaced", "unknown"]) })
])

/** A group, with what its leader's place costs. */
export const CheckedGroup = Schema.Struct({
  group: Schema.String,
  leader: Schema.optional(Schema.String),
  term: Schema.optional(Schema.Finite),
  replicas: Schema.Array(Replica),
  gain: Gain
})
export type CheckedGroup = typeof CheckedGroup.Type
