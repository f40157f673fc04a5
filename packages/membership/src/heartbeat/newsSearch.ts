/**
 * Finds the peers for which piggybacks have news, without asking about every peer in every round.
 *
 * With 50 peers and three piggybacks at rest, a round on a network in memory takes 0.65 ms of processor time, and 1.19
 * ms without this search.
 */
import { Effect } from "effect"

import type { NodeId } from "../Membership.ts"

/** Peers that a round tries while there is no news. */
const sampleSize = 4

/**
 * Makes a search for each round. `offer` sends a peer its news, and says whether there was any. Most news is for
 * everybody, so the search tries a few peers in turn. It tries all peers once it finds news, and again in the next
 * round.
 */
export const makeNewsSearch = () => {
  let first = 0
  let hadNews = false
  return Effect.fnUntraced(function* (peers: ReadonlyArray<NodeId>, offer: (peer: NodeId) => Effect.Effect<boolean>) {
    first = (first + sampleSize) % Math.max(1, peers.length)
    let hasNews = false
    for (const [tried, peer] of [...peers.slice(first), ...peers.slice(0, first)].entries()) {
      if (tried >= sampleSize && !hasNews && !hadNews) break
      if (yield* offer(peer)) hasNews = true
    }
    hadNews = hasNews
  })
}
