/**
 * The one service through which features read the engines. A caller says how deep it needs to see, how old the reading
 * may be, and which groups it is about.
 *
 * - A poll is cheap. Each agent asks the engine node beside it who leads, and the agents combine their observations.
 * - An inspection asks every member about its health, and comes with a diagnosis.
 * - A thorough inspection also compares the members' data. It loads them, so it is only for a stop or a handover.
 *
 * All of them show a group as a `ReplicaGroup`.
 */
import type { EngineReading, Finding, InspectOptions } from "@coterie/election"
import { Context, Effect } from "effect"

import type { NamedReading } from "./core/chooseReadings.ts"
import type { EngineDiagnosis } from "./core/diagnose.ts"
import type { Rearrange } from "./core/sharedFacts.ts"
import type { EngineProblem } from "./EngineSession.ts"
import type { PolledGroup } from "./groups/core/polledGroups.ts"
import type { AgentObservation } from "./groups/Observation.ts"

/** How current a reading must be. */
export interface Freshness {
  /**
   * - `now`: the engine is asked again, because the caller or a user may have just changed something. Polls do so at
   *   most once a second, however many ask.
   * - `recent`, the default: at most 1 s old, plus the time to take it.
   * - `any`: the last reading, which causes no request. At rest, an inspection may be minutes old, and so may the log
   *   positions and costs of a poll.
   */
  readonly maxAge?: "now" | "recent" | "any" | undefined
  /**
   * Overrides `maxAge`. A thorough inspection is that of `check`, with data and certificates, and begins after the
   * call. A thorough poll also asks the agents that had no engine when they were last asked.
   */
  readonly isThorough?: boolean | undefined
}

/**
 * What an inspection must show. A platform reads only the `groups` or `nodes` that are named, and ignores `maxAge` for
 * them. If none are named, its `now` and `any` cover only the groups on this node, and `now` inspects only those that
 * are unwell or have changed. Any other engine is read whole.
 */
export interface ReadingQuery extends Freshness {
  readonly groups?: ReadonlyArray<string> | undefined
  /** The groups that have a replica on these nodes. */
  readonly nodes?: ReadonlyArray<string> | undefined
}

/** An agent that is dead or has left. */
export interface GoneAgent {
  readonly id: string
  readonly state: "dead" | "left"
  readonly address: string | undefined
  /** Replicas that it sat beside, as far as this node has heard. */
  readonly replicas: ReadonlyArray<string>
  /** What answers at its address, if it is not the agent, such as "N1 lives there, not n1". */
  readonly instead?: string | undefined
  /** It is only suspected, or is starting or stopping, so nobody should be told to start it. */
  readonly isInDoubt?: boolean | undefined
  /** The agent is running but rejects this node's messages. */
  readonly refuses?: boolean | undefined
  /** Why it refuses, unless the two have no key in common. */
  readonly refusal?: string | undefined
}

/** The result of a poll: the groups, and the agents beside them. */
export interface ClusterView {
  /** What each live agent sees; this agent's observation comes first. */
  readonly observations: ReadonlyArray<AgentObservation>
  readonly groups: ReadonlyArray<PolledGroup>
  readonly gone: ReadonlyArray<GoneAgent>
  /** Why live agents are missing from `observations`, by agent. */
  readonly unread?: ReadonlyMap<string, string>
}

/** The reading and the diagnosis of one engine. */
export interface EngineReport extends NamedReading {
  /** Its `name` in `backends`, or else its kind. Empty for groups that only other agents have. */
  readonly name: string
  /** Begins its sentences where they could be taken for another engine's. */
  readonly label?: string | undefined
  /** With what the agents beside its members add: their zones, their ids as aliases, and members that only they reach. */
  readonly reading: EngineReading
  readonly diagnosis: EngineDiagnosis
  /** This agent has inspected every member itself, so nothing in a thorough reading is older than the request for it. */
  readonly isFirstHand?: boolean | undefined
}

/** How an engine is read. */
export interface EngineReader {
  readonly label?: string | undefined
  /** Undefined for an engine whose reading is made of its groups. */
  readonly read: Effect.Effect<EngineReading, EngineProblem> | undefined
  /** As `read`, with the members' data and certificates. Default: that of the engine's session, or else `read`. */
  readonly readThoroughly?: Effect.Effect<EngineReading, EngineProblem> | undefined
  /** For a platform, where `read` covers only the groups that have a replica on this node. */
  readonly readAll?: ((query: ReadingQuery) => Effect.Effect<EngineReading>) | undefined
  /** For a platform's background checks: as `read`, but a healthy group is not asked again within its `maxAge`. */
  readonly readRecent?: ((maxAge: InspectOptions["maxAge"]) => Effect.Effect<EngineReading, EngineProblem>) | undefined
  readonly rearrange?: Rearrange | undefined
}

/** The agents' poll, which the feature `groups` runs. */
export interface PollSource {
  readonly read: (freshness?: Freshness) => Effect.Effect<ClusterView>
  /** The engines beside this agent that have groups, each with the prefix of its groups' names. */
  readonly engines: ReadonlyArray<{ readonly name: string; readonly prefix: string; isHosted?(): boolean }>
}

/** Reads the engines beside this agent. An agent without an engine reads those beside the other agents. */
export class EngineHealth extends Context.Service<
  EngineHealth,
  {
    /** Every group's leader and replicas, the same at every agent. Empty without the feature `groups`. */
    poll(freshness?: Freshness): Effect.Effect<ClusterView>
    /** One report for each engine. An engine whose driver cannot inspect it is judged by the poll. */
    inspect(query?: ReadingQuery): Effect.Effect<ReadonlyArray<EngineReport>>
    /** Announces a stop so short that a cached inspection would hide it, whether this agent's or another's. */
    readonly expectStop: Effect.Effect<void>
    /** Replaces the reader of the engine of this name: for a feature that reads the engine anyway, and knows more. */
    setReader(name: string, reader: EngineReader): Effect.Effect<void>
    setPoll(source: PollSource): Effect.Effect<void>
  }
>()("@coterie/node-agent/runtime/engines/EngineHealth") {}

/** A recent poll. */
export const recentPoll = EngineHealth.use((health) => health.poll())

/** The group of this name in a recent poll; undefined if no agent sees it. */
export const polledGroup = (name: string) =>
  Effect.map(recentPoll, ({ groups }) => groups.find((group) => group.name === name))

/** The findings of all engines, the worst first. Each summary begins with its engine's label, if that has one. */
export const findingsOf = (reports: ReadonlyArray<EngineReport>): ReadonlyArray<Finding> => {
  const all = reports.flatMap(({ diagnosis: { findings }, label }) =>
    label === undefined
      ? findings
      : findings.map((finding) => ({ ...finding, summary: `${label}: ${finding.summary}` }))
  )
  return (["outage", "problem", "note"] as const).flatMap((level) => all.filter((one) => one.level === level))
}
