/** Distinguishes new echo requests from replayed ones, even when the sender's clock differs from ours. */
import { type EchoPacket, isRecent } from "./echoPacket.ts"

/**
 * The last request of each sender: its time, and how far that was ahead of our clock, in ms. The sender that asked
 * longest ago comes first.
 */
export type SenderClocks = Map<string, { readonly atMillis: number; readonly aheadMillis: number }>

const sendersMax = 1024

/**
 * Whether a request is new; notes it in place. A sender whose clock is off is answered from its second request on: its
 * time must have advanced as much as ours.
 */
export const isFresh = (senders: SenderClocks, sender: string, request: EchoPacket, nowMillis: number): boolean => {
  const { atMillis } = request
  const last = senders.get(sender)
  senders.delete(sender)
  senders.set(sender, { atMillis, aheadMillis: atMillis - nowMillis })
  const [oldest] = senders.keys()
  if (senders.size > sendersMax && oldest !== undefined) senders.delete(oldest)
  return (
    isRecent(request, nowMillis) ||
    (last !== undefined && atMillis > last.atMillis && isRecent(request, nowMillis + last.aheadMillis))
  )
}
