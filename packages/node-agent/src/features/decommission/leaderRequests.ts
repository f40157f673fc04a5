/** How an operator's request gets from any agent to the one that leads, and how that one answers it. */
import { askLeader, type Election } from "@coterie/election"
import { onAnyLeader } from "@coterie/election/internal/preferWorkers"
import { NodeId, PeerCall, PeerCalls } from "@coterie/membership"
import { Effect, Schedule, Schema, type Scope } from "effect"

import { leaderUnavailable, LeaderUnavailable, MutationRefused, NotThere } from "../../api/problems.ts"
import { abandonWhen } from "../../peers/abandonCall.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { DecommissionRefused } from "./api.ts"
import { switchedOff } from "./config.ts"
import { type Coordinator, makeCoordinator } from "./coordinator.ts"
import type { OperationStore } from "./OperationStore.ts"
import { begin, cancel, find, recommission } from "./orders.ts"
import { DecommissionRequest, Progress } from "./responses.ts"
import type { VoteMover } from "./votes/moveVotes.ts"

const order = { node: NodeId, by: Schema.String }
const Request = Schema.TaggedUnion({
  list: {},
  show: { node: NodeId },
  begin: { ...order, request: DecommissionRequest },
  cancel: order,
  recommission: order
})
/** A request about the operations. Each may be repeated. */
export type Request = typeof Request.Type

const Refusal = Schema.Union([DecommissionRefused, LeaderUnavailable, MutationRefused, NotThere])

/** Puts a request to the agent that leads. Only `list` is answered with more or fewer reports than one. */
export type AskLeader = (request: Request) => Effect.Effect<ReadonlyArray<Progress>, typeof Refusal.Type>

const requestCall = PeerCall.make({
  name: "decommission.request",
  request: Request,
  reply: Schema.Array(Progress),
  error: Refusal,
  timeout: "80 seconds",
  isSlow: true,
  replyBytesMax: 4_194_304
})

/** Answers requests until the scope closes. After `start`, it also carries the operations out whenever this agent leads. */
export const makeLeaderRequests = Effect.fnUntraced(function* (
  store: OperationStore,
  election: Election["Service"],
  isEnabled: () => boolean,
  votes: VoteMover
) {
  const agentElection = yield* AgentElection
  const services = yield* Effect.context<
    Effect.Services<ReturnType<typeof answer | typeof makeCoordinator> | Coordinator["loop"]> | Scope.Scope
  >()
  const started = yield* Effect.cached(
    Effect.tap(Effect.orDie(makeCoordinator(store, election, isEnabled, votes)), ({ loop }) =>
      onAnyLeader(agentElection.whileLeading(Effect.provideContext(loop, services)))
    ).pipe(Effect.provideContext(services), Effect.uninterruptible)
  )
  const here: AskLeader = (request) =>
    Effect.provideContext(
      isEnabled()
        ? Effect.flatMap(started, (coordinator) => answer(store, coordinator, request))
        : onlyCheck(store, request),
      services
    )
  // Without the circuit breaker: it would refuse an operator for 10 s after the leader is back.
  const calls = yield* PeerCalls
  yield* requestCall.serve(calls, here)
  const ask = askLeader(
    abandonWhen(requestCall, (leader) => untilDeposed(election, leader)),
    { election, calls, here, patience: "10 seconds", isTransient: Schema.is(LeaderUnavailable) }
  )
  return {
    start: Effect.flatMap(started, ({ wake }) => wake),
    ask: (request: Request) =>
      isEnabled() || isDryRun(request)
        ? Effect.catchTag(ask(request), "NoLeader", (error) => Effect.fail(leaderUnavailable(error)))
        : Effect.fail(new NotThere({ detail: switchedOff }))
  }
})

const isDryRun = (request: Request): boolean => request._tag === "begin" && request.request.dryRun === true

/** The answer of a leader that is switched off. */
const onlyCheck = Effect.fnUntraced(function* (store: OperationStore, request: Request) {
  const plan = request._tag === "begin" && isDryRun(request) ? yield* begin(store, request, request.request) : undefined
  if (plan === undefined) return yield* new NotThere({ detail: switchedOff })
  return [{ ...plan, warnings: [switchedOff, ...plan.warnings] }]
})

const untilDeposed = Effect.fnUntraced(function* ({ leadership }: Election["Service"], leader: string) {
  const { term } = yield* leadership
  yield* Effect.repeat(leadership, {
    schedule: Schedule.spaced("250 millis"),
    until: (now) => now.leader !== leader || now.term !== term
  })
  return "it no longer leads"
})

const answer = Effect.fnUntraced(function* (store: OperationStore, coordinator: Coordinator, request: Request) {
  const { between, forget, progress } = coordinator
  const show = Effect.fnUntraced(function* (node: string) {
    return yield* progress(yield* find(store, node), yield* store.read)
  })
  switch (request._tag) {
    case "list": {
      const all = yield* store.read
      return yield* Effect.forEach(all, (operation) => progress(operation, all))
    }
    case "show":
      return [yield* show(request.node)]
    case "begin": {
      const plan = yield* between(
        Effect.tap(begin(store, request, request.request), (made) =>
          made === undefined || isDryRun(request) ? Effect.void : forget
        )
      )
      if (isDryRun(request) && plan !== undefined) return [plan]
      return [{ ...(yield* show(request.node)), warnings: plan?.warnings ?? [] }]
    }
    case "cancel":
      return [yield* Effect.andThen(between(Effect.andThen(cancel(store, request), forget)), show(request.node))]
    case "recommission":
      return [yield* between(recommission(store, request))]
  }
})
