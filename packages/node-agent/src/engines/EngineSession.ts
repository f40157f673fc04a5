/** An engine that is open: what the agent, `check`, `init` and `decommission` can ask of it. */
import type { ConsensusError, ConsensusGroups, EngineReading, InspectOptions } from "@coterie/election"
import { Duration, type Effect, Schema, type Scope } from "effect"

import type { AgentFailed } from "../AgentFailed.ts"
import type { Paint } from "../cli/print/output.ts"
import type { Rearrange } from "./core/sharedFacts.ts"
import type { HandOver } from "./HandOver.ts"
import type { MemberRemover } from "./MemberRemover.ts"

/**
 * Why the engine could not be read. `kind` is named like a reason of `ConsensusError`: "Unavailable", "TimedOut",
 * "Unauthorized".
 */
export const EngineProblem = Schema.Struct({ kind: Schema.String, detail: Schema.String })
/** Why the engine could not be read. */
export type EngineProblem = typeof EngineProblem.Type

/** A driver's failure, without the name of its operation. */
export const engineProblemOf = ({ reason }: ConsensusError): EngineProblem => ({
  kind: reason._tag,
  // The cause may be one node's settings, which the message would blame on the engine.
  detail: reason._tag === "Unsupported" ? reason.detail : reason.message
})

/** The nodes of an engine. */
export interface EngineNodes {
  /** `url` is what `backend.url` of the agent beside the node should be. */
  readonly nodes: ReadonlyArray<{ readonly name: string; readonly url: string }>
  /** The name of the node that was asked. */
  readonly self?: string | undefined
  /** What an operator should know before starting the agents; `init` prints it. */
  readonly notes?: ReadonlyArray<string>
}

/** An engine's own part of `coterie check`. */
export interface CheckSection {
  /** Further fields of `--json`. */
  readonly fields: Readonly<Record<string, unknown>>
  /** Printed in place of the list of members. */
  lines(paint: Paint): ReadonlyArray<string>
  /** One line about what the agents could gain; absent if there is nothing. */
  readonly gain?: string | undefined
  /** Printed below `lines` with `--verbose`. */
  details?(paint: Paint): ReadonlyArray<string>
  /** What could not be measured from here, and why. */
  readonly unmeasured: ReadonlyArray<string>
}

/** The default of `inspectTimeout`. */
export const usualInspectTimeout = Duration.seconds(3)

/** A session is an open connection to an engine. It needs `inspect`, `groups`, or both. */
export interface EngineSession {
  /**
   * The driver of its consensus groups. Without an `inspect`, a replica that answers counts as caught up, and `status`
   * lists that as not checked.
   */
  readonly groups?: ConsensusGroups["Service"] | undefined
  /**
   * Asks all members at once, and returns an `EngineReading` within `timeout`. It changes nothing, and fails only if no
   * member is known. Default: the `inspect` of `groups`, or else a reading of the groups.
   */
  readonly inspect?: ((options: InspectOptions) => Effect.Effect<EngineReading, EngineProblem>) | undefined
  /**
   * The `timeout` that `inspect` needs while the engine is unwell. It must be 5 s at most, or `status` gives up first.
   * Default 3 s.
   */
  readonly inspectTimeout?: Duration.Duration | undefined
  /** The remedy for replicas that share a host or a zone. */
  readonly rearrange?: Rearrange | undefined
  /**
   * The URL of each node, for `check` and `init`. Default: the `clientUrls` of `groups`, or else the members'
   * addresses.
   */
  readonly nodes?: Effect.Effect<EngineNodes, EngineProblem> | undefined
  /** Returns the engine's own section of `check`, which runs it once after `inspect`. */
  readonly measure?:
    | ((options: { readonly hasOutage: boolean; readonly timeout: Duration.Duration }) => Effect.Effect<CheckSection>)
    | undefined
  /**
   * Moves a group's leadership before a restart. Default: the driver of `groups`; without one, a leader is stopped as
   * it is.
   */
  readonly handOver?: HandOver | undefined
  /** Says why no member may restart now, such as "slots are moving", or returns `undefined`. */
  readonly restartObstacle?: Effect.Effect<string | undefined> | undefined
  /**
   * Whether the members at these addresses list an agent among their clients. `restart --engine` then warns that it
   * bypasses the agents.
   */
  readonly showsAgents?: ((addresses: ReadonlyArray<string>) => Effect.Effect<boolean>) | undefined
  /**
   * Opens a `MemberRemover` for `decommission`. Its `resolve` turns a name into an intent, which the agents store, and
   * its `step` takes one step from a fresh reading. An engine with groups uses `members` instead.
   */
  readonly removal?: Effect.Effect<MemberRemover, AgentFailed, Scope.Scope> | undefined
}
