/**
 * Moves packets between the nodes: a socket per node, at the root end of its veth, so that the socket a packet comes in
 * by tells its source; a heap of waiting packets; one timer. Adds 0.4 to 0.8 ms of its own on an idle machine.
 */
import { createSocket, type Socket } from "node:dgram"

import { DelayQueue } from "./DelayQueue.ts"
import { destinationOf } from "./frame.ts"
import { type NodeLayout, networkIdOf, vxlanPort } from "./layout.ts"
import { admit, changeLink, type LinkChange, type LinkCondition, perfectLink, type Verdict } from "./link.ts"
import type { LinkStats } from "./protocol.ts"
import { seededRandom } from "./seededRandom.ts"

/** Most packets that wait in the hub at once; the rest is dropped and counted. */
const waitingMax = 100_000

/** Milliseconds before a packet is due from which on the hub spins instead of sleeping. */
const spinMillis = 1.2

const socketBufferBytes = 8 * 1024 * 1024

interface Link {
  condition: LinkCondition
  lastDueMillis: number
  delivered: number
  lost: number
  partitioned: number
  overflowed: number
  waiting: number
}

interface Packet {
  readonly bytes: Buffer
  readonly link: Link
  readonly to: number
}

/** The packet mover of one run. */
export class Forwarder {
  readonly #networkId: number
  readonly #nodes: ReadonlyArray<NodeLayout>
  readonly #links: ReadonlyArray<ReadonlyArray<Link>>
  readonly #random: () => number
  readonly #queue = new DelayQueue<Packet>()
  #sockets: ReadonlyArray<Socket> = []
  #wake: NodeJS.Timeout | undefined
  #spinning = false

  constructor(slot: number, nodes: ReadonlyArray<NodeLayout>, seed: number) {
    this.#networkId = networkIdOf(slot)
    this.#nodes = nodes
    this.#links = nodes.map(() => nodes.map(newLink))
    this.#random = seededRandom(seed)
  }

  /** Binds the sockets. Rejects when an address cannot be bound. */
  async open(): Promise<void> {
    this.#sockets = await Promise.all(
      this.#nodes.map(({ index, rootAddress }) => bind(rootAddress, (bytes) => this.#receive(index, bytes)))
    )
  }

  /** Changes one direction from now on. Throws a `RangeError` for a node or a value out of range. */
  change(from: number, to: number, change: LinkChange): void {
    const link = this.#links[from]?.[to]
    if (link === undefined) throw new RangeError(`no link from ${from} to ${to} among ${this.#nodes.length} nodes`)
    link.condition = changeLink(link.condition, change)
  }

  /** What each direction did: `stats()[from][to]`. */
  stats(): ReadonlyArray<ReadonlyArray<LinkStats>> {
    return this.#links.map((row) =>
      row.map(({ delivered, lost, partitioned, overflowed, waiting }) => ({
        delivered,
        lost,
        partitioned,
        overflowed,
        waiting
      }))
    )
  }

  #receive(from: number, bytes: Buffer): void {
    const to = destinationOf(bytes, this.#networkId)
    const link = to === undefined ? undefined : this.#links[from]?.[to]
    if (link === undefined || to === undefined) return
    const nowMillis = performance.now()
    const verdict = admit(link.condition, {
      nowMillis,
      lastDueMillis: link.lastDueMillis,
      random: this.#random
    })
    this.#accept(verdict, { bytes, link, to })
  }

  #accept(verdict: Verdict, packet: Packet): void {
    const { link } = packet
    if (verdict.kind !== "deliver") {
      link[verdict.kind]++
    } else if (this.#queue.size >= waitingMax) {
      link.overflowed++
    } else {
      link.lastDueMillis = verdict.dueMillis
      link.waiting++
      this.#queue.push(verdict.dueMillis, packet)
      this.#schedule()
    }
  }

  /** Sends what is due, then sleeps or spins until the next packet is. */
  readonly #turn = (): void => {
    this.#spinning = false
    for (;;) {
      const packet = this.#queue.popDue(performance.now())?.item
      if (packet === undefined) break
      this.#send(packet)
    }
    this.#schedule()
  }

  #schedule(): void {
    const due = this.#queue.nextDueMillis
    if (due === undefined || this.#spinning) return
    clearTimeout(this.#wake)
    const sleepMillis = Math.floor(due - performance.now() - spinMillis)
    if (sleepMillis >= 1) {
      this.#wake = setTimeout(this.#turn, sleepMillis)
    } else {
      this.#spinning = true
      setImmediate(this.#turn)
    }
  }

  #send({ bytes, link, to }: Packet): void {
    const node = this.#nodes[to]
    link.waiting--
    link.delivered++
    // A failed send is a node that is being removed; its packets are of no interest any more.
    if (node !== undefined) this.#sockets[to]?.send(bytes, vxlanPort, node.underlayAddress, () => {})
  }
}

const newLink = (): Link => ({
  condition: perfectLink,
  lastDueMillis: Number.NEGATIVE_INFINITY,
  delivered: 0,
  lost: 0,
  partitioned: 0,
  overflowed: 0,
  waiting: 0
})

const bind = (address: string, receive: (bytes: Buffer) => void): Promise<Socket> =>
  new Promise((resolve, reject) => {
    const socket = createSocket({
      type: "udp4",
      recvBufferSize: socketBufferBytes,
      sendBufferSize: socketBufferBytes
    })
    socket.once("error", reject)
    socket.on("message", receive)
    socket.bind({ port: vxlanPort, address, exclusive: true }, () => {
      socket.off("error", reject)
      // Errors after the bind answer packets to a node whose device is gone.
      socket.on("error", () => {})
      resolve(socket)
    })
  })
