/** Streams that this node opens: push/pulls, and pings beside the helpers. */
import { Effect, Result } from "effect"

import { decisiveFailure, type SeedFailure, seedFailure } from "./core/joining/seedFailure.ts"
import { instanceHash } from "./core/messages.ts"
import type { SwimEffect } from "./core/swimState.ts"
import { memberViews } from "./core/table/view.ts"
import type { StreamMessage } from "./core/wire/streamCodec.ts"
import { ask, type Talk } from "./outboundTalk.ts"
import { lingerMillis, type StreamNet } from "./streamNet.ts"

type OpenSync = Extract<SwimEffect, { _tag: "OpenSync" }>
type PushSync = Extract<SwimEffect, { _tag: "PushSync" }>
type StreamPing = Extract<SwimEffect, { _tag: "StreamPing" }>

/** The streams of one node, by the effects of its core. */
export interface OutboundStreams {
  readonly openSync: (effect: OpenSync) => void
  readonly pushSync: (effect: PushSync) => void
  readonly ping: (effect: StreamPing) => void
}

/** Addresses of one name that are tried. */
const candidatesMax = 4

export const makeOutboundStreams = (net: StreamNet): OutboundStreams => {
  /** Exchanges whose answer is in, until the core closes them. */
  const answered = new Map<number, Talk>()

  /** Tries one address after the other until one answers. `earlier` speaks for those that were tried. */
  const syncWith = (addresses: ReadonlyArray<string>, effect: OpenSync, earlier?: SeedFailure): void => {
    const [address, ...others] = addresses
    const { exchange, request, timeoutMillis } = effect
    if (address === undefined) return failed(net, exchange, isSelf(effect.address))
    let differing: ReadonlyArray<number> | undefined

    const hear = (message: StreamMessage, from: string, talk: Talk): void => {
      if (message._tag === "SyncAnswer") {
        const { entries, last } = message
        differing ??= message.differing
        if (last) {
          answered.set(exchange, talk)
          talk.allow(lingerMillis(net.state))
        }
        return net.dispatch({ _tag: "SyncEntries", exchange, from, entries, differing, last })
      }
      talk.drop()
      if (message._tag === "SyncRefused") return fail(`${address} does no push/pull: ${message.reason}`, message.reason)
      net.countFault("unexpected")
      fail(`${address} answered a push/pull with ${message._tag}`, undefined)
    }
    const fail = (detail: string, refusal: string | undefined): void => {
      if (answered.delete(exchange)) return
      // An address that has begun to answer has accepted this node, whatever the others said.
      if (differing !== undefined) return failed(net, exchange, seedFailure(detail, refusal))
      const failure = decisiveFailure(earlier, seedFailure(detail, refusal))
      if (others.length === 0) return failed(net, exchange, failure)
      // In the scope of the node: one that is being closed opens nothing more.
      net.run(Effect.sync(() => syncWith(others, effect, failure)))
    }
    ask(net, { address, timeoutMillis, first: request, hear, fail })
  }

  const isOther = (address: string): boolean => address !== net.state.self.address

  const syncWithSeed = (effect: OpenSync): void => {
    const { address, exchange, timeoutMillis } = effect
    net.run(
      Effect.map(Effect.result(net.transport.resolve(address)), (resolved) => {
        if (Result.isFailure(resolved)) return failed(net, exchange, seedFailure(resolved.failure.message))
        const candidates = strangersFirst(net, resolved.success.filter(isOther)).slice(0, candidatesMax)
        const eachMillis = timeoutMillis / Math.max(1, candidates.length)
        return syncWith(candidates, { ...effect, timeoutMillis: eachMillis })
      })
    )
  }

  return {
    openSync: (effect) =>
      net.transport.isAddress(effect.address)
        ? syncWith([effect.address].filter(isOther), effect)
        : syncWithSeed(effect),
    pushSync: ({ exchange, push }) => {
      const talk = answered.get(exchange)
      if (talk === undefined) return
      answered.delete(exchange)
      talk.push(push.entries)
    },
    ping: (effect) => ping(net, effect)
  }
}

const failed = (net: StreamNet, exchange: number, { detail, isCurable, refusal }: SeedFailure): void =>
  net.dispatch({ _tag: "SyncFailed", exchange, refused: refusal !== undefined, refusal, isCurable, detail })

const isSelf = (seed: string): SeedFailure => ({
  isRefused: false,
  isCurable: false,
  detail: `${seed} is this node itself`
})

/** Only an address that is not a living member's can lead to another part of the cluster. */
const strangersFirst = (net: StreamNet, addresses: ReadonlyArray<string>): ReadonlyArray<string> => {
  const living = memberViews(net.state).filter(({ standing }) => standing === "alive")
  const known = new Set(living.map(({ record }) => record?.address))
  return addresses.toSorted((one, other) => Number(known.has(one)) - Number(known.has(other)))
}

const ping = (net: StreamNet, { address, seq, target, timeoutMillis }: StreamPing): void => {
  const report = (answer: "ack" | "not_me" | "silence") => net.dispatch({ _tag: "StreamPinged", seq, answer })
  const { generation, incarnation, instance } = net.state.self
  const sender = { generation, instanceHash: instanceHash(instance), incarnation }
  ask(net, {
    address,
    timeoutMillis,
    first: { _tag: "Ping", seq, target, sender },
    hear: (message, _, talk) => {
      talk.drop()
      if (message._tag === "Ack" && message.seq === seq) return report("ack")
      if (message._tag === "NotMe" && message.seq === seq) return report("not_me")
      net.countFault("unexpected")
      report("silence")
    },
    fail: () => report("silence")
  })
}
