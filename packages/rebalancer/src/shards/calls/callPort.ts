/**
 * The connections for calls at one port: one to each owner that is called, and one from each caller. All kinds of
 * shards on the port share them.
 *
 * A connection carries only the calls of shards whose membership has the key that the connection was opened under.
 */
import type { NodeId, PeerStreams } from "@coterie/membership"
import { closingTimeout } from "@coterie/membership/internal/closingTimeout"
import { Clock, Effect, Latch, Scope } from "effect"

import { type Attempt, notMine, refuse, type Send } from "./Attempt.ts"
import { makeConnectionPool, type PoolUser } from "./connectionPool.ts"
import { type InboundConnection, serveConnection } from "./inboundConnection.ts"
import { makeSharedResource } from "./sharedResource.ts"

/** One kind of shards at the port. */
export interface PortUser extends PoolUser {
  readonly name: string
  /** Brings a call to its shard in this process. */
  readonly deliver: Send
}

/** The way to the owner at an address; undefined when the owner accepts no streams. */
export type Connect = (owner: NodeId, address: string) => Send | undefined

/** Takes calls for these shards until the scope closes, and returns how to reach other owners. */
export const usePort = Effect.fnUntraced(function* (user: PortUser) {
  const { name, streams } = user
  const port = yield* sharedPort(streams.port, openPort)
  yield* acceptWith(streams, port.accept)
  yield* Effect.acquireRelease(
    port.users.has(name)
      ? Effect.die(`two hosts of the shards ${name} cannot share a port`)
      : Effect.sync(() => port.users.set(name, user)),
    () => Effect.sync(() => port.users.delete(name))
  )
  const connect: Connect = (owner, address) => port.connect(user, owner, address)
  return { connect, recall: port.recall }
})

const sharedPort = makeSharedResource<Effect.Success<typeof openPort>>()

type Accept = Parameters<PeerStreams["accept"]>[0]
const acceptors = new WeakMap<PeerStreams, Accept>()

/**
 * Accepts for as long as the membership lasts, so that a late caller gets a goodbye. A refusal would look like a
 * release without streams, and the caller would send its calls as messages, which a process that ends loses without a
 * word.
 */
const acceptWith = (streams: PeerStreams, accept: Accept): Effect.Effect<void> =>
  Effect.suspend(() => {
    const isAccepting = acceptors.has(streams)
    acceptors.set(streams, accept)
    if (isAccepting) return Effect.void
    const acceptLatest: Accept = (stream, origin) => acceptors.get(streams)?.(stream, origin)
    return Scope.provide(streams.accept(acceptLatest), Scope.makeUnsafe())
  })

/** How long a process that stops waits for callers to read its goodbye. */
const goodbyeTime = "1 second"

const openPort = Effect.gen(function* () {
  const clock = yield* Clock.Clock
  const users = new Map<string, PortUser>()
  const inbound = new Set<InboundConnection>()
  const hasNoCallers = Latch.makeUnsafe(true)
  let isClosed = false
  const deliver: Send = (attempt, onReply) =>
    users.get(attempt.name)?.deliver(attempt, onReply) ?? refuse(onReply, notMine)

  const accept: Accept = (stream, { keyId }) => {
    const admits = ({ name }: Attempt): boolean => {
      const user = users.get(name)
      return user === undefined || user.streams.keyId() === keyId
    }
    const onClose = (): void => {
      inbound.delete(connection)
      if (inbound.size === 0) hasNoCallers.openUnsafe()
    }
    const connection = serveConnection(stream, { clock, deliver, admits, onClose })
    inbound.add(connection)
    hasNoCallers.closeUnsafe()
    if (isClosed) connection.sayGoodbye()
  }

  yield* Effect.addFinalizer(
    Effect.fnUntraced(function* () {
      isClosed = true
      for (const connection of inbound) connection.sayGoodbye()
      yield* hasNoCallers.await.pipe(closingTimeout(goodbyeTime))
      for (const connection of inbound) connection.destroy()
    })
  )
  return { users, accept, ...(yield* makeConnectionPool) }
})
