/** The calls of one SWIM node, both ways. */
import { Effect } from "effect"

import { makeCallAnswers } from "../../calls/callAnswers.ts"
import { PeerCalls } from "../../calls/PeerCalls.ts"
import { wireLimits } from "../core/wire/limits.ts"
import type { PacketSeal } from "../seal/packetSeal.ts"
import type { CallInlet, StreamNet } from "../streamNet.ts"
import type { SwimMetrics } from "../swimMetrics.ts"
import { makeCallPost } from "./callPost.ts"
import { makeInboundCalls } from "./inboundCalls.ts"
import { makeOutboundCalls } from "./outboundCalls.ts"

export interface SwimCalls extends CallInlet {
  readonly peerCalls: PeerCalls["Service"]
}

/** Room for what a message has besides its payload. */
const headBytesMax = 512

export const makeSwimCalls = (
  net: StreamNet,
  packets: PacketSeal,
  metrics: SwimMetrics,
  random: () => number
): SwimCalls => {
  const { alarm, run, state } = net
  const answers = makeCallAnswers()
  const post = makeCallPost(net, packets)
  const outbound = makeOutboundCalls({ state, random, post, alarm, countFailed: metrics.callFailed })
  const answer = makeInboundCalls({
    state,
    answers,
    post,
    run,
    alarm,
    countRefused: (reason, detail) => {
      metrics.callRefused(reason)
      run(Effect.logDebug("call refused", { reason, detail }))
    }
  })
  return {
    peerCalls: PeerCalls.of({
      addressOf: outbound.addressOf,
      call: outbound.call,
      answer: answers.answer,
      answerByDefault: answers.answerByDefault
    }),
    hear: ({ address, from }, message) => {
      if (message._tag === "Call") return answer({ from, address, call: message })
      if (!outbound.hear(from.id, message)) metrics.strayReply()
    },
    bytesMax: (from) => headBytesMax + Math.max(wireLimits.callBytesMax, outbound.expectedBytes(from))
  }
}
