/**
 * Any agent can query the coordinator through these calls. The coordinator responds from its last round, without
 * reading an engine.
 */
import { askLeader, type Finding, NoLeader } from "@coterie/election"
import { applyRules } from "@coterie/election/rules"
import { type Member, Membership, monotonicMillis, type PeerCall, PeerCalls } from "@coterie/membership"
import { Effect, Schedule, Schema } from "effect"

import { LeaderUnavailable, type MutationRefused } from "../../../api/problems.ts"
import type { EngineHealth } from "../../../engines/EngineHealth.ts"
import type { PeerNetwork } from "../../../peers/PeerNetwork.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { missingLeader } from "../../../runtime/election/missingLeader.ts"
import type { EventLog } from "../../../runtime/events/EventLog.ts"
import { causesIn } from "../findings/core/causes.ts"
import { explainGroup } from "../findings/core/explainGroup.ts"
import { machineDown } from "../findings/core/machineDown.ts"
import { overviewOf } from "../findings/core/overview.ts"
import { replicasOn } from "../findings/core/replicasOn.ts"
import { deadAgentVoter, replicasRules } from "../findings/core/rules.ts"
import { showGroup } from "../findings/showGroup.ts"
import {
  clearMarkCall,
  createCall,
  deleteCall,
  drainCall,
  overviewCall,
  placeCall,
  resizeCall,
  restoreCall,
  restoredCall,
  settleCall,
  showCall,
  statusCall,
  whyCall
} from "../model/coordinatorCalls.ts"
import { noSuchGroup } from "../model/errors.ts"
import type { ReplicasSummary } from "../model/responses.ts"
import { clearMark } from "../operations/clearMark.ts"
import { createGroup, endRestore } from "../operations/create.ts"
import { deleteGroup } from "../operations/delete.ts"
import { discardReplica } from "../operations/discard.ts"
import { recoverGroup } from "../operations/recover.ts"
import { resizeGroup } from "../operations/resize.ts"
import { restoreGroup } from "../operations/restore.ts"
import type { ActiveRound } from "../reconciler/GroupTools.ts"
import { plannedMoves, type Round, runningMoves } from "../scheduler/core/Round.ts"
import { balancingHolds } from "../scheduler/core/selectTasks.ts"
import { responds } from "../state/core/ClusterState.ts"

export type Coordinator = Effect.Success<ReturnType<typeof askCoordinator>>

/** Responds whenever this agent coordinates, until the scope closes. `latest` gives its last round, or why it has none. */
export const askCoordinator = Effect.fnUntraced(function* (
  latest: () => ActiveRound | string,
  maySettle: Effect.Effect<void, MutationRefused>
) {
  const services = yield* Effect.context<EngineHealth | EventLog | Membership>()
  const calls = yield* PeerCalls
  const { election } = yield* AgentElection
  const { members } = yield* Membership
  const isElecting = Effect.provideContext(
    Effect.map(missingLeader([]), (missing) => missing === undefined),
    yield* Effect.context<AgentElection | Membership | PeerNetwork>()
  )
  const round = Effect.flatMap(monotonicMillis, (now) => {
    const state = latest()
    return typeof state === "string"
      ? Effect.fail(new LeaderUnavailable({ detail: state }))
      : Effect.succeed({ ...state, now })
  })
  const serve = Effect.fnUntraced(function* <Request, Reply, Failure>(
    call: PeerCall<Request, Reply, Failure | LeaderUnavailable>,
    respond: (round: ActiveRound, request: Request) => Effect.Effect<Reply, NoInfer<Failure> | LeaderUnavailable>
  ) {
    const here = (request: Request) => Effect.flatMap(round, (last) => respond(last, request))
    yield* call.serve(calls, here)
    const ask = election && (changes.has(call) ? askAcrossFailover : askBriefly)(call, { election, calls, here })
    return (request: Request): Effect.Effect<Reply, Failure | LeaderUnavailable> =>
      ask === undefined
        ? here(request)
        : ask(request).pipe(
            Effect.catch((error) =>
              Effect.flatMap(isElecting, (isOrdinary) =>
                Effect.fail(isNoLeader(error) ? withAdvice(error, call, isOrdinary) : error)
              )
            )
          )
  })
  const changing = <A, E>(change: Effect.Effect<A, E, EngineHealth | EventLog | Membership>) =>
    Effect.provideContext(change, services)
  return {
    overview: yield* serve(overviewCall, (last) => Effect.succeed(overviewOf(last))),
    status: yield* serve(statusCall, (last) => Effect.map(members, (all) => statusOf(last, all))),
    why: yield* serve(whyCall, (last, name) => {
      const group = last.cluster.groups.get(name)
      return group === undefined ? Effect.fail(noSuchGroup(name)) : Effect.succeed(explainGroup(group, last))
    }),
    drain: yield* serve(drainCall, (last, { drained, node }) => Effect.succeed(replicasOn(node, drained, last))),
    place: yield* serve(placeCall, (last, { group, replicas }) => last.tools.placer.place(group, replicas, last)),
    settle: yield* serve(settleCall, (last, request) =>
      Effect.andThen(maySettle, changing(operations[request.action](request, last)))
    ),
    clearMark: yield* serve(clearMarkCall, (last, request) => changing(clearMark(request, last))),
    create: yield* serve(createCall, (last, request) => changing(createGroup(request, last))),
    restored: yield* serve(restoredCall, (last, request) => changing(endRestore(request, last))),
    restore: yield* serve(restoreCall, (last, request) =>
      Effect.andThen(maySettle, changing(restoreGroup(request, last)))
    ),
    resize: yield* serve(resizeCall, (last, request) => changing(resizeGroup(request, last))),
    delete: yield* serve(deleteCall, (last, request) =>
      Effect.andThen(maySettle, changing(deleteGroup(request, last)))
    ),
    show: yield* serve(showCall, (last, group) => changing(showGroup(group, last)))
  }
})

const operations: Record<"discard" | "recover", typeof recoverGroup> = {
  discard: discardReplica,
  recover: recoverGroup
}

const changes = new Set<object>([settleCall, clearMarkCall, createCall, resizeCall, deleteCall, restoreCall])

/** A disaster that takes a group's quorum often takes that of the agents too, and the agents must recover first. */
const advice =
  "try again; if that lasts, coterie status says what to start, or whether to run coterie recover-quorum first"

/** A status needs no advice, because its finding about the agents' election has the remedy. */
const withAdvice = ({ detail }: NoLeader, call: object, isOrdinary: boolean) =>
  new LeaderUnavailable({
    detail: call === statusCall ? detail : `${detail}; ${isOrdinary ? "try again in a few seconds" : advice}`
  })

const isNoLeader = Schema.is(NoLeader)
/**
 * A change that could not be stored is not repeated, because the second error would hide that the first attempt may
 * still take effect.
 */
const isTransient = (error: unknown): boolean =>
  Schema.is(LeaderUnavailable)(error) && error.mayTakeEffect === undefined

const askBriefly = <Request, Reply, Failure>(
  call: PeerCall<Request, Reply, Failure | LeaderUnavailable>,
  options: Parameters<typeof askLeader<Request, Reply, Failure | LeaderUnavailable>>[1]
) => askLeader(call, { ...options, patience: "1 second", isTransient })

/**
 * A lost coordinator never responds, so a change goes to the next one at once. A change also waits up to 15 s for a
 * coordinator that is starting.
 */
const askAcrossFailover: typeof askBriefly = (peerCall, options) => {
  const replaced = new LeaderUnavailable({ detail: "the coordinator has changed" })
  const successorOf = (peer: string) =>
    Effect.repeat(options.election.leadership, {
      until: ({ leader = peer }) => leader !== peer,
      schedule: Schedule.spaced("500 millis")
    })
  const call: typeof peerCall.call = (calls, peer, ...rest) =>
    Effect.raceFirst(peerCall.call(calls, peer, ...rest), Effect.andThen(successorOf(peer), Effect.fail(replaced)))
  const first = askLeader(
    { ...peerCall, call },
    { ...options, patience: "1 second", isTransient: (error) => error !== replaced && isTransient(error) }
  )
  const again = askLeader(peerCall, { ...options, patience: "15 seconds", isTransient })
  return (request) =>
    first(request).pipe(Effect.catch((error) => (isTransient(error) ? again(request) : Effect.fail(error))))
}

/** An agent may have returned since the last round, and nobody should then be told to start it. */
const statusOf = (round: Round, members: ReadonlyArray<Member>) => {
  const holds = ({ code, subject }: Finding) =>
    ![machineDown.code, deadAgentVoter.code].includes(code) ||
    !members.some(({ id, state }) => id === subject && state === "alive")
  return {
    summary: summaryOf(round),
    findings: applyRules(replicasRules, round).filter(holds),
    causes: causesIn(round).filter(holds)
  }
}

const summaryOf = (round: Round): typeof ReplicasSummary.Type => {
  const { cluster, plan, policy } = round
  return {
    mode: policy.mode,
    groups: cluster.groups.size,
    nodes: [...cluster.nodes.values()].filter(responds).length,
    moves: runningMoves(round),
    planned: plannedMoves(round).length + plan.drops.size,
    holds: balancingHolds(cluster, policy)
  }
}
