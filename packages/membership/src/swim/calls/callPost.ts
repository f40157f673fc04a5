/** How a call or its answer goes out: as one packet where it fits, else over a stream of its own. */
import type { SwimState } from "../core/swimState.ts"
import type { MemberFact } from "../core/table/memberRecord.ts"
import { memberView } from "../core/table/view.ts"
import type { CallMessage } from "../core/wire/callCodec.ts"
import { packetSizes } from "../core/wire/packetCodec.ts"
import { callParts } from "../core/wire/streamCodec.ts"
import { ask } from "../outboundTalk.ts"
import type { PacketSeal } from "../seal/packetSeal.ts"
import type { StreamNet } from "../streamNet.ts"

/** Where a message goes. */
export interface CallReceiver {
  readonly id: string
  readonly address: string
}

/** Sends a message, which may be lost. The receiver stops waiting for it after `budgetMillis`. */
export type CallPost = (to: CallReceiver, message: CallMessage, budgetMillis: number) => void

/** The sender of one node's calls and answers. */
export const makeCallPost = (net: StreamNet, packets: PacketSeal): CallPost => {
  const { state, transport } = net
  const sizes = packetSizes(packets.overheadBytes(state.self.id))
  const room = state.options.packetBytesMax
  const sendByStream = makeStreams(net)

  return ({ address, id }, message, budgetMillis) => {
    const bytes = sizes.message(message)
    if (bytes > room) return sendByStream(address, message, budgetMillis)
    const suspicion = suspicionOf(state, id)
    const gossip = suspicion !== undefined && bytes + sizes.item(suspicion) <= room ? [suspicion] : []
    const packet = packets.seal(state.self, { message, gossip })
    if (packet !== undefined) transport.send(address, packet)
  }
}

/**
 * Our suspicion of a member, or its supposed death. It is added to any message to that member, which can then refute it
 * at once (the buddy system of Lifeguard).
 */
const suspicionOf = (state: SwimState, id: string): MemberFact | undefined => {
  const view = memberView(state, id)
  return view?.standing === "suspect" || view?.standing === "dead" ? view.fact : undefined
}

/** Maximum number of open streams with calls or answers of this node. Their data may wait in memory for a slow receiver. */
const streamsMax = 64

/** Each message has a stream of its own, over which nothing comes back: the receiver closes it when it has everything. */
const makeStreams = (net: StreamNet) => {
  let open = 0
  const closed = (): void => {
    open -= 1
  }
  return (address: string, message: CallMessage, budgetMillis: number): void => {
    const [first, ...rest] = callParts(message)
    if (first === undefined) return
    if (open >= streamsMax) return net.countFault("too_many")
    open += 1
    const { say } = ask(net, {
      address,
      timeoutMillis: Math.min(budgetMillis, net.state.options.streamTimeoutMillis),
      first,
      hear: (_, _from, talk) => {
        net.countFault("unexpected")
        talk.drop()
        closed()
      },
      fail: closed
    })
    for (const part of rest) say(part)
  }
}
