/** The stored intent of a decommission or a replacement. Agents of different releases read it: add only optional fields. */
import { shellLine } from "@coterie/election/rules"
import { Schema } from "effect"

import { Consent, ServersIntent } from "../../../engines/MemberRemover.ts"

const Strings = Schema.Array(Schema.String)
const Port = Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 65_535 }))

/** The node that takes the place of another. */
export const Replacement = Schema.Struct({
  /** Its name in the engine. It goes into a command line and a list of members, so it has no punctuation but `._-`. */
  name: Schema.String.check(
    Schema.isPattern(/^[A-Za-z0-9][\w.-]{0,127}$/, { message: "expected 1 to 128 letters, digits and ._-" })
  ),
  /** Default: the host of its agent. */
  host: Schema.optional(
    Schema.String.check(
      Schema.isPattern(/^([A-Za-z0-9][\w.-]{0,252}|\[[\d:.a-fA-F]{2,45}\])$/, {
        message: "expected a host name or an IP address, IPv6 in brackets, without a port"
      })
    )
  ),
  /** Default: the old member's. */
  peerPort: Schema.optional(Port),
  clientPort: Schema.optional(Port)
})
export type Replacement = typeof Replacement.Type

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
  /** So does its domain, where members listen on all addresses. */
  domain: Schema.optionalKey(Schema.String),
  /** Agents that stay, though their `backend.url` leads to the old member. */
  agents: Schema.optionalKey(Strings)
})
export type GroupIntent = typeof GroupIntent.Type

/** What an engine's `MemberRemover` is to take out. `engine` is the engine's name, or its kind. */
const EngineIntent = Schema.Struct({ engine: Schema.String, intent: Schema.Json })
/** What an engine must remove. */
export type EngineIntent = typeof EngineIntent.Type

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
  /**
   * Stored operations have this intent here, and not in `engines`. The drain reads it too, to know whether slots must
   * move.
   */
  valkey: Schema.optionalKey(ServersIntent),
  /** The intents of all other engines. */
  engines: Schema.optionalKey(Schema.Array(EngineIntent)),
  /**
   * Present if the list of agents follows by itself; else the operator edits it. `successor` is the agent of the
   * replacement.
   */
  agents: Schema.optionalKey(
    Schema.Struct({
      successor: Schema.optionalKey(Schema.Struct({ address: Schema.String, votes: Schema.Boolean })),
      /** The replacement's agent is running without a vote, and is given the node's. */
      appoints: Schema.optionalKey(Schema.Boolean)
    })
  ),
  /** How many steps each part had at first, for the progress bar. */
  stepCounts: Schema.Array(Schema.Natural)
})
export type Operation = typeof Operation.Type

/** The field of `Operation` that is named after its kind of engine. */
const ownField = "valkey" satisfies keyof Operation

/** The servers of a sharded engine that are to leave. */
export const serversOf = (operation: Pick<Operation, typeof ownField>) => operation[ownField]

/** The intents of the engines' removers, in the order in which they run. */
export const intentsOf = (operation: Pick<Operation, "engines" | "valkey">): ReadonlyArray<EngineIntent> => [
  ...(operation[ownField] === undefined ? [] : [{ engine: ownField, intent: operation[ownField] }]),
  ...(operation.engines ?? [])
]

/** These intents, as an operation stores them. */
export const storedIntents = (
  found: ReadonlyArray<EngineIntent & { readonly kind: string }>
): Pick<Operation, "engines" | "valkey"> => {
  const own = found.find(({ kind }) => kind === ownField)?.intent
  const engines = found.filter(({ kind }) => kind !== ownField).map(({ engine, intent }) => ({ engine, intent }))
  return { ...(Schema.is(ServersIntent)(own) && { [ownField]: own }), ...(engines.length > 0 && { engines }) }
}

export const changesMembers = (operation: Operation): boolean =>
  operation.groups.length > 0 || intentsOf(operation).length > 0

export const isUnderWay = ({ state }: { readonly state: Operation["state"] | "planned" }): boolean =>
  state === "running" || state === "cancelling"

/** Whether the node has left. One that was replaced under its own name has not. */
export const hasLeft = ({ node, replacement, state }: Operation): boolean =>
  state === "done" && replacement?.name !== node

/** The command that shows the operation. */
export const commandOf = ({ node, replacement }: Operation): string =>
  shellLine(
    replacement === undefined
      ? ["coterie", "decommission", node]
      : ["coterie", "replace", node, "--with", replacement.name]
  )
