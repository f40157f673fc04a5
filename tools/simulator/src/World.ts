/**
 * A seeded discrete-event world for cores: nodes with clocks and disks of their own, links with faults, pauses, crashes
 * and restarts.
 *
 * Nothing here knows what the nodes do. Time is real time in ms since the start; each node sees only its own clock.
 */
import { DelayQueue } from "@coterie/tools-wan/hub/DelayQueue"

import { type Link, Network } from "./Network.ts"
import { makeRandom, type Random } from "./Random.ts"

/** What a node may do to the world. */
export interface NodeContext<M> {
  /** Its id, which a clone shares. */
  readonly id: string
  /** What its wall clock showed when it started. */
  readonly wallMillis: number
  readonly members: ReadonlyArray<string>
  readonly random: Random
  /** What is on this node's disk; it survives a crash. */
  readonly disk: ReadonlyMap<string, number>
  /**
   * Writes with fsync and calls `done` after it; until then the node handles nothing else. A crash meanwhile may lose
   * the write.
   */
  sync(key: string, value: number, done: () => void): void
  /** Reaches every process with this id: an answer may well end up at the other one. */
  send(to: string, message: M): void
  /** Calls `timer` after a time on this node's clock. */
  after(millis: number, name: string): void
}

/** A core with the little that drives it. Times are this node's clock. */
export interface SimulatedNode<M> {
  receive(nowMillis: number, from: string, message: M): void
  timer(nowMillis: number, name: string): void
}

/** Starts a node, at the beginning and after each crash. */
export type StartNode<M, N extends SimulatedNode<M>> = (context: NodeContext<M>, nowMillis: number) => N

/** What a world is made of. */
export interface WorldOptions<M, N extends SimulatedNode<M>> {
  readonly seed: number
  readonly members: ReadonlyArray<string>
  /** Places that are no members, such as a store that the members use: subject to all the same faults. Default none. */
  readonly bystanders?: ReadonlyArray<string>
  readonly link: Link
  /** Clocks run at a rate in [1 - skew, 1 + skew] and begin anywhere at each start. */
  readonly clockSkew: number
  readonly start: StartNode<M, N>
}

/** A place for a node: what stays when it restarts. */
export interface Seat<N> {
  /** Name of the place. */
  readonly id: string
  /** The id that the node here goes by: of a clone, that of its original. */
  readonly nodeId: string
  readonly rate: number
  readonly disk: Map<string, number>
  offsetMillis: number
  /** How far the wall clock has been set off; no node is given it. */
  wallJumpMillis: number
  /** Undefined while the node is down. */
  node: N | undefined
  /** Rises with each start and crash: what was scheduled for an earlier life is dropped. */
  life: number
  pausedUntil: number
  syncing: boolean
  /** What arrived while the node was paused or waited for its disk, in order. */
  readonly held: Array<() => void>
}

/** A world of nodes that all run the same core. */
export class World<M, N extends SimulatedNode<M>> {
  readonly random: Random
  readonly network: Network
  readonly members: ReadonlyArray<string>
  readonly #seats: Array<Seat<N>> = []
  /** Longest time in ms that a write with fsync takes from now on. */
  syncMillisMax = 5
  readonly #start: StartNode<M, N>
  readonly #queue = new DelayQueue<() => void>()
  readonly #seatOf = new Map<string, Seat<N>>()
  readonly #seatsOf = new Map<string, Array<Seat<N>>>()
  readonly #clockSkew: number
  #now = 0
  #trace = 0
  #observe: (untilMillis: number) => void = () => {}

  constructor({ bystanders = [], clockSkew, link, members, seed, start }: WorldOptions<M, N>) {
    this.random = makeRandom(seed)
    this.network = new Network(this.random, link)
    this.members = members
    this.#start = start
    this.#clockSkew = clockSkew
    for (const id of [...members, ...bystanders]) this.#place(id, id)
  }

  /** The places of all nodes: in the order of `members`, then the bystanders, then clones. */
  get seats(): ReadonlyArray<Seat<N>> {
    return this.#seats
  }

  /** Real time in ms since the start. */
  get now(): number {
    return this.#now
  }

  /** A hash of all that has happened and when: two runs of one seed have the same. */
  get traceHash(): number {
    return this.#trace >>> 0
  }

  /** Is called before time moves on, with the time it moves to: state is constant in between. */
  observe(observer: (untilMillis: number) => void): void {
    this.#observe = observer
  }

  /** Does something at a real time. */
  at(millis: number, action: () => void): void {
    this.#queue.push(millis, action)
  }

  /** Starts a node that does not run. */
  start(id: string): void {
    const seat = this.#seat(id)
    if (seat.node !== undefined) return
    seat.life++
    seat.offsetMillis = Math.floor(this.random.between(0, 1e6))
    seat.node = this.#start(this.#context(seat, seat.life), this.#local(seat))
  }

  /**
   * Starts a second process with a node's id and a copy of its disk, at a place of its own, whose name is returned. Its
   * links have no cuts.
   */
  clone(id: string): string {
    const place = `${id}'`
    const seat = this.#seatOf.get(place) ?? this.#place(place, id)
    if (seat.node !== undefined) return place
    seat.disk.clear()
    for (const [key, value] of this.#seat(id).disk) seat.disk.set(key, value)
    this.start(place)
    return place
  }

  /** Does something with a running node, on its clock; later when it is paused. */
  tell(id: string, code: (node: N, nowMillis: number) => void): void {
    const seat = this.#seat(id)
    this.#live(seat, seat.life, code)
  }

  /** Ends a node at once; only its disk stays. */
  crash(id: string): void {
    const seat = this.#seat(id)
    seat.node = undefined
    seat.life++
    seat.pausedUntil = 0
    seat.syncing = false
    seat.held.length = 0
  }

  /** Stops a node's execution, not its clock; what arrives meanwhile is handled when it goes on. */
  pause(id: string, millis: number): void {
    const seat = this.#seat(id)
    seat.pausedUntil = Math.max(seat.pausedUntil, this.#now + millis)
    this.#queue.push(seat.pausedUntil, () => {
      if (this.#now >= seat.pausedUntil) this.#resume(seat)
    })
  }

  /**
   * Sets a node's wall clock forward or back. Its own clock, which is monotonic and the only one that a node is given,
   * stays.
   */
  jumpWallClock(id: string, millis: number): void {
    this.#seat(id).wallJumpMillis += millis
  }

  /** Runs until a real time. */
  run(untilMillis: number): void {
    for (;;) {
      const next = this.#queue.popDue(untilMillis)
      if (next === undefined) break
      if (next.dueMillis > this.#now) {
        this.#observe(next.dueMillis)
        this.#now = next.dueMillis
      }
      this.#trace = Math.imul(this.#trace ^ Math.floor(next.dueMillis * 1e6), 0x01000193)
      next.item()
    }
    this.#observe(untilMillis)
    this.#now = untilMillis
  }

  #place(id: string, nodeId: string): Seat<N> {
    const seat: Seat<N> = {
      id,
      nodeId,
      rate: 1 + this.random.between(-this.#clockSkew, this.#clockSkew),
      disk: new Map(),
      offsetMillis: 0,
      wallJumpMillis: 0,
      node: undefined,
      life: 0,
      pausedUntil: 0,
      syncing: false,
      held: []
    }
    this.#seats.push(seat)
    this.#seatOf.set(id, seat)
    const others = this.#seatsOf.get(nodeId)
    if (others === undefined) this.#seatsOf.set(nodeId, [seat])
    else others.push(seat)
    return seat
  }

  #seat(id: string): Seat<N> {
    const seat = this.#seatOf.get(id)
    if (seat === undefined) throw new RangeError(`no node ${id}`)
    return seat
  }

  #local(seat: Seat<N>): number {
    return this.#now * seat.rate + seat.offsetMillis
  }

  /** Runs code of a node's life: later when it is held up, never when that life is over. */
  #live(seat: Seat<N>, life: number, code: (node: N, nowMillis: number) => void): void {
    if (seat.life !== life || seat.node === undefined) return
    if (seat.syncing || this.#now < seat.pausedUntil) seat.held.push(() => this.#live(seat, life, code))
    else code(seat.node, this.#local(seat))
  }

  #resume(seat: Seat<N>): void {
    for (const code of seat.held.splice(0)) code()
  }

  #sync(seat: Seat<N>, write: () => void, done: () => void): void {
    const { life } = seat
    const finish = (): void => {
      if (seat.life !== life) return
      seat.syncing = false
      done()
      this.#resume(seat)
    }
    seat.syncing = true
    this.#queue.push(this.#now + this.random.between(0, this.syncMillisMax), () => {
      if (seat.life === life || this.random.chance(0.5)) write()
      if (this.#now < seat.pausedUntil) seat.held.unshift(finish)
      else finish()
    })
  }

  #context(seat: Seat<N>, life: number): NodeContext<M> {
    return {
      id: seat.nodeId,
      wallMillis: this.#now + seat.wallJumpMillis,
      members: this.members,
      random: this.random,
      disk: seat.disk,
      sync: (key, value, done) => this.#sync(seat, () => seat.disk.set(key, value), done),
      send: (to, message) => {
        for (const target of this.#seatsOf.get(to) ?? []) {
          for (const delay of this.network.deliveries(seat.id, target.id)) {
            this.#queue.push(this.#now + delay, () =>
              this.#live(target, target.life, (node, now) => node.receive(now, seat.nodeId, message))
            )
          }
        }
      },
      after: (millis, name) =>
        this.#queue.push(this.#now + millis / seat.rate, () =>
          this.#live(seat, life, (node, now) => node.timer(now, name))
        )
    }
  }
}

/** Real time at which a node's clock shows the given time. */
export const realTimeOf = (seat: Seat<unknown>, localMillis: number): number =>
  (localMillis - seat.offsetMillis) / seat.rate
