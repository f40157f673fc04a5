/** Starts the feature `decommission`. Every agent takes requests, and hands them to the agent that leads. */
import { askLeader, type Election } from "@coterie/election"
import { CallFailed, Membership, NodeId, PeerCall } from "@coterie/membership"
import { Effect, Layer, Schedule, Schema } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { Caller } from "../../api/Caller.ts"
import { leaderUnavailable, LeaderUnavailable, MutationRefused, NotThere } from "../../api/problems.ts"
import { asOf } from "../../api/responses.ts"
import { serve } from "../../api/Routes.ts"
import { PeerNetwork } from "../../runtime/cluster/PeerNetwork.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { Overrides } from "../drain/Overrides.ts"
import { valkeyOptions } from "../slots/balance/valkeyOptions.ts"
import { valkeyEngine } from "../slots/config.ts"
import { DecommissionGroup, DecommissionRefused } from "./api.ts"
import type { DecommissionConfig } from "./config.ts"
import { makeCoordinator } from "./coordinator.ts"
import { makeGroupDelegates } from "./groupDelegates.ts"
import { type Ledger, makeLedger } from "./Ledger.ts"
import { MemberDrivers } from "./MemberDrivers.ts"
import { begin, cancel, find, recommission } from "./orders.ts"
import { DecommissionRequest, Progress } from "./responses.ts"

/** Fails with `AgentFailed` where the agents keep no overrides, as an operation could not be stored. */
export const decommissionLayer = (config: DecommissionConfig) =>
  Layer.effectDiscard(
    Effect.gen(function* () {
      const decisions = yield* Effect.mapError((yield* Overrides).required, unusable)
      const { election } = yield* AgentElection
      const changeIntent = decisions.changeIntent?.bind(decisions)
      if (election === undefined || changeIntent === undefined)
        return yield* unusable("the agents keep no overrides")
      yield* serveRoutes(yield* leaderRequests(makeLedger(changeIntent), election))
    })
  ).pipe(
    Layer.provide(
      Layer.effect(MemberDrivers, Effect.all({ groups: makeGroupDelegates, valkey: openValkey(config) }))
    )
  )

const unusable = (detail: string) => new AgentFailed({ key: "decommission.enabled", detail })

const openValkey = Effect.fnUntraced(function* (config: DecommissionConfig) {
  const engine = valkeyEngine(config)
  if (engine === undefined || config.rebalancer === undefined) return undefined
  const { makeValkeyMembers } = yield* Effect.promise(() => import("@coterie/rebalancer/members/valkey"))
  return yield* Effect.mapError(
    makeValkeyMembers(yield* valkeyOptions(engine, config.rebalancer)),
    ({ message }) => new AgentFailed({ key: engine.path.join("."), detail: message })
  )
})

const order = { node: NodeId, by: Schema.String }
const Request = Schema.TaggedUnion({
  list: {},
  show: { node: NodeId },
  begin: { ...order, request: DecommissionRequest },
  cancel: order,
  recommission: order
})
type Request = typeof Request.Type

const Refusal = Schema.Union([DecommissionRefused, LeaderUnavailable, MutationRefused, NotThere])

const requestCall = PeerCall.make({
  name: "decommission.request",
  request: Request,
  reply: Schema.Array(Progress),
  error: Refusal,
  timeout: "80 seconds",
  isSlow: true,
  replyBytesMax: 4_194_304
})

/** A leader that was killed never answers, and a check may take too long for a timeout to notice that. */
const untilDeposed = ({ leadership }: Election["Service"]): typeof requestCall => ({
  ...requestCall,
  call: Effect.fnUntraced(function* (calls, peer, request) {
    const { term } = yield* leadership
    const deposed = Effect.repeat(leadership, {
      schedule: Schedule.spaced("250 millis"),
      until: (now) => now.leader !== peer || now.term !== term
    })
    const failure = new CallFailed({
      peer,
      name: requestCall.name,
      kind: "timeout",
      detail: "it no longer leads"
    })
    return yield* Effect.raceFirst(
      requestCall.call(calls, peer, request),
      Effect.andThen(deposed, Effect.fail(failure))
    )
  })
})

/** Leads the operations whenever this agent is elected. Returns how any agent puts a request to the one that leads. */
const leaderRequests = Effect.fnUntraced(function* (ledger: Ledger, election: Election["Service"]) {
  const { between, duty, forget, progress } = yield* makeCoordinator(ledger, election)
  const show = Effect.fnUntraced(function* (node: string) {
    return yield* progress(yield* find(ledger, node), yield* ledger.read)
  })
  const answer = Effect.fnUntraced(function* (request: Request) {
    switch (request._tag) {
      case "list": {
        const all = yield* ledger.read
        return yield* Effect.forEach(all, (operation) => progress(operation, all))
      }
      case "show":
        return [yield* show(request.node)]
      case "begin": {
        const isDryRun = request.request.dryRun === true
        const begun = Effect.tap(begin(ledger, request, request.request), (plan) =>
          plan === undefined || isDryRun ? Effect.void : forget
        )
        const plan = yield* between(begun)
        return [
          isDryRun && plan !== undefined
            ? plan
            : { ...(yield* show(request.node)), warnings: plan?.warnings ?? [] }
        ]
      }
      case "cancel":
        return [yield* Effect.andThen(between(cancel(ledger, request)), show(request.node))]
      case "recommission":
        return [yield* between(recommission(ledger, request))]
    }
  })
  const services = yield* Effect.context<Effect.Services<ReturnType<typeof answer> | typeof duty>>()
  const here = (request: Request): Effect.Effect<ReadonlyArray<Progress>, typeof Refusal.Type> =>
    Effect.provideContext(answer(request), services)
  const { calls } = yield* PeerNetwork
  yield* requestCall.serve(calls, here)
  yield* (yield* AgentElection).whileLeading(Effect.provideContext(duty, services))
  // Every request may be repeated.
  const isTransient = Schema.is(LeaderUnavailable)
  const ask = askLeader(untilDeposed(election), {
    election,
    calls,
    here,
    patience: "10 seconds",
    isTransient
  })
  return (request: Request) =>
    Effect.catchTag(ask(request), "NoLeader", (error) => Effect.fail(leaderUnavailable(error)))
})

const serveRoutes = (ask: Effect.Success<ReturnType<typeof leaderRequests>>) => {
  const head = Effect.all({ node: Membership.useSync(({ self }) => self), asOf })
  const one = Effect.fnUntraced(function* (request: (by: string) => Request) {
    const [progress] = yield* ask(request((yield* Caller).who.slice(0, 128)))
    if (progress === undefined) return yield* Effect.die("the leader answered without a report")
    return { schema: "decommission/v1" as const, ...(yield* head), ...progress }
  })
  return serve(DecommissionGroup, {
    decommissions: Effect.fnUntraced(function* () {
      return {
        schema: "decommissions/v1" as const,
        ...(yield* head),
        operations: yield* ask({ _tag: "list" })
      }
    }),
    progress: ({ params }) => one(() => ({ _tag: "show", node: params.id })),
    decommission: ({ params, payload }) =>
      one((by) => ({ _tag: "begin", node: params.id, by, request: payload })),
    cancel: ({ params }) => one((by) => ({ _tag: "cancel", node: params.id, by })),
    recommission: ({ params }) => one((by) => ({ _tag: "recommission", node: params.id, by }))
  })
}
