/**
 * The connections from one port to owners. Each is opened at the first call to its owner, and lasts until either
 * process stops.
 */
import { type CallFailed, monotonicMillisOf, type NodeId, type PeerStreams } from "@coterie/membership"
import { Clock, Effect, FiberSet } from "effect"

import { type NoAnswer, type Recall, refuse, type Send } from "./Attempt.ts"
import { makeOutboundConnection, type OutboundConnection } from "./outboundConnection.ts"

/** One kind of shards, as far as connections depend on it. */
export interface PoolUser {
  /** Of its membership. */
  readonly streams: PeerStreams
  /** How long an owner may send nothing before its calls are given up, in ms. */
  readonly idleTimeoutMillis: number
}

/** How long a failure to connect is the reply to further calls, in ms. */
const unreachableMillis = 100

/** How long an owner that accepts no streams is not asked again, in ms. */
const noStreamsMillis = 1000

interface Link {
  readonly owner: NodeId
  readonly keyId: number | undefined
  readonly connection: OutboundConnection
  /** Why it could not be opened, and until when that is taken to hold. */
  failure: { readonly send: Send | undefined; readonly untilMillis: number } | undefined
}

/** A pool that closes with the scope. `connect` returns the way to an owner, or undefined if it accepts no streams. */
export const makeConnectionPool = Effect.gen(function* () {
  const clock = yield* Clock.Clock
  const links = new Map<string, Array<Link>>()
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      for (const { connection } of [...links.values()].flat()) connection.destroy()
    })
  )
  const run = yield* FiberSet.makeRuntime()

  const isCurrent = ({ connection, failure }: Link): boolean =>
    connection.isUsable() || (failure !== undefined && monotonicMillisOf(clock) < failure.untilMillis)

  const fail = (link: Link, { detail, kind, peer }: CallFailed): void => {
    const reply: NoAnswer = {
      _tag: "Retry",
      code: "unreachable",
      detail: `its owner ${peer} was not reached: ${detail}`
    }
    const nowMillis = monotonicMillisOf(clock)
    link.failure =
      kind === "no_streams"
        ? { send: undefined, untilMillis: nowMillis + noStreamsMillis }
        : { send: (_, onReply) => refuse(onReply, reply), untilMillis: nowMillis + unreachableMillis }
    link.connection.retire(reply)
  }

  const open = ({ idleTimeoutMillis, streams }: PoolUser, owner: NodeId, address: string): Link => {
    const connection = makeOutboundConnection({ clock, idleTimeoutMillis })
    const link: Link = { owner, keyId: streams.keyId(), connection, failure: undefined }
    for (const [other, known] of links) if (!known.some(isCurrent)) links.delete(other)
    links.set(address, [...(links.get(address) ?? []).filter(isCurrent), link])
    run(
      Effect.match(streams.connect(owner), {
        onSuccess: connection.open,
        onFailure: (error) => fail(link, error)
      })
    )
    return link
  }

  const connect = (user: PoolUser, owner: NodeId, address: string): Send | undefined => {
    const keyId = user.streams.keyId()
    const link =
      links.get(address)?.find((link) => link.keyId === keyId && isCurrent(link)) ?? open(user, owner, address)
    return link.failure === undefined ? link.connection.send : link.failure.send
  }
  const recall: Recall = (isStale) => {
    for (const { connection, owner } of [...links.values()].flat())
      connection.recall((attempt) => isStale(attempt, owner))
  }
  return { connect, recall }
})
