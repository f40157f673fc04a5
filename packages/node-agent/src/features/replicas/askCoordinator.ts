/** Any agent can query the coordinator through these calls. The coordinator responds from its last round, without reading an engine. */
import { askLeader, Finding, NoLeader } from "@coterie/election"
import { applyRules } from "@coterie/election/rules"
import { type Membership, monotonicMillis, PeerCall, PeerCalls } from "@coterie/membership"
import { Effect, Schedule, Schema } from "effect"

import { LeaderUnavailable, MutationRefused, NotThere } from "../../api/problems.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import type { EventLog } from "../../runtime/events/EventLog.ts"
import { NodeDrainReport } from "../drain/responses.ts"
import { GroupChangeRefused, PlacementRefused } from "./api.ts"
import { settleGroup } from "./coordinator/settleGroup.ts"
import type { Term } from "./coordinator/Term.ts"
import { balancingHolds } from "./core/agenda.ts"
import { explainGroup } from "./core/explainGroup.ts"
import { overviewOf, plannedMoves, type Round, runningMoves } from "./core/overview.ts"
import { replicasOn } from "./core/replicasOn.ts"
import { replicasRules } from "./core/rules.ts"
import { responds } from "./core/Sources.ts"
import { createGroup, deleteGroup, endRestore, resizeGroup } from "./list/changeGroup.ts"
import { createCall, deleteCall, resizeCall, restoredCall, showCall } from "./list/messages.ts"
import { showGroup } from "./list/showGroup.ts"
import { GroupChange, Overview, Places } from "./responses.ts"
import { ReplicasSummary } from "./status.ts"

const Names = Schema.Array(Schema.String)
const limits = { timeout: "2 seconds", isSlow: true, replyBytesMax: 33_554_432 } as const

const overviewCall = PeerCall.make({
  name: "replicas.overview",
  reply: Overview,
  error: LeaderUnavailable,
  ...limits
})

const statusCall = PeerCall.make({
  name: "replicas.status",
  reply: Schema.Struct({ summary: ReplicasSummary, findings: Schema.Array(Finding) }),
  error: LeaderUnavailable,
  ...limits
})

const whyCall = PeerCall.make({
  name: "replicas.why",
  request: Schema.String,
  reply: Names,
  error: Schema.Union([LeaderUnavailable, NotThere]),
  ...limits
})

const drainCall = PeerCall.make({
  name: "replicas.drain",
  request: Schema.Struct({ node: Schema.String, drained: Names }),
  reply: NodeDrainReport.fields.holds,
  error: LeaderUnavailable,
  ...limits
})

const placeCall = PeerCall.make({
  name: "replicas.place",
  request: Schema.Struct({ group: Schema.String, replicas: Schema.Finite }),
  reply: Places,
  error: Schema.Union([LeaderUnavailable, PlacementRefused]),
  ...limits
})

const settleCall = PeerCall.make({
  name: "replicas.settle",
  request: Schema.Struct({
    action: Schema.Literals(["discard", "recover"]),
    group: Schema.String,
    node: Schema.optional(Schema.String),
    id: Schema.optional(Schema.String),
    dryRun: Schema.optional(Schema.Boolean),
    by: Schema.String
  }),
  reply: GroupChange,
  error: Schema.Union([GroupChangeRefused, LeaderUnavailable, MutationRefused, NotThere]),
  timeout: "45 seconds",
  isSlow: true
})

export type Coordinator = Effect.Success<ReturnType<typeof askCoordinator>>

/** Responds whenever this agent coordinates, until the scope closes. `latest` gives its last round, or why it has none. */
export const askCoordinator = Effect.fnUntraced(function* (
  latest: () => Term | string,
  maySettle: Effect.Effect<void, MutationRefused>
) {
  const services = yield* Effect.context<EventLog | Membership>()
  const calls = yield* PeerCalls
  const { election } = yield* AgentElection
  const round = Effect.flatMap(monotonicMillis, (now) => {
    const state = latest()
    return typeof state === "string"
      ? Effect.fail(new LeaderUnavailable({ detail: state }))
      : Effect.succeed({ ...state, now })
  })
  const serve = Effect.fnUntraced(function* <Request, Reply, Failure>(
    call: PeerCall<Request, Reply, Failure | LeaderUnavailable>,
    respond: (round: Term, request: Request) => Effect.Effect<Reply, NoInfer<Failure> | LeaderUnavailable>
  ) {
    const here = (request: Request) => Effect.flatMap(round, (last) => respond(last, request))
    yield* call.serve(calls, here)
    const ask =
      election && (changes.has(call) ? askAcrossFailover : askBriefly)(call, { election, calls, here })
    return (request: Request): Effect.Effect<Reply, Failure | LeaderUnavailable> =>
      ask === undefined
        ? here(request)
        : Effect.mapError(ask(request), (error) => (isNoLeader(error) ? withAdvice(error, call) : error))
  })
  const changing = <A, E>(change: Effect.Effect<A, E, EventLog | Membership>) =>
    Effect.provideContext(change, services)
  return {
    overview: yield* serve(overviewCall, (last) => Effect.succeed(overviewOf(last))),
    status: yield* serve(statusCall, (last) =>
      Effect.succeed({ summary: summaryOf(last), findings: applyRules(replicasRules, last) })
    ),
    why: yield* serve(whyCall, (last, name) => {
      const group = last.picture.groups.get(name)
      return group === undefined
        ? Effect.fail(
            new NotThere({ detail: `there is no group ${name}; coterie replicas lists the groups` })
          )
        : Effect.succeed(explainGroup(group, last))
    }),
    drain: yield* serve(drainCall, (last, { drained, node }) =>
      Effect.succeed(replicasOn(node, drained, last))
    ),
    place: yield* serve(placeCall, (last, { group, replicas }) =>
      last.tools.placer.place(group, replicas, last)
    ),
    settle: yield* serve(settleCall, (last, request) =>
      Effect.andThen(maySettle, changing(settleGroup(request, last)))
    ),
    create: yield* serve(createCall, (last, request) => changing(createGroup(request, last))),
    restored: yield* serve(restoredCall, (last, request) => changing(endRestore(request, last))),
    resize: yield* serve(resizeCall, (last, request) => changing(resizeGroup(request, last))),
    delete: yield* serve(deleteCall, (last, request) =>
      Effect.andThen(maySettle, changing(deleteGroup(request, last)))
    ),
    show: yield* serve(showCall, (last, group) => changing(showGroup(group, last)))
  }
})

const changes = new Set<object>([settleCall, createCall, resizeCall, deleteCall])

/** A disaster that takes a group's quorum often takes that of the agents too, and the agents must recover first. */
const advice = "coterie status says what to start, or whether to run coterie recover-quorum first"

/** A status needs no advice, because its finding about the agents' election has the remedy. */
const withAdvice = ({ detail }: NoLeader, call: object) =>
  new LeaderUnavailable({ detail: call === statusCall ? detail : `${detail}; ${advice}` })

const isNoLeader = Schema.is(NoLeader)
const isTransient = Schema.is(LeaderUnavailable)

const askBriefly = <Request, Reply, Failure>(
  call: PeerCall<Request, Reply, Failure | LeaderUnavailable>,
  options: Parameters<typeof askLeader<Request, Reply, Failure | LeaderUnavailable>>[1]
) => askLeader(call, { ...options, patience: "1 second", isTransient })

/** A lost coordinator never responds, so a change goes to the next one at once. A change also waits up to 15 s for a coordinator that is starting. */
const askAcrossFailover: typeof askBriefly = (peerCall, options) => {
  const replaced = new LeaderUnavailable({ detail: "the coordinator has changed" })
  const successorOf = (peer: string) =>
    Effect.repeat(options.election.leadership, {
      until: ({ leader = peer }) => leader !== peer,
      schedule: Schedule.spaced("500 millis")
    })
  const call: typeof peerCall.call = (calls, peer, ...rest) =>
    Effect.raceFirst(
      peerCall.call(calls, peer, ...rest),
      Effect.andThen(successorOf(peer), Effect.fail(replaced))
    )
  const first = askLeader(
    { ...peerCall, call },
    { ...options, patience: "1 second", isTransient: (error) => error !== replaced && isTransient(error) }
  )
  const again = askLeader(peerCall, { ...options, patience: "15 seconds", isTransient })
  return (request) =>
    first(request).pipe(Effect.catch((error) => (isTransient(error) ? again(request) : Effect.fail(error))))
}

const summaryOf = (round: Round): typeof ReplicasSummary.Type => {
  const { picture, plan, policy } = round
  return {
    mode: policy.mode,
    groups: picture.groups.size,
    nodes: [...picture.nodes.values()].filter(responds).length,
    moves: runningMoves(round),
    planned: plannedMoves(round).length + plan.drops.size,
    holds: balancingHolds(picture, policy)
  }
}
