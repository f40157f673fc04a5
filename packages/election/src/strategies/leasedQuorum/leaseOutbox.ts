/** Lease messages that wait for the next chance to be sent, per peer. */
import type { NodeId } from "@coterie/membership"

import type { LeaseMessage } from "./core/leaseMessages.ts"

/** Maximum number of messages that wait for one peer. Beyond it, the oldest is dropped. */
const waitingMax = 8

export const makeLeaseOutbox = () => {
  const waiting = new Map<NodeId, ReadonlyArray<LeaseMessage>>()
  return {
    /** Adds a message. Returns false when the oldest was dropped to make room. */
    put: (to: NodeId, message: LeaseMessage): boolean => {
      const before = waiting.get(to) ?? []
      waiting.set(to, [...before.slice(-(waitingMax - 1)), message])
      return before.length < waitingMax
    },
    /** Takes everything that waits for a peer. */
    take: (peer: NodeId): ReadonlyArray<LeaseMessage> => {
      const messages = waiting.get(peer) ?? []
      waiting.delete(peer)
      return messages
    },
    /** Peers for whom something waits. */
    peers: (): ReadonlyArray<NodeId> => [...waiting.keys()]
  }
}
