/** One request and its reply: applies the deadline, and checks that the reply comes from the expected member. */
import { Duration, Effect } from "effect"

import type { NodeId } from "../Membership.ts"
import { type HeartbeatReply, type HeartbeatRequest, protocolVersion } from "./HeartbeatMessage.ts"
import type { HeartbeatNode } from "./heartbeatNode.ts"
import { type HeartbeatTransport, type SendOptions, TransportError } from "./HeartbeatTransport.ts"
import type { Payloads, Piggybacks } from "./piggybacks.ts"

type BeatReply = Extract<HeartbeatReply, { _tag: "Beat" }>

/** No reply, or a reply that does not count. `kind` labels the error metric. */
export interface ExchangeFailure {
  readonly kind: string
  readonly detail: string
}

/** How one node talks to others. */
export interface Exchange {
  /** Sends a request and waits for any reply until the deadline. */
  readonly send: (
    address: string,
    request: HeartbeatRequest,
    options: SendOptions & { readonly timeout: Duration.Input }
  ) => Effect.Effect<HeartbeatReply, ExchangeFailure>
  /** Sends a beat and waits one interval for the beat of `expected`, or of any member when undefined. */
  readonly beat: (
    address: string,
    payloads: Payloads,
    expected: NodeId | undefined
  ) => Effect.Effect<BeatReply, ExchangeFailure>
  /** Takes a beat's answer as proof of life of its sender and hands it to the piggybacks. */
  readonly accept: (reply: BeatReply) => Effect.Effect<void, ExchangeFailure>
}

export const makeExchange = (
  node: HeartbeatNode,
  piggybacks: Piggybacks,
  transport: HeartbeatTransport["Service"]
): Exchange => {
  const send: Exchange["send"] = (address, request, { timeout, ...limits }) =>
    transport.send(address, request, limits).pipe(
      Effect.timeoutOrElse({ duration: timeout, orElse: () => Effect.fail(timedOut(address, timeout)) }),
      Effect.mapError(({ kind, message }) => ({ kind, detail: message }))
    )

  return {
    send,
    beat: (address, payloads, expected) => {
      const beat = node.beatWith(payloads)
      return Effect.flatMap(send(address, beat, { timeout: node.options.interval }), (reply) =>
        proofOfLife(node, reply, expected)
      )
    },
    accept: Effect.fnUntraced(function* (reply) {
      const { from, instance, advertise, metadata, ring } = reply
      const effects = yield* node.apply({
        _tag: "Heard",
        from,
        instance,
        advertise,
        metadata,
        ring,
        isReply: true
      })
      const ignored = effects.find((effect) => effect._tag === "Ignored")
      if (ignored !== undefined) {
        return yield* Effect.fail({ kind: ignored.reason, detail: `the reply of ${from} proves nothing` })
      }
      yield* piggybacks.onReply(from, reply.riders)
    })
  }
}

/** Why the sender of a reply is not the member that was asked, if so. */
export const wrongSender = (
  node: HeartbeatNode,
  reply: Exclude<HeartbeatReply, { _tag: "Refusal" }>,
  expected: NodeId | undefined
): ExchangeFailure | undefined => {
  const { cluster, self } = node.options
  if (reply.protocol !== protocolVersion) {
    return {
      kind: "protocol",
      detail: `it speaks heartbeat protocol ${reply.protocol}, this node ${protocolVersion}`
    }
  }
  if (reply.cluster !== cluster) {
    return {
      kind: "wrong_cluster",
      detail: `it belongs to cluster ${reply.cluster}, this node to ${cluster}`
    }
  }
  if (reply.from === self) return { kind: "own_id", detail: "the address is this node's own" }
  if (expected !== undefined && reply.from !== expected) {
    return { kind: "wrong_peer", detail: `${reply.from} lives there, not ${expected}` }
  }
  return undefined
}

const proofOfLife = (
  node: HeartbeatNode,
  reply: HeartbeatReply,
  expected: NodeId | undefined
): Effect.Effect<BeatReply, ExchangeFailure> => {
  if (reply._tag === "Refusal") return Effect.fail({ kind: `refused_${reply.reason}`, detail: reply.detail })
  const wrong = wrongSender(node, reply, expected)
  if (wrong !== undefined) return Effect.fail(wrong)
  return reply._tag === "Beat"
    ? Effect.succeed(reply)
    : Effect.fail({ kind: "unexpected_reply", detail: `a heartbeat was answered by a ${reply._tag}` })
}

const timedOut = (address: string, timeout: Duration.Input) =>
  new TransportError({
    address,
    kind: "timeout",
    detail: `no answer within ${Duration.format(Duration.fromInputUnsafe(timeout))}`
  })
