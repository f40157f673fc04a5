/**
 * State, events and effects of leader placement: what one agent knows, what it remembers of each group, and what it is
 * doing.
 *
 * All groups share the agent's pace and its measurements, because links are keyed by address. Times are monotonic ms of
 * this node.
 */
import { emptyMatrix, type LatencyMatrix } from "../../latency/core/latencyMatrix.ts"
import type { Round } from "../../latency/core/linkRounds.ts"
import { jittered } from "../../latency/core/probeSchedule.ts"
import type { Link, WantedLink } from "../../latency/core/wantedLinks.ts"
import type { GroupAttempt, HeardReport, RowReport } from "../../latency/exchange/RowExchange.ts"
import type { ProbeTarget } from "../../latency/probes/RttProbe.ts"
import type { PolicyName } from "../../LocalityOptions.ts"
import type { LocalityStance } from "../LocalityStance.ts"
import type { PlacementDecision, HandOverOutcome, LocalityMode, StayReason } from "../PlacementDecision.ts"
import type { GroupStatus, Reachability, Reading } from "./engineReading.ts"
import { type List, mapWith } from "./persistent.ts"
import type { MatrixPolicyLimits } from "./policy/matrixPolicy.ts"
import type { QuorumVerdict } from "./policy/QuorumVerdict.ts"
import type { QuorumView } from "./policy/QuorumView.ts"
import { type GuardState, unguarded } from "./transfer/transferGuards.ts"
import type { UnfitVoters } from "./transfer/unfitVoters.ts"

/** How leadership is placed: the options as numbers. */
export interface PlacementLimits extends MatrixPolicyLimits {
  readonly policy: PolicyName
  readonly mode: LocalityMode
  /** Time between two passes over all groups. */
  readonly intervalMillis: number
  /** Rounds of a link before its round trip counts. */
  readonly minRounds: number
  /** The minimum cooldown of a group after an attempt that did not reach its target. */
  readonly failureFreezeMillis: number
  /** How soon a transfer must win back what it cost. */
  readonly paybackMillis: number
  /** How many groups are evaluated at a time. */
  readonly groupsAtOnce: number
}

/** What is remembered about one group. */
export interface GroupState {
  /** The newest one; undefined before the first. */
  readonly reading: Reading | undefined
  readonly guards: GuardState
  /** What the last evaluation saw; undefined where this node does not lead. */
  readonly view: QuorumView | undefined
  /** The voters that evaluations leave out for now, because the last inspection has ruled them out. */
  readonly passedOver?: { readonly voters: UnfitVoters; readonly untilMillis: number } | undefined
  /** Links by place that the last decision lacked. */
  readonly lacking: ReadonlyArray<WantedLink>
  /** When the newest decision was made, by which rule, and since when that rule holds. */
  readonly decided: { readonly atMillis: number; readonly rule: string; readonly sinceMillis: number } | undefined
  /**
   * When the group is next evaluated, unless a pass comes first; Infinity to wait for the next pass. Only the start of
   * an evaluation resets this time. Everything else can only bring it forward.
   */
  readonly evaluateAgainMillis: number
}

/** A group that nothing is known about yet. */
export const unknownGroup: GroupState = {
  reading: undefined,
  guards: unguarded,
  view: undefined,
  lacking: [],
  decided: undefined,
  evaluateAgainMillis: Number.POSITIVE_INFINITY
}

/** What was observed of a group, which is reported with the decision. */
export type Observation = Pick<PlacementDecision, "self" | "leader" | "term" | "row" | "scores">

/** An evaluation of one group that is in progress. */
export interface Evaluation {
  readonly reachability: Reachability
  /** Questions that must be answered before the decision, by their keys. */
  readonly awaiting: ReadonlySet<string>
}

/** A transfer that a policy wants, and what it was decided on. */
export interface Wish {
  readonly group: string
  readonly reading: Reading
  readonly reachability?: Reachability
  /** The voters that the inspections for this transfer have ruled out. */
  readonly unfit?: UnfitVoters
  readonly observation: Observation
  readonly verdict: Extract<QuorumVerdict, { readonly _tag: "Transfer" }>
}

/** Evaluations of some or all groups, and then the transfers that follow from them. */
export interface Pass {
  readonly startedMillis: number
  /** Neither due nor asked for: something may have come that a group waits for. */
  readonly isEarly: boolean
  /** The engine is asked for its groups. */
  readonly isListing: boolean
  /** The engine's groups, in its order; undefined when it told none, or was not asked. */
  readonly listed: ReadonlyArray<string> | undefined
  /** Groups that have not been evaluated yet, in the engine's order. */
  readonly waiting: List<string>
  readonly evaluations: ReadonlyMap<string, Evaluation>
  /** Questions that were asked in this pass: groups on the same nodes share the answers. */
  readonly asked: ReadonlyMap<string, true>
  /**
   * The transfers that the policy wants: the newest first while groups are evaluated, and then, once `isRanked`, the
   * most urgent first.
   */
  readonly wishes: List<Wish>
  readonly isRanked?: boolean
  /** The wishes that are being carried out, by group; `calledMillis` once the engine was asked to. */
  readonly handOvers: ReadonlyMap<string, Wish & { readonly calledMillis?: number }>
  /** In [0, 1), drawn once. */
  readonly random: number
}

/** Where a balancer wants groups to be led from. */
export interface Assignments {
  /** The replica, by group. */
  readonly wanted: ReadonlyMap<string, string>
  /** How much more an operation may cost there than under the best voter. */
  readonly maxDetourMillis: number
  /** Groups that go there whatever an operation costs; default none. */
  readonly kept?: ReadonlySet<string> | undefined
}

/** Everything that one agent knows. */
export interface PlacementState {
  readonly limits: PlacementLimits
  /** What operators and the node's own life ask for. */
  readonly stance: LocalityStance
  readonly assignments: Assignments
  readonly matrix: LatencyMatrix
  /** Places whose agents say that they go away. */
  readonly drainingPlaces: ReadonlySet<string>
  /** Replicas that the application says are draining, by id or address. */
  readonly drainingReplicas?: ReadonlySet<string> | undefined
  /** The newest report of each other agent. */
  readonly heard: ReadonlyArray<HeardReport>
  /** Attempts of this agent of the last 24 h, oldest first. */
  readonly ownAttempts: ReadonlyArray<GroupAttempt>
  readonly groups: ReadonlyMap<string, GroupState>
  /** The links that the groups lacked when the last pass ended, each once. */
  readonly lacking?: ReadonlyArray<WantedLink>
  readonly pass: Pass | undefined
  /** Questions without an answer yet, by their keys. */
  readonly open: ReadonlySet<string>
  /** The regular pass: when it is due, and when chance has it start. */
  readonly beat: { readonly dueMillis: number; readonly atMillis: number }
  readonly startedMillis: number
  /** When the engine is asked for its groups while it has told none; Infinity once it did. */
  readonly listAgainMillis: number
  /** Why the last request for the list of groups failed. */
  readonly listError: string | undefined
  /** When links are next considered for a probe. */
  readonly probeAgainMillis: number
}

/** What happens to an agent; `random` is uniform in [0, 1). */
export type PlacementEvent =
  /** It is `wakeMillis`, or (`asked`) somebody wants a decision about each group now. */
  | {
      readonly _tag: "Woke"
      readonly nowMillis: number
      readonly random: number
      readonly asked: boolean
      /** The newest report of each other agent. */
      readonly heard: ReadonlyArray<HeardReport>
      /** See `drainingReplicas`. */
      readonly draining?: ReadonlySet<string>
    }
  | { readonly _tag: "Listed"; readonly nowMillis: number; readonly groups: ReadonlyArray<string> }
  | { readonly _tag: "NotListed"; readonly nowMillis: number; readonly detail: string }
  | { readonly _tag: "Read"; readonly nowMillis: number; readonly reading: Reading }
  | {
      readonly _tag: "Reached"
      readonly nowMillis: number
      readonly group: string
      readonly reachability: Reachability
    }
  /** The engine could not be read for an evaluation of the group. */
  | {
      readonly _tag: "EvaluationFailed"
      readonly nowMillis: number
      readonly group: string
      readonly reason: EngineError
    }
  | { readonly _tag: "Probed"; readonly nowMillis: number; readonly link: Link; readonly round: Round }
  /** Round trips between replicas, by their ids; none when the engine showed none. */
  | {
      readonly _tag: "EngineMeasured"
      readonly nowMillis: number
      readonly group: string
      readonly rtts: ReadonlyArray<Link & { readonly millis: number }>
    }
  /** Who leads now, and the error of the probe if the target did not respond. */
  | {
      readonly _tag: "Confirmed"
      readonly nowMillis: number
      readonly group: string
      readonly status: GroupStatus
      readonly probeError: string | undefined
      /** The voters that may not lead now; default: none. */
      readonly unfit?: UnfitVoters
      /** Which replicas answer now; default: those that did during the evaluation. */
      readonly reachability?: Reachability
      /** The newest report of each other agent; default: those of the start of the pass. */
      readonly heard?: ReadonlyArray<HeardReport>
      /** See `drainingReplicas`; default: those of the start of the pass. */
      readonly draining?: ReadonlySet<string>
    }
  /** The engine could not be read again. */
  | {
      readonly _tag: "NotConfirmed"
      readonly nowMillis: number
      readonly group: string
      readonly reason: EngineError
    }
  | {
      readonly _tag: "Transferred"
      readonly nowMillis: number
      readonly group: string
      readonly outcome: HandOverOutcome
    }
  /** Somebody read the group for an answer. */
  | { readonly _tag: "Seen"; readonly nowMillis: number; readonly status: GroupStatus }
  /** The agent is to pause, drain, or work normally. */
  | { readonly _tag: "StanceSet"; readonly nowMillis: number; readonly stance: LocalityStance }
  /** An operator has changed the options; the policy stays the same. */
  | { readonly _tag: "Configured"; readonly nowMillis: number; readonly limits: PlacementLimits }
  /** A balancer says where it wants leaders; this takes the place of what it said before. */
  | ({ readonly _tag: "Assigned"; readonly nowMillis: number } & Assignments)
  /** An operator has cleared the group's attempts. */
  | { readonly _tag: "AttemptsCleared"; readonly nowMillis: number; readonly group: string }

/** What an engine did instead of answering. */
export type EngineError = Extract<StayReason, { readonly _tag: "engineError" }>

/** What somebody must find out or ask for; each is answered by one event, whatever the engine does. */
export type PlacementQuestion =
  /** Answered by `Listed` or `NotListed`. */
  | { readonly _tag: "List" }
  /** Answered by `Read` or `EvaluationFailed`. */
  | { readonly _tag: "Read"; readonly group: string }
  /** Answered by `Reached` or `EvaluationFailed`. */
  | { readonly _tag: "Reach"; readonly group: string }
  /** Answered by `EngineMeasured`. */
  | { readonly _tag: "ReadRtts"; readonly group: string }
  /** Answered by `Probed`. */
  | { readonly _tag: "Probe"; readonly link: Link; readonly target: ProbeTarget }
  /**
   * Inspect the group, read it and who answers again, and probe the target's process: answered by `Confirmed` or
   * `NotConfirmed`.
   */
  | {
      readonly _tag: "Confirm"
      readonly group: string
      readonly target: string
      readonly isEvacuation?: boolean
    }
  /** Answered by `Transferred`. */
  | {
      readonly _tag: "Transfer"
      readonly group: string
      readonly from: string
      readonly target: string
      readonly term: number | undefined
      readonly gainMillis: number
      /** Let the engine choose the next leader. */
      readonly untargeted: boolean
    }

/** What the shell must do, in this order; it does not wait for the answers to questions. */
export type PlacementEffect =
  | PlacementQuestion
  /** Tell the other agents. */
  | { readonly _tag: "Publish"; readonly report: RowReport }
  | { readonly _tag: "Decide"; readonly decision: Omit<PlacementDecision, "at"> }
  | {
      readonly _tag: "EndPass"
      readonly startedMillis: number
      /** The engine's groups, in its order; undefined when it told none, or was not asked. */
      readonly listed: ReadonlyArray<string> | undefined
      /** Regular passes that would have begun meanwhile. */
      readonly droppedBeats: number
    }

/** A state, and what is to be done. */
export type PlacementStep = readonly [PlacementState, ReadonlyArray<PlacementEffect>]

/** Nothing is to be done. */
export const nothing: ReadonlyArray<PlacementEffect> = []

/** Goes on from a step; the effects of both are to be done in their order. */
export const andThen = (
  [state, effects]: PlacementStep,
  next: (state: PlacementState) => PlacementStep
): PlacementStep => {
  const [after, more] = next(state)
  return [after, effects.length === 0 ? more : [...effects, ...more]]
}

/** The delay before the first pass, in ms: agents and engines that start together are up by then. */
const firstEvaluationMillis = 1000

/** An agent that starts now. */
export const startPlacement = (
  limits: PlacementLimits,
  { nowMillis, random }: { readonly nowMillis: number; readonly random: number }
): PlacementState => ({
  limits,
  stance: "normal",
  assignments: { wanted: new Map(), maxDetourMillis: 0 },
  matrix: emptyMatrix,
  drainingPlaces: new Set(),
  heard: [],
  ownAttempts: [],
  groups: new Map(),
  pass: undefined,
  open: new Set(),
  beat: {
    dueMillis: nowMillis + limits.intervalMillis,
    atMillis: nowMillis + jittered(limits.intervalMillis, random)
  },
  startedMillis: nowMillis,
  listAgainMillis: nowMillis + jittered(Math.min(firstEvaluationMillis, limits.intervalMillis), random),
  listError: undefined,
  probeAgainMillis: Number.POSITIVE_INFINITY
})

/** What is remembered about a group. */
export const groupOf = ({ groups }: PlacementState, group: string): GroupState => groups.get(group) ?? unknownGroup

/** Remembers more about a group. */
export const withGroup = (state: PlacementState, group: string, change: Partial<GroupState>): PlacementState => ({
  ...state,
  groups: mapWith(state.groups, group, { ...groupOf(state, group), ...change })
})

/** Has the group evaluated at this time at the latest. */
export const dueBy = (state: PlacementState, group: string, atMillis: number): PlacementState =>
  atMillis < groupOf(state, group).evaluateAgainMillis
    ? withGroup(state, group, { evaluateAgainMillis: atMillis })
    : state
