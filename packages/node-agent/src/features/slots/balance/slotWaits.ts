/**
 * What primaries are waiting for before they get slots. The agents' leader polls, and the others ask it for their
 * `status`.
 */
import { onAnyLeader } from "@coterie/election/internal/preferWorkers"
import { Membership, PeerCall } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Effect, Schedule, Schema } from "effect"

import type { SlotMover, ValkeyCluster } from "../../../engines/valkey/driver/valkey.ts"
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

export interface SlotWaits {
  readonly fresh: Effect.Effect<ReadonlyArray<Wait>>
  /** As the agents' leader saw them a few seconds ago. */
  readonly recent: Effect.Effect<ReadonlyArray<Wait>>
}

/** Answers the other agents until the scope closes. */
export const makeSlotWaits = Effect.fnUntraced(function* (
  { readiness }: SlotMover["Service"],
  cluster: ValkeyCluster["Service"]
) {
  const membership = yield* Membership
  const overrides = yield* Overrides
  const fresh = Effect.gen(function* () {
    const topology = { shards: yield* cluster.shards, members: yield* membership.members }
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
  return { fresh, recent: (yield* makeSteadyCache(asked, watchInterval)).get } satisfies SlotWaits
})
