/** What the coordinator and the nodes tell each other about defragmentation. */
import { PeerCall } from "@coterie/membership"
import { Schema } from "effect"

import { named, Names, Text } from "./records.ts"

/**
 * Only for a replica that needs something. `roomy`: its group has the alarm NOSPACE, but this replica is well below its
 * quota.
 */
export const StorageReport = Schema.Struct({
  ...named,
  state: Schema.Literals(["fragmented", "running", "roomy", "failing"]),
  problem: Text
})
export type StorageReport = typeof StorageReport.Type

const StorageOrder = Schema.Struct({
  ...named,
  token: Schema.Finite,
  action: Schema.Literals(["defragment", "clearAlarm"]),
  /** The voters to which the replica may hand its leadership. */
  successors: Names
})
export type StorageOrder = typeof StorageOrder.Type

/**
 * Replies with false if the node found the order outdated or too early. The caller sets the timeout, by
 * `replicas.giveUpAfter`.
 */
export const storageCall = PeerCall.make({
  name: "replicas.reclaim",
  request: StorageOrder,
  reply: Schema.Boolean,
  error: Schema.String,
  isSlow: true
})
