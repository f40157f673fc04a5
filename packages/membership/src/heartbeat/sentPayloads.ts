/** The payloads that each peer last acknowledged, so that beats can leave out repeats. */
import { Effect, Stream } from "effect"

import type { MembershipChange, NodeId } from "../Membership.ts"
import { acknowledge, type Acknowledged } from "./core/skippedBeats.ts"
import type { Payloads, Piggybacks } from "./piggybacks.ts"

/** The payloads that peers have received from piggybacks with `maySkipRepeats`. */
export interface SentPayloads {
  readonly to: (peer: NodeId) => Acknowledged | undefined
  /** The peer has answered a beat with these payloads. */
  readonly note: (peer: NodeId, payloads: Payloads) => void
}

/** Starts empty. Follows the changes of members until the scope closes. */
export const makeSentPayloads = Effect.fnUntraced(function* (
  { maySkipRepeats }: Piggybacks,
  changes: Stream.Stream<MembershipChange>
) {
  const sent = new Map<NodeId, Acknowledged>()
  // A member that has restarted has lost what it received.
  yield* Effect.forkScoped(Stream.runForEach(changes, ({ member }) => Effect.sync(() => sent.delete(member.id))))
  return {
    to: (peer) => sent.get(peer),
    note: (peer, payloads) => void sent.set(peer, acknowledge(sent.get(peer), payloads, maySkipRepeats))
  } satisfies SentPayloads
})
