/** The input of a restart's decisions: the operator's request, and a view of the engine. */
import type { EngineMember, EngineReading, ReplicaCopy, ReplicaGroup } from "@coterie/election"

import type { RequiredSetting } from "../../drain/intents/Turn.ts"
import type { RestartNode } from "../responses.ts"
import type { Scope } from "./commandsFor.ts"

/** The members that one run of the command may stop. */
export interface Turn {
  /** Those that the operator named. They must restart. */
  readonly nodes: ReadonlyArray<string>
  /** With the others of their host or zone. */
  readonly members: ReadonlyArray<string>
}

/** What the operator asked for, and how far it has come. */
export interface RestartRequest {
  readonly done: ReadonlyArray<string>
  readonly left: ReadonlyArray<string>
  readonly by: Scope
  readonly allowsDowntime: boolean
  readonly acceptsLoss: boolean
  readonly acceptsUnchecked: boolean
  readonly acceptsUnsafeSettings?: boolean | undefined
  /** The codes of the findings that the operator accepts. */
  readonly ignored: ReadonlyArray<string>
  /** The reading with which this run began. Each turn's outcome is compared with it. */
  readonly baseline: EngineReading
  /** The members of this run's turns, as they were just before their commands. */
  readonly stoppedMembers?: ReadonlyArray<EngineMember> | undefined
  /** What nodes have lost in this run or an earlier one, and have not been seen with since. */
  readonly requiredSettings?: ReadonlyArray<RequiredSetting> | undefined
  /** Whether a turn has ended in this run. */
  readonly hasTakenTurn?: boolean | undefined
  /** By the group's title, the leader to which it has yet to return. */
  readonly originalLeaders: Readonly<Record<string, string>>
  /** The titles of groups whose handover the engine has refused. They elect a leader by themselves. */
  readonly unmovable: ReadonlyArray<string>
  /** A node at which an earlier run stopped. It may still go down, so it goes first. */
  readonly interrupted?: string | undefined
  /** The turn that has begun. */
  readonly turn?: Turn | undefined
  /** Once the turn's command has begun. */
  readonly result?: TurnResult | undefined
  /** The titles of groups whose handover has paused writes and failed, once for each time. */
  readonly pausedInVain?: ReadonlyArray<string> | undefined
  /** One for each reading since the last turn ended, oldest first. */
  readonly samples?: ReadonlyArray<Sample> | undefined
}

/** All nodes and groups as they were before the turn's command, and the nodes that were seen down since. */
export interface TurnResult {
  readonly before: ReadonlyArray<RestartNode>
  readonly groups?: ReadonlyArray<ReplicaGroup>
  /** The titles of the groups whose loss the operator has accepted. */
  readonly forfeited?: ReadonlyArray<string>
  readonly seenDown: ReadonlyArray<string>
  /** When the command ended, on the clock of the samples. */
  readonly endedAtMillis?: number
}

/** By node, its process and its keys at one moment of the command line's clock. */
export interface Sample {
  readonly atMillis: number
  readonly nodes: ReadonlyMap<string, Pick<RestartNode, "runId"> & Pick<ReplicaCopy, "keys">>
  /** The titles of the groups that have a single replica. */
  readonly loneGroups: ReadonlySet<string>
  /** The keys of the findings, whatever their level. */
  readonly findings: ReadonlySet<string>
}

/** The engine at one moment. */
export interface View {
  readonly reading: EngineReading
  readonly nodes: ReadonlyArray<RestartNode>
  /** Members that must not be given a leadership. */
  readonly draining: ReadonlyArray<string>
  /** Why no member may restart now. */
  readonly obstacle?: string | undefined
  /** The lag of an agent's reading, as in `readForStop.ts`. */
  readonly lagMs?: number | undefined
  /** Who chooses the group's next leader in a handover; undefined if it cannot be handed over. */
  readonly chooserOf: (group: ReplicaGroup) => "we" | "engine" | undefined
}
