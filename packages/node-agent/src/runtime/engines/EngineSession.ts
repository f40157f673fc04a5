/** An engine that is open: what the agent, `check`, `init` and `decommission` can ask of it. */
import type { ConsensusError, ConsensusGroups, EngineReading, InspectOptions } from "@coterie/election"
import { Duration, type Effect, Schema, type Scope } from "effect"

import type { AgentFailed } from "../../AgentFailed.ts"
import type { Paint } from "../../cli/print/output.ts"
import type { Rearrange } from "./core/sharedFacts.ts"
import type { HandOver } from "./HandOver.ts"
import type { MemberRemover } from "./MemberRemover.ts"

/** Why the engine could not be read. `kind` is named like a reason of `ConsensusError`: "Unavailable", "TimedOut", "Unauthorized". */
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

/** An open engine. It needs `inspect`, `groups`, or both. */
export interface EngineSession {
  /** The driver of its consensus groups, if it has any. */
  readonly groups?: ConsensusGroups["Service"] | undefined
  /**
   * Asks all members at once, writes nothing, and returns within `timeout`. A silent member is part of the reading; it fails only if no member
   * is known. Default: the `inspect` of `groups`, or else a reading that is made of the groups.
   */
  readonly inspect?: ((options: InspectOptions) => Effect.Effect<EngineReading, EngineProblem>) | undefined
  /** The `timeout` that `inspect` needs while the engine is unwell. Default 3 s; at most 5 s, or `status` gives up first. */
  readonly inspectTimeout?: Duration.Duration | undefined
  /** The remedy for copies that share a host or a zone. */
  readonly rearrange?: Rearrange | undefined
  /** For `check` and `init`. Default: the `clientUrls` of `groups`, or else the addresses of the reading's members. */
  readonly nodes?: Effect.Effect<EngineNodes, EngineProblem> | undefined
  /** `check` runs it once, after `inspect`, and gives it at most `timeout`. */
  readonly measure?:
    | ((options: {
        readonly hasOutage: boolean
        readonly timeout: Duration.Duration
      }) => Effect.Effect<CheckSection>)
    | undefined
  /** Moves a group's leadership. Default: the driver of `groups`, at the group's leader. Without either, leaders stop as they are. */
  readonly handOver?: HandOver | undefined
  /** Why no member may restart now although the reading allows it, such as "slots are moving". Undefined when one may. */
  readonly restartObstacle?: Effect.Effect<string | undefined> | undefined
  /** Opens what takes members out; only with `decommission.enabled`. Members of groups leave through the kind's `members` instead. */
  readonly removal?: Effect.Effect<MemberRemover, AgentFailed, Scope.Scope> | undefined
}
