/** Reads the certificates of the members' peer ports. */
import { monotonicMillis } from "@coterie/membership"
import { Clock, Duration, Effect } from "effect"

import type { EngineTls } from "../optionFields.ts"
import { readPeerChain } from "./certificates.ts"
import { isValidAt } from "./core/expiry.ts"
import { type ClusterView, unwellOf } from "./core/view/ClusterView.ts"
import { securePeerOrigins } from "./core/whomToAsk.ts"
import type { NodeState } from "./RaftSurvey.ts"
import type { Validity } from "./Validity.ts"

/** A firewall may drop what goes to a peer port, and a healthy cluster must not wait long for that. */
const peerTimeoutMax = Duration.millis(700)

/** A member logs each handshake that lacks a peer's certificate, so those of a healthy cluster are rare. */
const peerRestMillis = 3_600_000

/** Reads the chains by origin. While all is well, it keeps them for an hour. */
export const makeReadPeerChains = (tls: EngineTls | undefined) => {
  let kept: { readonly chains: Map<string, ReadonlyArray<Validity>>; readonly untilMillis: number } | undefined
  return Effect.fnUntraced(function* (view: ClusterView<NodeState>, timeout: Duration.Duration, isThorough: boolean) {
    const now = yield* monotonicMillis
    const isWell = unwellOf(view).length === 0
    if (kept !== undefined && now < kept.untilMillis && isWell && !isThorough) return kept.chains
    const wait = isWell ? Duration.min(timeout, peerTimeoutMax) : timeout
    const chains = new Map(
      yield* Effect.forEach(
        securePeerOrigins(view),
        (origin) => Effect.map(readPeerChain(origin, tls, wait), (chain) => [origin, chain] as const),
        { concurrency: "unbounded" }
      )
    )
    const atMillis = yield* Clock.currentTimeMillis
    const isHealthy =
      isWell &&
      [...chains.values()].every((chain) => isValidAt(chain, atMillis + peerRestMillis) && !namesOtherHost(chain))
    kept = isHealthy ? { chains, untilMillis: now + peerRestMillis } : undefined
    return chains
  })
}

const namesOtherHost = ([leaf]: ReadonlyArray<Validity>): boolean =>
  leaf?.isForOtherHost === true && leaf.signer !== undefined
