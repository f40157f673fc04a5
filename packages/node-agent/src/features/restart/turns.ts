/**
 * Whose turn it is to restart nodes, and how far the restart is. The agent that leads keeps that beside the operators'
 * overrides. It also drains and undrains for the restart, so that a command line that is killed leaves nothing
 * drained.
 */
import { askLeader } from "@coterie/election"
import { onAnyLeader } from "@coterie/election/internal/preferWorkers"
import { monotonicMillis, PeerCall, PeerCalls } from "@coterie/membership"
import type { Overrides } from "@coterie/rebalancer"
import { Effect, Latch, Option, Result, Schedule, Schema, Semaphore } from "effect"

import { leaderUnavailable, LeaderUnavailable, MutationRefused } from "../../api/problems.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { type Intents, openIntents, storeFailure } from "../drain/intents/Intents.ts"
import { commandOf, isUnderWay } from "../drain/intents/Operation.ts"
import { ownDrains, type Turn } from "../drain/intents/Turn.ts"
import { RestartRefused } from "./api.ts"
import { drainsOf, progressFor } from "./core/progress.ts"
import { Claim, Renewal, Unfinished } from "./responses.ts"

const TurnRequest = Schema.TaggedUnion({
  show: {},
  claim: { ...Claim.fields, by: Schema.String },
  renew: Renewal.fields,
  cancel: {}
})
/** A request to the agent that leads. Each may be repeated. */
export type TurnRequest = typeof TurnRequest.Type

const TurnRefusal = Schema.Union([LeaderUnavailable, MutationRefused, RestartRefused])
type Answer = Effect.Effect<Unfinished | null, typeof TurnRefusal.Type>

const turnCall = PeerCall.make({
  name: "restart.turn",
  request: TurnRequest,
  reply: Schema.NullOr(Unfinished),
  error: TurnRefusal,
  // Up to three writes to the voters' disks.
  timeout: "5 seconds"
})

/** A runner that does not renew for this long loses its turn. It renews every 5 s. */
const turnMillis = 20_000

/** Answers whenever this agent leads, until the scope closes. Returns how to ask the agent that leads. */
export const openTurns = Effect.gen(function* () {
  const opened = yield* Effect.result(openIntents)
  if (Result.isFailure(opened)) return (): Answer => Effect.fail(new MutationRefused({ detail: opened.failure }))
  const { decisions, election, intents } = opened.success
  const { loop, here } = yield* makeKeeper(makeStore(decisions, intents))
  const calls = yield* PeerCalls
  yield* turnCall.serve(calls, here)
  yield* onAnyLeader((yield* AgentElection).whileLeading(loop))
  const isTransient = Schema.is(LeaderUnavailable)
  const ask = askLeader(turnCall, { election, calls, here, patience: "2 seconds", isTransient })
  return (request: TurnRequest): Answer =>
    Effect.catchTag(ask(request), "NoLeader", (error) => Effect.fail(leaderUnavailable(error)))
})

const makeStore = (decisions: Overrides["Service"], intents: Intents) => ({
  operations: Effect.map(intents.operations.read, (all) => all ?? []),
  read: intents.restart.read,
  /** A drain is recorded before it begins and until it has ended, so a crash in between leaves none behind. */
  write: Effect.fnUntraced(function* (before: Turn | null, turn: Turn | null) {
    const wanted = turn?.isRunning === true ? drainsOf(turn.progress) : []
    const own = ownDrains(before)
    const asked = { by: (turn ?? before)?.by ?? "", reason: "coterie restart" }
    const decide = (_tag: "drain" | "undrain", node: string) =>
      Effect.mapError(decisions.decide({ _tag, node, ...asked }), storeFailure)
    for (const node of own) if (!wanted.includes(node)) yield* decide("undrain", node)
    // An operator's own drain must outlast the restart.
    const earlier = wanted.every((node) => own.includes(node))
      ? []
      : (yield* Effect.mapError(decisions.read, storeFailure)).drained
    const drains = wanted.filter((node) => own.includes(node) || !earlier.includes(node))
    const drained = drains[0]
    const alsoDrained = drains.length > 1 ? drains.slice(1) : undefined
    yield* intents.restart.change(() => turn && { ...turn, drained, alsoDrained })
    for (const node of drains) yield* decide("drain", node)
  })
})

type Store = ReturnType<typeof makeStore>

/** `here` answers a request at the leader; `loop` ends the turn of a runner that has stopped renewing. */
const makeKeeper = Effect.fnUntraced(function* (store: Store) {
  const lock = yield* Semaphore.make(1)
  const heard = Latch.makeUnsafe()
  let heardAtMillis = 0
  const hear = Effect.flatMap(monotonicMillis, (now) => ((heardAtMillis = now), heard.open))
  const sinceRenewalMillis = Effect.map(monotonicMillis, (now) => now - heardAtMillis)

  const here = Effect.fnUntraced(function* (request: TurnRequest) {
    const before = yield* store.read
    const turn = yield* turnAfter(request, before, store)
    if (request._tag === "claim" || request._tag === "renew") yield* hear
    if (turn !== before) yield* store.write(before, turn)
    const silentMs = turn?.isRunning === true ? yield* sinceRenewalMillis : undefined
    return turn && { ...turn.progress, by: turn.by, silentMs }
  }, lock.withPermits(1))

  const expire = Effect.gen(function* () {
    const turn = yield* store.read
    if (turn?.isRunning === true && (yield* sinceRenewalMillis) >= turnMillis)
      yield* store.write(turn, { ...turn, isRunning: false })
  }).pipe(lock.withPermits(1), Effect.retry(Schedule.spaced("1 second")), Effect.ignore)
  const isHeardInTime = heard.close.pipe(
    Effect.andThen(Effect.timeoutOption(heard.await, turnMillis + 100)),
    Effect.map(Option.isSome)
  )
  const untilOverdue = Effect.repeat(isHeardInTime, { while: (isHeard) => isHeard })
  // A new leader gives the runner its full time again. Without a restart, the loop sleeps.
  const loop = Effect.andThen(hear, Effect.forever(Effect.all([heard.await, untilOverdue, expire])))
  return { here, loop }
})

const refuse = (detail: string) => new RestartRefused({ detail })

const underWay = ({ by, progress: { done, left } }: Turn) =>
  refuse(`${by} is restarting nodes (${done.length} of ${done.length + left.length} are done); wait for that`)

/** What is to be stored after the request; the same value if nothing changes. */
const turnAfter = Effect.fnUntraced(function* (request: TurnRequest, turn: Turn | null, store: Store) {
  if (request._tag === "show") return turn
  if (request._tag === "cancel") return turn?.isRunning === true ? yield* underWay(turn) : null
  const startsNode = request._tag === "claim" || request.progress?.started !== undefined
  const operation = startsNode ? (yield* store.operations).find(isUnderWay) : undefined
  if (operation !== undefined) return yield* refuse(`${commandOf(operation)} is under way; wait for that`)
  if (request._tag === "renew") return yield* renewed(turn, request)
  const { by, nodes, runner } = request
  if (turn?.isRunning === true && turn.runner !== runner) return yield* underWay(turn)
  const progress = progressFor(nodes, turn?.progress)
  return "refusal" in progress ? yield* refuse(progress.refusal) : { progress, by, runner, isRunning: true }
})

const renewed = (
  turn: Turn | null,
  { progress, runner, stops = false }: Renewal
): Effect.Effect<Turn | null, RestartRefused> => {
  const isOver = stops || progress?.left.length === 0
  if (turn?.runner !== runner)
    return isOver
      ? Effect.succeed(turn)
      : Effect.fail(refuse("this command was out of contact for too long, and another has taken over or cancelled it"))
  const next = progress ?? turn.progress
  const isEmpty = next.left.length === 0 || (stops && next.done.length === 0 && next.started === undefined)
  return Effect.succeed(
    isEmpty ? null : { ...turn, progress: next, runner: stops ? undefined : runner, isRunning: !stops }
  )
}
