/**
 * What primaries are waiting for before they get slots. The agents' leader polls, and the others ask it for their
 * `status`.
 */
import { onAnyLeader } from "@coterie/election/internal/preferWorkers"
import { PeerCall } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Effect, Schedule, Schema } from "effect"

import type { ClusterUnreachable, SlotMover } from "../../../engines/valkey/driver/valkey.ts"
import type { Topology } from "../../../engines/valkey/health/core/topology.ts"
import { UnreadList } from "../../../peers/UnreadList.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { shareFromLeader } from "../../../runtime/election/shareFromLeader.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { drainingShards } from "../core/shardDrains.ts"
import { type Wait, waitsIn } from "../core/waits.ts"
import { watchInterval } from "./slotProblems.ts"

const SentWait = Schema.Struct({
  primary: Schema.optional(Schema.String),
  subject: Schema.String,
  isProblem: Schema.Boolean,
  sentence: Schema.String
})
const waitsCall = PeerCall.make({
  name: "slots.waits",
  reply: Schema.Struct({ waits: Schema.Array(SentWait), problems: UnreadList, notes: UnreadList })
})

/** `recent` are the waits as the agents' leader saw them a few seconds ago. */
export type SlotWaits = Effect.Success<ReturnType<typeof makeSlotWaits>>

/** Answers the other agents until the scope closes. */
export const makeSlotWaits = Effect.fnUntraced(function* (
  { readiness }: SlotMover["Service"],
  readTopology: Effect.Effect<Topology, ClusterUnreachable>
) {
  const overrides = yield* Overrides
  const fresh = Effect.gen(function* () {
    const topology = yield* readTopology
    return waitsIn(yield* readiness, topology.shards, drainingShards(topology, yield* overrides.current))
  }).pipe(Effect.orElseSucceed(() => []))

  let latest: ReadonlyArray<Wait> = []
  yield* onAnyLeader(
    (yield* AgentElection).whileLeading(
      Effect.map(fresh, (now) => void (latest = now)).pipe(
        Effect.repeat(Schedule.spaced(watchInterval)),
        Effect.asVoid,
        Effect.ensuring(Effect.sync(() => void (latest = [])))
      )
    )
  )
  const ofLeader = yield* shareFromLeader(waitsCall, () => Effect.succeed({ waits: latest, problems: [], notes: [] }))
  const asked = Effect.map(Effect.suspend(ofLeader), (reply) => reply?.waits ?? latest)
  // The status asks every second, and each call to a slow leader counts against its circuit breaker.
  const { get: recent } = yield* makeSteadyCache(asked, watchInterval)
  return { fresh, recent }
})
