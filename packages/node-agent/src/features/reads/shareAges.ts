/** The ages of all replicas, for `coterie store`. Ages travel between agents; times do not. */
import { Membership, monotonicMillis, PeerCall } from "@coterie/membership"
import { Duration, Effect, Schema } from "effect"

import { PeerNetwork } from "../../runtime/cluster/PeerNetwork.ts"
import type { ReadReplicaAges } from "../groups/Groups.ts"
import type { TrackedGroups } from "./trackGroups.ts"

/** Asks an agent for the ages of its replicas. Replicas of unknown age are left out. */
const agesCall = PeerCall.make({
  name: "reads.ages",
  reply: Schema.Array(Schema.Struct({ group: Schema.String, ageMs: Schema.Finite })),
  timeout: Duration.seconds(1)
})

const askedAtOnce = 16

/** Answers the other agents until the scope closes, and returns the function that asks them. An agent that does not answer has no ages. */
export const shareAges = Effect.fnUntraced(function* ({ groups }: TrackedGroups) {
  const { calls } = yield* PeerNetwork
  const { self } = yield* Membership
  const own = Effect.sync(() =>
    [...groups.values()]
      .map(({ group, replica }) => ({ group, ageMs: replica.ageMillis() }))
      .filter(({ ageMs }) => Number.isFinite(ageMs))
  )
  yield* agesCall.serve(calls, () => own)

  // An age counts from the moment at which the question was sent, so it is never too small.
  const ask = Effect.fnUntraced(function* (agent: string) {
    const sentMillis = yield* monotonicMillis
    const ages = yield* agent === self
      ? own
      : Effect.orElseSucceed(agesCall.call(calls, agent, undefined), () => [])
    const tookMillis = (yield* monotonicMillis) - sentMillis
    return [agent, new Map(ages.map(({ ageMs, group }) => [group, ageMs + tookMillis]))] as const
  })
  const read: ReadReplicaAges = (agents) =>
    Effect.map(Effect.forEach(agents, ask, { concurrency: askedAtOnce }), (answers) => new Map(answers))
  return read
})
