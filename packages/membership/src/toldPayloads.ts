/** The payloads that each peer has answered last, so that beats over SWIM can leave out repeats. */
import type { Payloads, Riders } from "./heartbeatRiders.ts"
import type { NodeId } from "./Membership.ts"

/** What peers were told by riders that allow skipping. */
export interface ToldPayloads {
  readonly withoutRepeats: (peer: NodeId, payloads: Payloads) => Payloads
  /** The peer has answered a beat with these payloads. */
  readonly note: (peer: NodeId, payloads: Payloads) => void
  readonly forget: (peer: NodeId) => void
}

/** Nobody was told anything yet. */
export const makeToldPayloads = ({ maySkipRepeats }: Riders): ToldPayloads => {
  /** JSON by peer and rider. */
  const told = new Map<NodeId, Map<string, string>>()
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
    },
    forget: (peer) => void told.delete(peer)
  }
}
