/** The payloads that each peer has answered last, so that beats can leave out repeats. */
import { Effect, Stream } from "effect"

import type { MembershipChange, NodeId } from "../Membership.ts"
import type { Payloads, Riders } from "./piggybacks.ts"

/** What peers were told by riders that allow skipping. */
export interface ToldPayloads {
  readonly withoutRepeats: (peer: NodeId, payloads: Payloads) => Payloads
  /** The peer has answered a beat with these payloads. */
  readonly note: (peer: NodeId, payloads: Payloads) => void
}

/** Nobody was told anything yet. Follows the changes of members until the scope closes. */
export const makeToldPayloads = Effect.fnUntraced(function* (
  { maySkipRepeats }: Riders,
  changes: Stream.Stream<MembershipChange>
) {
  /** JSON by peer and rider. */
  const told = new Map<NodeId, Map<string, string>>()
  // A member that has restarted has forgotten what it was told.
  yield* Effect.forkScoped(
    Stream.runForEach(changes, ({ member }) => Effect.sync(() => told.delete(member.id)))
  )
  return {
    withoutRepeats: (peer, payloads) =>
      Object.fromEntries(
        Object.entries(payloads).filter(
          ([rider, payload]) =>
            !maySkipRepeats(rider) || told.get(peer)?.get(rider) !== JSON.stringify(payload)
        )
      ),
    note: (peer, payloads) => {
      const known = told.get(peer) ?? new Map<string, string>()
      for (const [rider, payload] of Object.entries(payloads))
        if (maySkipRepeats(rider)) known.set(rider, JSON.stringify(payload))
      told.set(peer, known)
    }
  } satisfies ToldPayloads
})
