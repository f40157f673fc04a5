/** Whether the agents can have a leader, in line with what this node says of its members. */
import type { Election, Quorum } from "@coterie/election"
import { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { electsByStore, votersOf } from "../../config/voters.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"

/**
 * How many voters of the agents' election are alive, and how many it needs. One that is dead or has left doesn't count,
 * although the election may have heard of it a moment ago.
 */
export const quorumNow = Effect.fnUntraced(function* (election: Election["Service"]) {
  const config = (yield* PeerNetwork).agents.config()
  const { alive, needed, present } = yield* election.quorum
  if (electsByStore(config)) return { alive, needed, present } satisfies Quorum
  const voters = votersOf(config)
  const gone = (yield* (yield* Membership).members).filter(
    ({ id, state }) => voters.includes(id) && (state === "dead" || state === "left")
  )
  const left = Math.min(alive, voters.length - gone.length)
  return { alive: left, needed, present: present && left >= needed } satisfies Quorum
})
