/** Hands the leadership of a group of the engine over, from any node: the agent beside the leader does it. */
import type { ConsensusError, ConsensusGroups, TransferOutcome } from "@coterie/election"
import { Effect, Result, Schedule } from "effect"

import type { AgentBlocks } from "../AgentBlocks.ts"
import type { GroupView } from "../core/store/storeView.ts"
import { findTarget } from "../core/store/target.ts"
import { isDraining } from "../memberLabels.ts"
import { leaderAfter } from "../store/leaderAfter.ts"
import type { LeaderChange } from "../store/LeaderChange.ts"
import { forwardTo, mayAskAgain } from "./forward.ts"
import { jsonAnswer } from "./jsonAnswer.ts"
import { keepLeader, mayKeepLeader } from "./keepLeader.ts"
import { noteHandOver } from "./noteHandOver.ts"
import { EngineUnavailable, NotThere, TargetUnfit, TransferConflict } from "./problems.ts"
import type { GroupTransferReport } from "./responses.ts"

type Blocks = AgentBlocks["Service"]

/** Who is to lead which group; `to` is a replica, or the node whose agent is beside it. */
interface Wanted {
  readonly group: string
  readonly to: string
  /** The agents keep it there. */
  readonly stay?: boolean
}

/** Agents hear within this time who leads after a hand-over, so that another one can follow at once. */
const hearing = Schedule.upTo(Schedule.spaced("500 millis"), { duration: "5 seconds" })

/** Answers with who leads after it. */
export const transferGroup = (blocks: Blocks, wanted: Wanted) =>
  Effect.andThen(
    Effect.repeat(isUnheard(blocks, wanted.to), { schedule: hearing, while: (unheard) => unheard }),
    Effect.repeat(transferOnce(blocks, wanted), { schedule: hearing, while: mayAskAgain })
  )

/** Whether the name is that of an agent that has yet to tell which replica it sits beside, as just after a start. */
const isUnheard = Effect.fnUntraced(function* ({ membership, store }: Blocks, name: string) {
  const state = (yield* membership.members).find(({ id }) => id === name)?.state
  if (store === undefined || (state !== "alive" && state !== "suspect")) return false
  const { groups, sights } = yield* store.situation
  const isReplica = groups.some(({ replicas }) => replicas.some(({ id }) => id === name))
  return !isReplica && sights.every(({ agent }) => agent !== name)
})

/**
 * Only the engine's own word decides whether the leader is beside this agent, as it is newer than what the agents
 * have told each other.
 */
const transferOnce = Effect.fnUntraced(function* (blocks: Blocks, wanted: Wanted) {
  const { group, to } = wanted
  const { consensusGroups: engine } = blocks
  const { groups } = yield* blocks.store?.situation ?? Effect.succeed({ groups: [] })
  const view = groups.find((known) => known.group === group)
  const target = view === undefined ? to : yield* targetIn(blocks, view, to)
  if (engine === undefined) {
    if (view !== undefined) return yield* handOn(blocks, view, view.leader)
    const known = groups.map((seen) => seen.group).join(", ")
    return yield* new NotThere({
      detail:
        known === "" ? "no agent looks after an engine; set backend.kind" : `no such group; known: ${known}`
    })
  }
  if (wanted.stay === true) yield* mayKeepLeader(blocks, group)
  const from = view?.replicas.find(({ agents }) => agents.includes(blocks.config.node.id))?.id
  const outcome = yield* Effect.result(handOverHere(blocks, engine, { ...wanted, from, to: target }))
  if (Result.isSuccess(outcome)) {
    if (outcome.success.outcome === "moved")
      yield* keepLeader(blocks, group, wanted.stay === true ? target : undefined)
    return jsonAnswer(outcome.success, 202)
  }
  const { reason } = outcome.failure
  return reason._tag === "NotLeader" && view !== undefined
    ? yield* handOn(blocks, view, reason.leader)
    : yield* refusal(outcome.failure)
})

/** The replica that is meant. */
const targetIn = Effect.fnUntraced(function* ({ membership }: Blocks, view: GroupView, to: string) {
  const members = (yield* membership.members).map((member) => ({
    id: member.id,
    address: member.address,
    isDraining: isDraining(member)
  }))
  const target = findTarget(view, to, members)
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
  { from, group, stay = false, to }: Wanted & { readonly from: string | undefined }
) {
  const next =
    stay || blocks.locality === undefined ? undefined : yield* leaderAfter(blocks.locality, group, to)
  const { cause } = yield* noteHandOver(blocks, { group, to })
  const outcome = yield* engine
    .transferLeadership(group, to)
    // Who leads already can be kept there.
    .pipe(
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
  if (found.outcome !== "unchanged") yield* rememberLeader(blocks, { ...found, group, from, cause })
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
