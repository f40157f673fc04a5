/**
 * Transfers the leadership of one of the engine's groups. Any agent accepts the request, and the agent beside the
 * leader carries it out.
 */
import type { ConsensusGroups, TransferOutcome } from "@coterie/election"
import { Membership } from "@coterie/membership"
import { Data, Effect, Result, Schedule } from "effect"
import type { HttpServerResponse } from "effect/http"

import { Caller } from "../../../api/Caller.ts"
import { forwardTo, mayAskAgain } from "../../../api/forward.ts"
import { jsonAnswer } from "../../../api/jsonAnswer.ts"
import { EngineUnavailable, MutationRefused, NotThere, TargetUnfit, TransferConflict } from "../../../api/problems.ts"
import { groupPhrase } from "../../../core/groupPhrase.ts"
import { findGroup } from "../../../engines/core/mayLead.ts"
import { recentPoll } from "../../../engines/EngineHealth.ts"
import type { EngineProblem } from "../../../engines/EngineSession.ts"
import type { PolledGroup } from "../../../engines/groups/core/polledGroups.ts"
import { problemOf, readGroup } from "../../../engines/groups/readGroups.ts"
import { EventLog } from "../../../runtime/events/EventLog.ts"
import { pinnedReplica, pinOf } from "../../drain/core/pins.ts"
import { decide } from "../../drain/decide.ts"
import { Overrides } from "../../drain/Overrides.ts"
import {
  agentOfLeader,
  changeAfter,
  engineRefusals,
  findTarget,
  isUnheard,
  type Neighbour,
  routeTransfer,
  type TransferResult
} from "../core/transferRules.ts"
import { executor, type Proposal } from "../executor.ts"
import { Groups } from "../Groups.ts"
import type { GroupTransferReport } from "../responses.ts"
import { endingOf } from "./recentTransfers.ts"
import { asProblem, callersCause, readingFor, type TransferRequest, whoDrains } from "./requests.ts"

/** A request as the executor takes it. */
interface Wanted extends Proposal {
  readonly to: string
  readonly stay: boolean
}

/** `to` is a replica. `from` is the replica beside this agent, and `fromTerm` is the term that it reports. */
interface Move extends Wanted {
  readonly from: string | undefined
  readonly fromTerm: number | undefined
}

/** Agents learn the new leader within this time, so a second transfer can follow at once. */
const untilLeaderIsKnown = Schedule.upTo(Schedule.spaced("500 millis"), { duration: "5 seconds" })

/** Responds with the resulting leader. */
export const transferGroup = Effect.fnUntraced(function* (request: TransferRequest) {
  const { acceptUnchecked: acceptsUnchecked, group, stay = false, to } = request
  yield* Effect.repeat(isTargetUnheard(to), { schedule: untilLeaderIsKnown, while: (unheard) => unheard })
  const read = Effect.map(yield* readingFor(request), (engines) => findGroup(engines, group))
  return yield* transferOnce({ group, to, stay, acceptsUnchecked, read }).pipe(
    Effect.retry({ schedule: untilLeaderIsKnown, while: ({ _tag }) => _tag === "NoLeaderYet" }),
    Effect.catchTags({
      NoLeaderYet: ({ problem }) => Effect.fail(problem),
      HandOverFailed: (refused) => Effect.fail(asProblem(refused))
    }),
    Effect.repeat({ schedule: untilLeaderIsKnown, while: shouldRetry })
  )
})

/**
 * Only the agent that the operator called retries. Another agent may not forward the request again, however long it
 * waits.
 */
const shouldRetry = Effect.fnUntraced(function* (response: HttpServerResponse.HttpServerResponse) {
  return mayAskAgain(response) && (yield* Caller).via === undefined
})

/** Whether the name is an agent that has not yet reported its replica, as just after a start. */
const isTargetUnheard = Effect.fnUntraced(function* (name: string) {
  const state = (yield* (yield* Membership).members).find(({ id }) => id === name)?.state
  return state !== undefined && isUnheard(yield* recentPoll, name, state)
})

/** One attempt, along the route that `routeTransfer` chooses. */
const transferOnce = Effect.fnUntraced(function* (wanted: Wanted) {
  const { group } = wanted
  const { engine } = yield* Groups
  const cluster = yield* recentPoll
  const view = cluster.groups.find(({ name }) => name === group)
  const to = view === undefined ? wanted.to : yield* targetIn(view, wanted.to)
  const forward =
    view === undefined
      ? Effect.fail(noSuchGroup(cluster.groups))
      : forwardToLeader({ ...wanted, to }, view, view.leader)
  const { from, isLedElsewhere, skipsEngine } = routeTransfer(cluster, group, (yield* Membership).self)
  if (engine === undefined || skipsEngine) return yield* forward
  // Read first: a transfer that gets no answer cannot safely be repeated elsewhere.
  const status = yield* Effect.result(readGroup(engine, group))
  if (Result.isFailure(status))
    return yield* isLedElsewhere ? forward : failUnreadable(refusal(status.failure), cluster.groups, view)
  return yield* askEngine(engine, { ...wanted, from, fromTerm: status.success.term, to }, view)
})

/** The error when the engine does not report the group, and no other agent can take the request. */
const failUnreadable = (
  problem: ReturnType<typeof refusal>,
  groups: ReadonlyArray<PolledGroup>,
  view: PolledGroup | undefined
) => {
  if (view !== undefined) return Effect.fail(new NoLeaderYet({ problem }))
  return Effect.fail(problem._tag === "NotThere" || groups.length === 0 ? problem : noSuchGroup(groups))
}

/** Transfers leadership here, or forwards the request if the engine names another leader. */
const askEngine = Effect.fnUntraced(function* (
  engine: ConsensusGroups["Service"],
  move: Move,
  view: PolledGroup | undefined
) {
  const { group, stay, to } = move
  if (stay) yield* requirePins
  const outcome = yield* Effect.result(transferHere(engine, move))
  if (Result.isSuccess(outcome)) {
    const unpinned = outcome.success.outcome === "moved" ? yield* pinLeader(group, stay ? to : undefined) : undefined
    return jsonAnswer({ ...outcome.success, ...(unpinned !== undefined && { unpinned }) }, 202)
  }
  const { failure } = outcome
  if (failure._tag === "HandOverFailed") return yield* failure
  return failure.reason._tag === "NotLeader" && view !== undefined
    ? yield* forwardToLeader(move, view, failure.reason.leader)
    : yield* refusal(problemOf(failure))
})

/** Fails with `MutationRefused` if the agents cannot store a pin. */
const requirePins = Overrides.use(({ required }) =>
  Effect.mapError(required, (detail) => new MutationRefused({ detail: `the leader cannot be pinned: ${detail}` }))
)

/** Pins the group to this replica; without a replica, unpins it. Returns the replica that has lost its pin. */
const pinLeader = Effect.fnUntraced(function* (group: string, replica: string | undefined) {
  const pin = pinOf(group)
  const before = pinnedReplica((yield* (yield* Overrides).current).pins, group)
  if (replica !== undefined) yield* decide({ _tag: "pin", ...pin, node: replica })
  else if (before !== undefined) yield* decide({ _tag: "unpin", ...pin })
  return before === replica ? undefined : before
})

/**
 * The engine beside this agent does not respond, and the other agents know of no leader elsewhere. An election may be
 * under way. Nothing was changed.
 */
class NoLeaderYet extends Data.TaggedError("NoLeaderYet")<{ readonly problem: ReturnType<typeof refusal> }> {}

const noSuchGroup = (groups: ReadonlyArray<PolledGroup>) =>
  new NotThere({
    detail:
      groups.length === 0
        ? "no agent manages an engine; set backend.kind"
        : `no such group; known: ${groups.map(({ name }) => name).join(", ")}`
  })

const targetIn = Effect.fnUntraced(function* (view: PolledGroup, to: string) {
  const drains = (members: ReadonlyArray<Neighbour>) => {
    const found = findTarget(view, to, members)
    return found._tag === "Unfit" && found.reason === "draining"
  }
  const target = findTarget(view, to, yield* whoDrains(drains))
  if (target._tag === "Fit") return target.replica
  const { detail, reason } = target
  return yield* new TargetUnfit({ detail, reason })
})

/** Forwards the request to the agent beside the leader, which relies on this agent's check of the reading. */
const forwardToLeader = Effect.fnUntraced(function* (wanted: Wanted, view: PolledGroup, leader: string | undefined) {
  const { group } = wanted
  if (leader === undefined)
    return yield* new EngineUnavailable({
      detail: `${groupPhrase(group)} has no leader; coterie status says why`
    })
  const agent = agentOfLeader(view, leader, (yield* Membership).self)
  if (agent === undefined)
    return yield* new TransferConflict({
      detail: `${leader} leads ${groupPhrase(group)} but has no live agent to transfer leadership: start its agent`,
      reason: "notLeader"
    })
  yield* (yield* executor).check(wanted)
  return yield* forwardTo(agent)
})

const transferHere = Effect.fnUntraced(function* (
  engine: ConsensusGroups["Service"],
  { from, fromTerm, stay, ...proposal }: Move
) {
  const { group, to } = proposal
  const { history, placer } = yield* Groups
  const next = stay ? undefined : yield* (yield* placer)?.nextMove(group, to) ?? Effect.undefined
  const cause = yield* callersCause
  const send = Effect.suspend(() => engine.transferLeadership(group, to))
  const outcome = yield* (yield* executor).handOver({ ...proposal, cause, send, endingOf: endingOf(fromTerm) }).pipe(
    // A replica that already leads can still be pinned.
    Effect.catchIf(
      (error) => stay && error._tag === "ConsensusError" && error.reason._tag === "AlreadyLeader",
      () => Effect.succeed<TransferOutcome>({ _tag: "Moved", leader: to, term: undefined })
    )
  )
  yield* Effect.logInfo("a transfer of a group's leadership was requested", {
    event: "group.transfer",
    group,
    to,
    outcome: outcome._tag
  })
  const found = foundLeader(outcome)
  // Recorded at once, because the agents check who leads only every few seconds.
  const change = changeAfter(found, { cause, from, group })
  if (change !== undefined) yield* history.record([change])
  yield* (yield* EventLog).record({
    _tag: "notice",
    notice: "GroupTransfer",
    reason: `an operator requested a transfer of ${groupPhrase(group)} to ${to}; its leader is now ${found.leader ?? "unknown"}`
  })
  return {
    schema: "group-transfer/v1",
    node: (yield* Membership).self,
    group,
    to,
    ...found,
    ...(stay && found.outcome === "moved" ? { stays: true } : {}),
    ...(next === undefined || found.outcome !== "moved" ? {} : { next })
  } satisfies GroupTransferReport
})

const foundLeader = (outcome: TransferOutcome): TransferResult => {
  switch (outcome._tag) {
    case "Moved":
      return { outcome: "moved", leader: outcome.leader, term: outcome.term } as const
    case "MovedElsewhere":
      return { outcome: "movedElsewhere", leader: outcome.leader, term: outcome.term } as const
    case "Unchanged":
      return { outcome: "unchanged", leader: outcome.leader } as const
    case "Unknown":
      return { outcome: "unknown" } as const
  }
}

const refusal = ({ detail, kind: tag }: EngineProblem) => {
  if (tag === "UnknownGroup") return new NotThere({ detail })
  const known = engineRefusals[tag]
  if (known === undefined) return new EngineUnavailable({ detail })
  const { kind, reason } = known
  return kind === "conflict" ? new TransferConflict({ detail, reason }) : new TargetUnfit({ detail, reason })
}
