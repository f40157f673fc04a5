/**
 * The long-lived streams of a test cluster, which carry the calls and subscriptions between shards.
 *
 * They fail as TCP does. A cut link holds their bytes back until it is healed. When a process ends, also by a crash,
 * its peers read the end of each stream.
 */
import { Duplex } from "node:stream"

import type { NodeId, StreamPort } from "@coterie/membership"
import { Effect } from "effect"

/** One run of a node, as the network sees it. */
interface Host {
  readonly self: NodeId
  /** By the id of the ticket. */
  readonly expected: Map<string, (stream: Duplex) => void>
  /** For each open stream, how to end it at the peer. */
  readonly hangUps: Set<() => void>
}

const link = (from: NodeId, to: NodeId) => JSON.stringify([from, to])

/** Makes a network without hosts or cuts. */
export const makeTestStreams = () => {
  const hosts = new Map<NodeId, Host>()
  /** The deliveries that each cut link is holding back. */
  const cuts = new Map<string, Array<() => void>>()
  const isUp = (host: Host) => hosts.get(host.self) === host

  const makeEnd = (own: Host, peer: Host, peerEnd: () => Duplex): Duplex => {
    let hasHungUp = false
    const send = (bytes: Buffer | null): void => {
      if (hasHungUp) return
      const deliver = () => void (isUp(peer) && !peerEnd().destroyed && peerEnd().push(bytes))
      const held = cuts.get(link(own.self, peer.self))
      if (held === undefined) queueMicrotask(deliver)
      else held.push(deliver)
    }
    const hangUp = (): void => {
      send(null)
      hasHungUp = true
      own.hangUps.delete(hangUp)
    }
    own.hangUps.add(hangUp)
    return new Duplex({
      read: () => undefined,
      write: (bytes: Buffer, _, done) => {
        send(bytes)
        done()
      },
      final: (done) => {
        hangUp()
        done()
      },
      destroy: (error, done) => {
        hangUp()
        done(error)
      }
    })
  }

  const portOf = (own: Host): StreamPort => ({
    expect: ({ id }, onStream) => void own.expected.set(id, onStream),
    connect: (address, { id }) =>
      Effect.suspend(() => {
        if (cuts.has(link(own.self, address)) || cuts.has(link(address, own.self))) return Effect.never
        const peer = hosts.get(address)
        const onStream = peer?.expected.get(id)
        if (peer === undefined || onStream === undefined) return Effect.fail("the connection was refused")
        peer.expected.delete(id)
        const near: Duplex = makeEnd(own, peer, () => far)
        const far: Duplex = makeEnd(peer, own, () => near)
        onStream(far)
        return Effect.succeed(near)
      })
  })

  return {
    /** Takes the node's address until the scope closes. */
    listen: Effect.fnUntraced(function* (self: NodeId) {
      const host: Host = { self, expected: new Map(), hangUps: new Set() }
      hosts.set(self, host)
      yield* Effect.addFinalizer(() =>
        Effect.sync(() => {
          hosts.delete(self)
          for (const hangUp of host.hangUps) hangUp()
        })
      )
      return portOf(host)
    }),
    cut: (from: NodeId, to: NodeId): void => void cuts.set(link(from, to), cuts.get(link(from, to)) ?? []),
    heal: (from: NodeId, to: NodeId): void => {
      for (const deliver of cuts.get(link(from, to)) ?? []) queueMicrotask(deliver)
      cuts.delete(link(from, to))
    }
  }
}
