/**
 * On a platform, only the agents beside a group watch it all the time. They tell the others how long its findings have
 * lasted.
 */
import { Membership, PeerCall } from "@coterie/membership"
import { Effect, Schema } from "effect"

import { gather, livingAgents } from "../../peers/gather.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"

/** In ms, by the key of each finding. A key may occur more than once. */
const Ages = Schema.Array(Schema.Tuple([Schema.String, Schema.Finite]))
export type Ages = typeof Ages.Type

const agesCall = PeerCall.make({
  name: "engine.ages",
  reply: Ages,
  timeout: "1 second",
  replyBytesMax: 4_194_304
})

/** Serves this agent's ages until the scope closes. Returns how to get those of all agents that respond. */
export const shareAges = Effect.fnUntraced(function* (own: Effect.Effect<Ages>) {
  const { members, self } = yield* Membership
  const { calls } = yield* PeerNetwork
  yield* agesCall.serve(calls, () => own)
  return Effect.gen(function* () {
    const { answers } = yield* gather(livingAgents(yield* members), (agent) =>
      agent === self ? own : agesCall.call(calls, agent)
    )
    return answers.flatMap(({ value }) => value)
  })
})
