/**
 * Counts beats without a usable answer. The first failure of each kind is logged as a warning, since it may need an
 * operator.
 */
import { Effect } from "effect"

import type { NodeId } from "../Membership.ts"
import type { ExchangeFailure } from "./heartbeatExchange.ts"
import { heartbeatLoop } from "./heartbeatMetrics.ts"

/** The failures of one node's beats, by the peers that it watches. */
export interface BeatFailures {
  readonly failed: (peer: NodeId, failure: ExchangeFailure) => Effect.Effect<void>
  readonly answered: (peer: NodeId) => Effect.Effect<void>
}

/** Starts without failures. Failures of peers that are not watched are only counted. */
export const makeBeatFailures = (watched: () => ReadonlyArray<NodeId>): BeatFailures => {
  const kinds = new Map<NodeId, string>()
  return {
    failed: (peer, { detail, kind }) =>
      Effect.suspend(() => {
        const isNews = watched().includes(peer) && kinds.get(peer) !== kind
        if (isNews) kinds.set(peer, kind)
        return Effect.andThen(
          heartbeatLoop.failed(kind),
          (isNews ? Effect.logWarning : Effect.logDebug)("heartbeat without a usable response", {
            peer,
            kind,
            detail
          })
        )
      }),
    answered: (peer) => Effect.sync(() => void kinds.delete(peer))
  }
}
