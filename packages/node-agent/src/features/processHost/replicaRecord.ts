/** What the host keeps in the directory of a replica. */
import { Schema } from "effect"

import { ProcessId } from "./processes.ts"

export const replicaFiles = {
  record: "replica.json",
  /** It exists while the replica should run. Unlike a change of the record, removing it works on a full disk. */
  enabled: "enabled",
  /** It marks a copy that lacks later writes of its original. */
  stale: "stale",
  /** The platform's CA and the group's own, as of the last start. */
  clientCas: "client-cas.pem",
  data: "data",
  /** Holds a copy of the database while its pages are checked. */
  check: "check",
  log: "log",
  /** TMPDIR. systemd deletes a service's private /tmp when the agent stops. */
  temporary: "tmp"
}

/** A later version may only add fields, and they must be optional. */
export const ReplicaRecord = Schema.Struct({
  schema: Schema.Literal("hosted-replica/v1"),
  group: Schema.String,
  name: Schema.String,
  url: Schema.String,
  peerAddress: Schema.String,
  spec: Schema.optional(
    Schema.Struct({ id: Schema.String, profile: Schema.String, isRebuilt: Schema.optional(Schema.Boolean) })
  ),
  tenancy: Schema.optional(
    Schema.Struct({
      clientCa: Schema.optional(Schema.String),
      clientCaPem: Schema.optional(Schema.String),
      maxBytes: Schema.optional(Schema.Finite),
      isSuspended: Schema.optional(Schema.Boolean)
    })
  ),
  /** What its last order said. */
  member: Schema.optional(
    Schema.Struct({ role: Schema.Literals(["learner", "voter"]), peers: Schema.Array(Schema.String) })
  ),
  /** `found` has begun and has not succeeded. */
  isFounding: Schema.Boolean,
  hasHeldData: Schema.Boolean,
  process: Schema.optional(ProcessId),
  /** The version of the profile with which that process began. */
  profileVersion: Schema.optional(Schema.String),
  /**
   * The flags that its tenancy has given that process, and the copies that it reads instead of its certificates and
   * keys.
   */
  tenancyVersion: Schema.optional(Schema.String),
  copies: Schema.optional(Schema.Array(Schema.Tuple([Schema.String, Schema.String]))),
  /** The hash of the files that this process read only at its start. */
  filesHash: Schema.optional(Schema.String),
  /** Counts its processes, so that an older copy of the directory can be told from a newer one. */
  starts: Schema.optional(Schema.Int),
  /** The version of the program that last ran it, and the release series of its group's oldest member. */
  engineVersion: Schema.optional(Schema.String),
  groupVersion: Schema.optional(Schema.String),
  /** The version before `engineVersion`, until the new program has stayed up. */
  upgradedFrom: Schema.optional(Schema.String),
  /** When a rebuilt replica first stayed up, in ms since the epoch. */
  servingSince: Schema.optional(Schema.Finite)
})
export type ReplicaRecord = typeof ReplicaRecord.Type

/** The name of a replica's directory. */
export const keyOf = ({ group, name }: Pick<ReplicaRecord, "group" | "name">): string =>
  `${encodeURIComponent(group)}@${encodeURIComponent(name)}`
