/** Hands the leadership of a group of the engine over, from any node: the agent beside the leader does it. */
import type { ConsensusError, ConsensusGroups, TransferOutcome } from "@coterie/election"
import { Data, Effect, Result, Schedule } from "effect"
import type { HttpServerResponse } from "effect/http"

import type { AgentBlocks } from "../../../AgentBlocks.ts"
import { Caller } from "../../../api/Caller.ts"
import { forwardTo, mayAskAgain } from "../../../api/forward.ts"
import { jsonAnswer } from "../../../api/jsonAnswer.ts"
import { EngineUnavailable, NotThere, TargetUnfit, TransferConflict } from "../../../api/problems.ts"
import type { GroupTransferReport } from "../../../api/responses.ts"
import { whoDrains } from "../../drain/Drains.ts"
import { leaderAfter } from "../../locality/leaderAfter.ts"
import type { GroupView } from "../core/groupView.ts"
import { findTarget, type Neighbour } from "../core/target.ts"
import type { LeaderChange } from "../history/LeaderChange.ts"
import type { AgentSight } from "../observe/Observation.ts"
import { engineTimeout, silence } from "../readGroups.ts"
import { noteHandOver } from "./noteTransfer.ts"
import { keepLeader, mayKeepLeader } from "./pinLeader.ts"
import { endingOf } from "./recentTransfers.ts"

type Blocks = AgentBlocks["Service"]

/** Who is to lead which group; `to` is a replica, or the node whose agent is beside it. */
interface Wanted {
  readonly group: string
  readonly to: string
  /** The agents keep it there. */
  readonly stay?: boolean
}

/** The same with `to` as a replica, the replica beside this agent, and the term that it reports. */
interface Move extends Wanted {
  readonly from: string | undefined
  readonly fromTerm: number | undefined
}

/** Agents hear within this time who leads after a hand-over, so that another one can follow at once. */
const hearing = Schedule.upTo(Schedule.spaced("500 millis"), { duration: "5 seconds" })

/** Answers with who leads after it. */
export const transferGroup = (blocks: Blocks, wanted: Wanted) =>
  Effect.andThen(
    Effect.repeat(isUnheard(blocks, wanted.to), { schedule: hearing, while: (unheard) => unheard }),
    transferOnce(blocks, wanted).pipe(
      Effect.retry({ schedule: hearing, while: ({ _tag }) => _tag === "NoLeaderYet" }),
      Effect.catchTag("NoLeaderYet", ({ problem }) => Effect.fail(problem)),
      Effect.repeat({ schedule: hearing, while: asksAgain })
    )
  )

/** Only the agent that the operator asked tries again: another one may not hand the request on, however long it waits. */
const asksAgain = Effect.fnUntraced(function* (response: HttpServerResponse.HttpServerResponse) {
  return mayAskAgain(response) && (yield* Caller).via === undefined
})

/** Whether the name is that of an agent that has yet to tell which replica it sits beside, as just after a start. */
const isUnheard = Effect.fnUntraced(function* ({ membership, store }: Blocks, name: string) {
  const state = (yield* membership.members).find(({ id }) => id === name)?.state
  if (store === undefined || (state !== "alive" && state !== "suspect")) return false
  const { groups, sights } = yield* store.situation
  const isReplica = groups.some(({ replicas }) => replicas.some(({ id }) => id === name))
  return !isReplica && sights.every(({ agent }) => agent !== name)
})

/**
 * The engine's own word decides whether the leader is beside this agent, as it is newer than what the agents have
 * told each other. Their word counts when the engine says nothing.
 */
const transferOnce = Effect.fnUntraced(function* (blocks: Blocks, wanted: Wanted) {
  const { group } = wanted
  const { config, consensusGroups: engine } = blocks
  const { groups, sights } = yield* blocks.store?.situation ?? Effect.succeed({ groups: [], sights: [] })
  const view = groups.find((known) => known.group === group)
  const to = view === undefined ? wanted.to : yield* targetIn(blocks, view, wanted.to)
  if (engine === undefined)
    return yield* view === undefined ? noSuchGroup(groups) : handOn(blocks, view, view.leader)
  const from = view?.replicas.find(({ agents }) => agents.includes(config.node.id))?.id
  const elsewhere = isLedElsewhere(view, from) ? handOn(blocks, view, view.leader) : undefined
  // No need to wait again for an engine that hung a moment ago.
  const own = sights.find(({ agent }) => agent === config.node.id)
  if (elsewhere !== undefined && hasTrouble(own, group)) return yield* elsewhere

  // A read comes first: after a hand-over that gets no answer, nobody knows whether it may be repeated elsewhere.
  const status = yield* Effect.result(readStatus(engine, group))
  if (Result.isFailure(status)) return yield* elsewhere ?? whyNot(status.failure, groups, view)
  return yield* askEngine(blocks, engine, { ...wanted, from, fromTerm: status.success.term, to }, view)
})

const isLedElsewhere = (view: GroupView | undefined, here: string | undefined): view is GroupView =>
  view?.leader !== undefined && view.leader !== here

const hasTrouble = (sight: AgentSight | undefined, group: string): boolean =>
  (sight?.trouble ?? sight?.groups.find((known) => known.group === group)?.trouble) !== undefined

/** What to say when the engine does not report the group, and no other agent can take the request. */
const whyNot = (
  problem: ReturnType<typeof refusal>,
  groups: ReadonlyArray<GroupView>,
  view: GroupView | undefined
) => {
  if (view !== undefined) return Effect.fail(new NoLeaderYet({ problem }))
  return Effect.fail(problem._tag === "NotThere" || groups.length === 0 ? problem : noSuchGroup(groups))
}

/** Hands over here, or hands the request on when the engine names another leader. */
const askEngine = Effect.fnUntraced(function* (
  blocks: Blocks,
  engine: ConsensusGroups["Service"],
  move: Move,
  view: GroupView | undefined
) {
  const { group, stay = false, to } = move
  if (stay) yield* mayKeepLeader(blocks, group)
  const outcome = yield* Effect.result(handOverHere(blocks, engine, move))
  if (Result.isSuccess(outcome)) {
    if (outcome.success.outcome === "moved") yield* keepLeader(blocks, group, stay ? to : undefined)
    return jsonAnswer(outcome.success, 202)
  }
  const { reason } = outcome.failure
  return reason._tag === "NotLeader" && view !== undefined
    ? yield* handOn(blocks, view, reason.leader)
    : yield* refusal(outcome.failure)
})

/** The engine beside this agent is silent, and the others know of no leader elsewhere: they may be electing one. Nothing was done. */
class NoLeaderYet extends Data.TaggedError("NoLeaderYet")<{ readonly problem: ReturnType<typeof refusal> }> {}

const readStatus = (engine: ConsensusGroups["Service"], group: string) =>
  engine.status(group).pipe(
    Effect.mapError(refusal),
    Effect.timeoutOrElse({
      duration: engineTimeout,
      orElse: () => Effect.fail(new EngineUnavailable({ detail: silence(group) }))
    })
  )

const noSuchGroup = (groups: ReadonlyArray<GroupView>) =>
  new NotThere({
    detail:
      groups.length === 0
        ? "no agent looks after an engine; set backend.kind"
        : `no such group; known: ${groups.map(({ group }) => group).join(", ")}`
  })

/** The replica that is meant. */
const targetIn = Effect.fnUntraced(function* (blocks: Blocks, view: GroupView, to: string) {
  const drains = (members: ReadonlyArray<Neighbour>) => {
    const found = findTarget(view, to, members)
    return found._tag === "Unfit" && found.reason === "draining"
  }
  const target = findTarget(view, to, yield* whoDrains(blocks, drains))
  if (target._tag === "Fit") return target.replica
  const { detail, reason } = target
  return yield* new TargetUnfit({ detail, reason })
})

/** Has the agent beside the leader do it. */
const handOn = Effect.fnUntraced(function* (
  blocks: Blocks,
  { group, replicas }: GroupView,
  leader: string | undefined
) {
  if (leader === undefined)
    return yield* new EngineUnavailable({ detail: `nobody leads group ${group}; coterie status says why` })
  const agent = replicas.find(({ id }) => id === leader)?.agents.find((id) => id !== blocks.config.node.id)
  if (agent === undefined)
    return yield* new TransferConflict({
      detail: `${leader} leads group ${group} and has no living agent, which would hand over: start it`,
      reason: "notLeader"
    })
  return yield* forwardTo(blocks, agent)
})

const handOverHere = Effect.fnUntraced(function* (
  blocks: Blocks,
  engine: ConsensusGroups["Service"],
  { from, fromTerm, group, stay = false, to }: Move
) {
  const next =
    stay || blocks.locality === undefined ? undefined : yield* leaderAfter(blocks.locality, group, to)
  const { cause, end } = yield* noteHandOver(blocks, { group, to })
  const outcome = yield* engine.transferLeadership(group, to).pipe(
    Effect.onExit((exit) => end(endingOf(exit, fromTerm))),
    // Who leads already can be kept there.
    Effect.catchIf(
      ({ reason }) => stay && reason._tag === "AlreadyLeader",
      () => Effect.succeed<TransferOutcome>({ _tag: "Moved", leader: to, term: undefined })
    )
  )
  yield* Effect.logInfo("a group's leadership was asked to move", {
    event: "group.transfer",
    group,
    to,
    outcome: outcome._tag
  })
  const found = foundLeader(outcome)
  if (found.outcome !== "unchanged")
    yield* rememberLeader(blocks, { ...found, group, from, ...(found.outcome === "moved" ? { cause } : {}) })
  yield* blocks.events.record({
    _tag: "notice",
    notice: "GroupTransfer",
    reason: `group ${group} was to go to ${to}, as an operator asked; ${found.leader ?? "nobody"} is seen to lead it`
  })
  return {
    schema: "group-transfer/v1",
    node: blocks.config.node.id,
    group,
    to,
    ...found,
    ...(stay && found.outcome === "moved" ? { stays: true } : {}),
    ...(next === undefined || found.outcome !== "moved" ? {} : { next })
  } satisfies GroupTransferReport
})

/** At once: the agents look only every few seconds who leads. */
const rememberLeader = (
  { history }: Blocks,
  {
    cause,
    from,
    group,
    leader,
    term
  }: Omit<LeaderChange, "from" | "term" | "to"> & {
    readonly from: string | undefined
    readonly leader?: string | undefined
    readonly term?: number | undefined
  }
) =>
  history === undefined || leader === undefined || leader === from
    ? Effect.void
    : history.record([
        {
          ...(group === undefined ? {} : { group }),
          ...(from === undefined ? {} : { from }),
          to: leader,
          ...(term === undefined ? {} : { term }),
          ...(cause === undefined ? {} : { cause })
        }
      ])

const foundLeader = (outcome: TransferOutcome): Pick<GroupTransferReport, "outcome" | "leader" | "term"> => {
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

const refusal = ({ message, reason }: ConsensusError) => {
  switch (reason._tag) {
    case "UnknownGroup":
      return new NotThere({ detail: message })
    case "NotLeader":
      return new TransferConflict({
        detail: message,
        reason: "notLeader"
      })
    case "AlreadyLeader":
      return new TransferConflict({ detail: message, reason: "alreadyLeads" })
    case "TransferInProgress":
      return new TransferConflict({ detail: message, reason: "handingOver" })
    case "StaleTerm":
      return new TransferConflict({ detail: message, reason: "staleTerm" })
    case "Unsupported":
      return new TransferConflict({ detail: message, reason: "unsupported" })
    case "UnknownTarget":
      return new TargetUnfit({ detail: message, reason: "unknownMember" })
    case "NotEligible":
      return new TargetUnfit({ detail: message, reason: "notEligible" })
    case "TimedOut":
    case "Unauthorized":
    case "Unavailable":
    case "ProtocolViolation":
      return new EngineUnavailable({ detail: message })
  }
}
