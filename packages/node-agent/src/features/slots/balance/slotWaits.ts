/** What primaries wait for before they get slots. The elected agent keeps looking, and the others ask it for their `status`. */
import { PeerCall } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/steadyCache"
import type { SlotMover, ValkeyCluster } from "@coterie/rebalancer/engine/valkey"
import { Effect, Schedule, Schema } from "effect"

import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { drainingShards } from "../core/shardDrains.ts"
import { noWaits, waitSentences } from "../core/waitSentences.ts"
import type { BalanceSurroundings } from "../SlotBalance.ts"
import { askOtherLeader, watchInterval } from "./slotProblems.ts"

const Sentences = Schema.Array(Schema.String)
const waitsCall = PeerCall.make({
  name: "slots.waits",
  reply: Schema.Struct({ problems: Sentences, notes: Sentences })
})

/** Answers the other agents until the scope closes. */
export const makeSlotWaits = Effect.fnUntraced(function* (
  { readiness }: SlotMover["Service"],
  cluster: ValkeyCluster["Service"],
  surroundings: BalanceSurroundings
) {
  const { calls, membership, overrides } = surroundings
  const waits = Effect.gen(function* () {
    if (readiness === undefined) return noWaits
    const topology = { shards: yield* cluster.shards, members: yield* membership.members }
    return waitSentences(yield* readiness, drainingShards(topology, yield* overrides.current))
  }).pipe(Effect.orElseSucceed(() => noWaits))

  let latest = noWaits
  const keepLooking = Effect.map(waits, (now) => void (latest = now)).pipe(
    Effect.repeat(Schedule.spaced(watchInterval)),
    Effect.asVoid,
    Effect.ensuring(Effect.sync(() => void (latest = noWaits)))
  )
  yield* (yield* AgentElection).whileLeading(keepLooking)
  yield* waitsCall.serve(calls, () => Effect.succeed(latest))
  // The status asks every second, and each call to a slow leader counts against its circuit breaker.
  const askLeader = Effect.suspend(() => askOtherLeader(surroundings, waitsCall, latest))
  return { waits, recentWaits: (yield* makeSteadyCache(askLeader, watchInterval)).get }
})
