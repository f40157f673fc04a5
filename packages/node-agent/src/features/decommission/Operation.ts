/** The stored intent of an operation. Agents of different releases read it: add only optional fields. */
import { Schema } from "effect"

import { Consent } from "../../runtime/engines/MemberRemover.ts"
import { Replacement } from "./responses.ts"

const Strings = Schema.Array(Schema.String)

/** The node's member of one group. */
export const GroupIntent = Schema.Struct({
  group: Schema.String,
  old: Schema.Struct({ id: Schema.String, name: Schema.String, clientAddress: Schema.String }),
  replacement: Schema.optionalKey(
    Schema.Struct({
      name: Schema.String,
      peerAddress: Schema.String,
      clientAddress: Schema.String,
      wasListed: Schema.Boolean
    })
  ),
  /** Peer addresses of some members. They tell the group from one of the same name in another cluster. */
  witnesses: Strings,
  /** Agents that stay, though their `backend.url` leads to the old member. */
  agents: Schema.optionalKey(Strings)
})
/** The node's member of one group. */
export type GroupIntent = typeof GroupIntent.Type

/** The Valkey servers that leave. */
const ValkeyIntent = Schema.Struct({
  servers: Strings,
  isWholeShard: Schema.Boolean,
  /** Addresses of some servers that stay. */
  seeds: Strings
})
/** The Valkey servers that leave. */
export type ValkeyIntent = typeof ValkeyIntent.Type

/** A decommission or a replacement. */
export const Operation = Schema.Struct({
  node: Schema.String,
  state: Schema.Literals(["running", "cancelling", "done", "cancelled"]),
  replacement: Schema.optionalKey(Replacement),
  consent: Consent,
  /** Who asked, for the audit lines of the steps. */
  by: Schema.String,
  /** Absent for a name that only an engine knows, which cannot be drained. */
  drain: Schema.optionalKey(Schema.Struct({ wasDrained: Schema.Boolean })),
  groups: Schema.Array(GroupIntent),
  valkey: Schema.optionalKey(ValkeyIntent),
  /** How many steps each part had at first, for the progress bar. */
  stepCounts: Schema.Array(Schema.Natural)
})
/** A decommission or a replacement. */
export type Operation = typeof Operation.Type

/** Whether the operation still takes steps. */
export const isUnderWay = ({ state }: Pick<Operation, "state">): boolean =>
  state === "running" || state === "cancelling"

/** Whether the node has left. One that was replaced under its own name has not. */
export const hasLeft = ({ node, replacement, state }: Operation): boolean =>
  state === "done" && replacement?.name !== node

/** The command that shows the operation. */
export const commandOf = ({ node, replacement }: Operation): string =>
  replacement === undefined
    ? `coterie decommission ${node}`
    : `coterie replace ${node} --with ${replacement.name}`
