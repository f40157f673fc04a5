/** The payloads that each peer last acknowledged, so that beats can leave out repeats. */
import { Effect, Stream } from "effect"

import type { MembershipChange, NodeId } from "../Membership.ts"
import type { Payloads, Piggybacks } from "./piggybacks.ts"

/** The payloads that peers have received from piggybacks with `maySkipRepeats`. */
export interface SentPayloads {
  readonly withoutRepeats: (peer: NodeId, payloads: Payloads) => Payloads
  /** The peer has answered a beat with these payloads. */
  readonly note: (peer: NodeId, payloads: Payloads) => void
}

/** Starts empty. Follows the changes of members until the scope closes. */
export const makeSentPayloads = Effect.fnUntraced(function* (
  { maySkipRepeats }: Piggybacks,
  changes: Stream.Stream<MembershipChange>
) {
  /** JSON by peer and piggyback. */
  const sent = new Map<NodeId, Map<string, string>>()
  // A member that has restarted has lost what it received.
  yield* Effect.forkScoped(
    Stream.runForEach(changes, ({ member }) => Effect.sync(() => sent.delete(member.id)))
  )
  return {
    withoutRepeats: (peer, payloads) =>
      Object.fromEntries(
        Object.entries(payloads).filter(
          ([rider, payload]) =>
            !maySkipRepeats(rider) || sent.get(peer)?.get(rider) !== JSON.stringify(payload)
        )
      ),
    note: (peer, payloads) => {
      const known = sent.get(peer) ?? new Map<string, string>()
      for (const [rider, payload] of Object.entries(payloads))
        if (maySkipRepeats(rider)) known.set(rider, JSON.stringify(payload))
      sent.set(peer, known)
    }
  } satisfies SentPayloads
})
