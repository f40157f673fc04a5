/** The ages of all replicas, for `coterie engine`. Ages travel between agents; times do not. */
import { Membership, monotonicMillis, PeerCall } from "@coterie/membership"
import { Duration, Effect, Schema } from "effect"

import { gather } from "../../peers/gather.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import type { ReadReplicaAges } from "../groups/Groups.ts"
import type { TrackedGroups } from "./trackGroups.ts"

/** Asks an agent for the ages of its replicas. Replicas of unknown age are left out. */
const agesCall = PeerCall.make({
  name: "reads.ages",
  reply: Schema.Array(Schema.Struct({ group: Schema.String, ageMs: Schema.Finite })),
  timeout: Duration.seconds(1)
})

/**
 * Answers the other agents until the scope closes, and returns the function that asks them. An agent that does not
 * answer has no ages.
 */
export const shareAges = Effect.fnUntraced(function* ({ groups }: TrackedGroups) {
  const { calls } = yield* PeerNetwork
  const { self } = yield* Membership
  const own = Effect.sync(() =>
    [...groups.values()]
      .map(({ group, replica }) => ({ group, ageMs: replica.ageMillis() }))
      .filter(({ ageMs }) => Number.isFinite(ageMs))
  )
  yield* agesCall.serve(calls, () => own)

  const read: ReadReplicaAges = Effect.fnUntraced(function* (agents) {
    const { answers } = yield* gather(agents, (agent) => (agent === self ? own : agesCall.call(calls, agent)))
    const nowMillis = yield* monotonicMillis
    return new Map(
      answers.map(({ agent, askedAtMillis, value }) => [
        agent,
        new Map(value.map(({ ageMs, group }) => [group, ageMs + nowMillis - askedAtMillis]))
      ])
    )
  })
  return read
})
