/** The health of each engine: one reading and one diagnosis, for `status`, `engine`, the web UI, SQL and `ok-to-stop`. */
import type { EngineReading, Finding, InspectOptions } from "@coterie/election"
import { Context, type Effect } from "effect"

import type { GroupsSeen, NamedReading } from "./core/chooseReadings.ts"
import type { EngineDiagnosis } from "./core/diagnose.ts"
import type { Rearrange } from "./core/sharedFacts.ts"
import type { EngineProblem } from "./EngineSession.ts"

/** A reading, and where it comes from. */
export interface SourcedReading extends NamedReading {
  /** This agent has inspected every member itself, so nothing in a thorough reading is older than the request for it. */
  readonly isFirstHand?: boolean | undefined
}

/** The reading and the diagnosis of one engine. */
export interface EngineReport extends SourcedReading {
  /** Its `name` in `backends`, or else its kind. Empty for groups that only other agents have. */
  readonly name: string
  /** Begins its sentences where they could be taken for another engine's. */
  readonly label?: string | undefined
  /** With what the agents beside its members add: their zones, their ids as aliases, and members that only they reach. */
  readonly reading: EngineReading
  readonly diagnosis: EngineDiagnosis
}

/** How an engine is read. */
export interface EngineReader {
  readonly label?: string | undefined
  /** Undefined for an engine whose reading is made of its groups. */
  readonly read: Effect.Effect<EngineReading, EngineProblem> | undefined
  /** As `read`, with the members' data and certificates. Default: that of the engine's session, or else `read`. */
  readonly readThoroughly?: Effect.Effect<EngineReading, EngineProblem> | undefined
  /** For a platform, where `read` covers only the groups that have a replica on this node. */
  readonly readAll?: ((scope: ReadingScope) => Effect.Effect<EngineReading>) | undefined
  /** For a platform's background checks: as `read`, but a healthy group is not asked again within its `maxAge`. */
  readonly readRecent?: ((maxAge: InspectOptions["maxAge"]) => Effect.Effect<EngineReading, EngineProblem>) | undefined
  readonly rearrange?: Rearrange | undefined
}

/** What a question concerns. Only a platform reads less for it; any other engine is read whole. */
export interface ReadingScope {
  readonly groups?: ReadonlyArray<string> | undefined
  /** The groups that have a replica on these nodes. */
  readonly nodes?: ReadonlyArray<string> | undefined
  /** As for `thorough`. */
  readonly isThorough?: boolean | undefined
}

/** The groups as all agents observe them, by engine. */
export interface GroupsSource {
  /** At most about 1 s old. */
  readonly fresh: Effect.Effect<ReadonlyArray<GroupsSeen>>
  /** Asks nobody if it can be avoided. */
  readonly known: Effect.Effect<ReadonlyArray<GroupsSeen>>
}

/** Reports on the engines beside this agent. An agent without an engine reports on the engines beside the other agents. */
export class EngineHealth extends Context.Service<
  EngineHealth,
  {
    /** At most 1 s old, plus the time to read the members. */
    readonly fresh: Effect.Effect<ReadonlyArray<EngineReport>>
    /**
     * The reading of `check`, with data and certificates, begun after the call. It loads the members, so it is only for
     * a decision to stop some.
     */
    readonly thorough: Effect.Effect<ReadonlyArray<NamedReading>>
    /** As `fresh` or `thorough`, for a question that concerns only some groups. */
    about(scope: ReadingScope): Effect.Effect<ReadonlyArray<SourcedReading>>
    /**
     * The last reports. At rest they may be minutes old. On a platform, this and `recheck` cover only the groups on
     * this node.
     */
    readonly latest: Effect.Effect<ReadonlyArray<EngineReport>>
    /**
     * Reads the engines now, for a caller that has seen a change. A platform reads only the groups that are unwell or
     * have changed.
     */
    readonly recheck: Effect.Effect<ReadonlyArray<EngineReport>>
    /** Makes the next `fresh` ask the members again, also those that it reads through other agents. */
    readonly forget: Effect.Effect<void>
    /** Replaces the reader of the engine of this name: for a feature that reads the engine anyway, and knows more. */
    setReader(name: string, reader: EngineReader): Effect.Effect<void>
    setGroups(source: GroupsSource): Effect.Effect<void>
  }
>()("@coterie/node-agent/runtime/engines/EngineHealth") {}

/** The findings of all engines, the worst first. Each summary begins with its engine's label, if that has one. */
export const findingsOf = (reports: ReadonlyArray<EngineReport>): ReadonlyArray<Finding> => {
  const all = reports.flatMap(({ diagnosis: { findings }, label }) =>
    label === undefined
      ? findings
      : findings.map((finding) => ({ ...finding, summary: `${label}: ${finding.summary}` }))
  )
  return (["outage", "problem", "note"] as const).flatMap((level) => all.filter((one) => one.level === level))
}
