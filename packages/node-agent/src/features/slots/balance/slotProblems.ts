/**
 * What keeps slots from moving. The agents' leader knows, and the others ask it, so `status` is the same at every
 * agent.
 */
import { PeerCall } from "@coterie/membership"
import type { ClusterSnapshot, Plan } from "@coterie/rebalancer"
import { Effect, PubSub, Schedule, Schema, Stream, SubscriptionRef } from "effect"

import { howToMakeRoom, type MoveProblem, type SlotMover } from "../../../engines/valkey/driver/valkey.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { shareFromLeader } from "../../../runtime/election/shareFromLeader.ts"
import { Overrides } from "../../drain/Overrides.ts"
import type { SlotsConfig } from "../config.ts"
import { findUnmetOrder, type UnmetOrder } from "../core/unmetOrders.ts"

export type SlotProblems = Effect.Success<ReturnType<typeof makeSlotProblems>>

const problemCall = PeerCall.make({
  name: "slots.problem",
  reply: Schema.NullOr(Schema.Struct({ sentence: Schema.String, isStuck: Schema.Boolean }))
})
const modeCall = PeerCall.make({ name: "slots.mode", reply: Schema.Literals(["advise", "act"]) })
const SlotRanges = Schema.Array(Schema.Struct({ first: Schema.Natural, last: Schema.Natural }))
const largeKeysCall = PeerCall.make({ name: "slots.large-keys", reply: SlotRanges })
const retryCall = PeerCall.make({ name: "slots.retry" })

/** Time between two checks of the leader. */
export const watchInterval = "4 seconds"

/** Answers the other agents until the scope closes. */
export const makeSlotProblems = Effect.fnUntraced(function* (
  mover: SlotMover["Service"],
  settings: SubscriptionRef.SubscriptionRef<SlotsConfig["rebalancer"]>
) {
  const { election } = yield* AgentElection
  const overrides = yield* Overrides
  const mode = Effect.map(SubscriptionRef.get(settings), (now) => now.mode)
  const retried = yield* PubSub.sliding<void>(1)
  const found: Partial<Record<"planning" | "openSlots" | "unmetOrder", string | undefined>> = {}
  const own = Effect.map(mover.problem, (moving): MoveProblem | undefined => {
    const stuck = found.openSlots ?? found.unmetOrder
    if (stuck !== undefined) return { sentence: stuck, isStuck: true }
    return moving ?? (found.planning === undefined ? undefined : { sentence: found.planning, isStuck: false })
  })
  const forget = Effect.suspend(() => {
    found.unmetOrder = undefined
    return mover.forgetFailures
  })
  const retryHere = Effect.asVoid(Effect.andThen(forget, PubSub.publish(retried, undefined)))
  const ownLargeKeys = mover.largeKeySlots
  const leadersMode = yield* shareFromLeader(modeCall, () => mode)
  const leadersLargeKeys = yield* shareFromLeader(largeKeysCall, () => ownLargeKeys)
  const leadersProblem = yield* shareFromLeader(problemCall, () => Effect.map(own, (one) => one ?? null))
  const retryAtLeader = yield* shareFromLeader(retryCall, () => retryHere)
  yield* overrides.changes.pipe(
    Stream.changesWith((one, other) => one.version === other.version),
    Stream.runForEach(() => forget),
    Effect.forkScoped
  )
  // The operator may have raised the limit at which moves failed.
  yield* Effect.forkScoped(Stream.runForEach(Stream.drop(SubscriptionRef.changes(settings), 1), () => retryHere))
  return {
    /** The problem of this agent's own moves, or else the leader's; undefined when there is none. */
    current: Effect.gen(function* () {
      return (yield* own) ?? (yield* leadersProblem()) ?? undefined
    }),
    /** The agents' leader's `rebalancer.mode`; this agent's own if no leader says it. */
    leaderMode: Effect.zipWith(Effect.suspend(leadersMode), mode, (leaders, ours) => leaders ?? ours),
    /** Slots among which this agent's moves or else the leader's have found a very large key. */
    largeKeySlots: Effect.flatMap(ownLargeKeys, (ours) =>
      ours.length > 0 ? Effect.succeed(ours) : Effect.map(leadersLargeKeys(), (leaders) => leaders ?? [])
    ),
    /** Makes this agent and the leader forget what failed, and try again at once. */
    retry: Effect.gen(function* () {
      yield* retryHere
      if (election !== undefined && !(yield* election.isLeader)) yield* retryAtLeader()
    }),
    /** One element for each `retry`. */
    retries: Stream.fromPubSub(retried),
    /** Records what keeps the leader from planning; undefined when nothing does. */
    notePlanning: (problem: string | undefined): void => void (found.planning = problem),
    /** Records a plan that the leader carries out. */
    notePlan: Effect.fnUntraced(function* (snapshot: ClusterSnapshot, plan: Plan) {
      const unmet = findUnmetOrder(snapshot, plan)
      // The first sentence stays, because its figures would differ each time.
      found.unmetOrder = unmet && (found.unmetOrder ?? (yield* explainUnmet(mover, unmet)))
      if (plan.moves.length === 0 && (snapshot.pending ?? []).length === 0) yield* mover.forgetFailures
    }),
    /** Looks for open slots until it is interrupted; for the leader. */
    watch: mover.openSlots.pipe(
      Effect.orElseSucceed(() => undefined),
      Effect.map((problem) => void (found.openSlots = problem)),
      Effect.repeat(Schedule.spaced(watchInterval)),
      Effect.andThen(Effect.never),
      Effect.ensuring(Effect.sync(() => void (found.openSlots = found.unmetOrder = undefined)))
    )
  }
})

const explainUnmet = (mover: SlotMover["Service"], unmet: UnmetOrder): Effect.Effect<string> =>
  unmet._tag === "pin"
    ? explainPin(mover, unmet)
    : mover.drainRefusal(unmet.shards).pipe(
        Effect.orElseSucceed(() => undefined),
        Effect.map(
          (refusal) =>
            refusal ??
            `no primary has room for the slots that are left on a drained node: ${howToMakeRoom({ evicts: false })}`
        )
      )

const explainPin = Effect.fnUntraced(function* (
  { readiness }: SlotMover["Service"],
  { from, slot, to }: Extract<UnmetOrder, { _tag: "pin" }>
) {
  const found = yield* Effect.orElseSucceed(readiness, () => undefined)
  const wait = found?.waits.find(({ shard, sources }) => shard === to && sources.includes(from))
  return wait === undefined
    ? `slot ${slot} is pinned to a primary that has no room for it: raise maxmemory there, or unpin the slot`
    : `slot ${slot} cannot follow its pin: ${wait.sentence}`
})
