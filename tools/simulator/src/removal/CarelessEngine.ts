/**
 * An engine with the faults of the real ones. It removes any member, quorum or not; it promotes a dead learner; a move
 * drops the old copy without waiting for the new one; and a removal destroys what only that member held. Time is in
 * whole seconds.
 */
import type { GroupMember, MemberChange, MembersReading, Newcomer, ReplicaSet } from "@coterie/election"

import type { Random } from "../Random.ts"

/** Which engine is imitated. */
export type EngineKind = "rqlite" | "etcd" | "nats"

interface Node extends Newcomer {
  readonly id: string
  isListed: boolean
  isVoter: boolean
  /** It is down until then; `Infinity` for one that is dead or was never started. */
  upAt: number
  caughtUpAt: number
}

interface Stream {
  readonly name: string
  readonly copiesWanted: number
  /** From when each holder's copy is complete. */
  readonly copies: Map<string, number>
  move?: { readonly from: string; readonly to: string; readonly endsAt: number } | undefined
}

/** One group. */
export class CarelessEngine {
  readonly nodes: Array<Node> = []
  readonly streams: Array<Stream> = []
  /** Streams whose last copy was removed. */
  readonly destroyed: Array<string> = []
  leader: string | undefined
  now = 0
  readonly #kind: EngineKind
  readonly #random: Random

  constructor(kind: EngineKind, voters: number, random: Random) {
    this.#kind = kind
    this.#random = random
    for (let index = 1; index <= voters; index++) {
      const name = `n${index}`
      Object.assign(this.#add({ name, peerAddress: `${name}:1`, clientAddress: `${name}:2` }), {
        isVoter: true,
        upAt: 0
      })
    }
  }

  /** Whether a majority of the voters is up. */
  get hasQuorum(): boolean {
    const voters = this.#voters()
    return 2 * voters.filter((node) => this.#isUp(node)).length > voters.length
  }

  /** One second passes: elections end, moves end, and short streams fill up. */
  tick(): void {
    this.now++
    const able = this.#voters().filter((node) => this.#isUp(node) && node.caughtUpAt <= this.now)
    if (!this.hasQuorum || able.length === 0) this.leader = undefined
    else if (!able.some(({ id }) => id === this.leader)) this.leader = this.#random.pick(able).id
    for (const stream of this.streams) {
      if (stream.move !== undefined && stream.move.endsAt <= this.now) this.#endMove(stream, stream.move)
      const [spare] = this.#candidates(stream)
      if (stream.copies.size < stream.copiesWanted && spare !== undefined) stream.copies.set(spare, this.#soon())
    }
  }

  /** A client creates a stream, with a copy on this member if it is listed. */
  createStream(on: string, copiesWanted: number): void {
    const ids = this.#voters().map(({ id }) => id)
    const holders = ids.toSorted((one, other) => Number(other === on) - Number(one === on)).slice(0, copiesWanted)
    this.streams.push({
      name: `S${this.streams.length}`,
      copiesWanted,
      copies: new Map(holders.map((id) => [id, 0]))
    })
  }

  /** The operator starts a new node. One that etcd has not admitted exits. */
  start(newcomer: Newcomer): void {
    const known = this.nodes.findLast(({ isListed, peerAddress }) => isListed && peerAddress === newcomer.peerAddress)
    const node = known ?? (this.#kind === "etcd" ? undefined : Object.assign(this.#add(newcomer), { isVoter: true }))
    if (node?.upAt === Infinity) Object.assign(node, { upAt: this.now, caughtUpAt: this.#soon() })
  }

  /** Carries a change out without any check of its own; nothing happens without a leader. */
  apply(change: MemberChange): void {
    if (this.leader === undefined) return
    const node =
      "member" in change ? this.nodes.find(({ id, isListed }) => isListed && id === change.member) : undefined
    const stream = "set" in change ? this.streams.find(({ name }) => name === change.set) : undefined
    if (change._tag === "Admit") this.#admit(change.newcomer)
    if (stream !== undefined) this.#steer(stream, change)
    if (node === undefined) return
    if (change._tag === "Promote") node.isVoter = true
    // Leadership may go elsewhere.
    if (change._tag === "TransferLeadership") this.leader = this.#random.chance(0.8) ? node.id : undefined
    if (change._tag === "Remove") this.#remove(node)
  }

  /** What a driver would read, but for how long members have been silent; undefined without a leader. */
  read(): MembersReading | undefined {
    if (this.leader === undefined || !this.hasQuorum) return undefined
    const members = this.nodes
      .filter(({ isListed }) => isListed)
      .map((node): GroupMember => {
        const { clientAddress, id, isVoter, name, peerAddress } = node
        const answers = this.#isUp(node)
        const isCaughtUp = answers && node.caughtUpAt <= this.now
        return { id, name, peerAddress, clientAddress, isVoter, answers, isCaughtUp, silentMillis: 0 }
      })
    const joinsAs = this.#kind === "etcd" ? "learner" : "voter"
    const reading = { group: "default", self: this.leader, leader: this.leader, members, joinsAs } as const
    if (this.#kind !== "nats") return reading
    const sets = this.streams.map((stream) => this.#describe(stream))
    const isSeen = ({ holders }: ReplicaSet) => members.some(({ answers, id }) => answers && holders.includes(id))
    return {
      ...reading,
      replicaSets: sets.filter(isSeen),
      offlineSets: sets.filter((set) => !isSeen(set)).map(({ name }) => name)
    }
  }

  #describe(stream: Stream): ReplicaSet {
    const { copies, copiesWanted, move, name } = stream
    const good = this.nodes.filter((node) => this.#isUp(node) && (copies.get(node.id) ?? Infinity) <= this.now)
    const goodHolders = good.map(({ id }) => id)
    const candidates = this.#candidates(stream)
    return {
      name,
      copiesWanted,
      holders: [...copies.keys()],
      goodHolders,
      candidates,
      isMoving: move !== undefined
    }
  }

  #admit(newcomer: Newcomer): void {
    const listed = this.nodes.filter(({ isListed }) => isListed)
    if (listed.every(({ isVoter, peerAddress }) => isVoter && peerAddress !== newcomer.peerAddress)) this.#add(newcomer)
  }

  #steer(stream: Stream, change: MemberChange): void {
    if (
      change._tag === "Move" &&
      stream.move === undefined &&
      stream.copies.has(change.from) &&
      !stream.copies.has(change.to)
    ) {
      stream.copies.set(change.to, this.#soon())
      stream.move = { from: change.from, to: change.to, endsAt: this.now + 1 }
    } else if (change._tag === "CancelMove" && stream.move !== undefined) {
      stream.copies.delete(stream.move.to)
      stream.move = undefined
    }
  }

  /** Only a stream with one copy waits for the new one. */
  #endMove(stream: Stream, { from, to }: NonNullable<Stream["move"]>): void {
    if (stream.copiesWanted === 1 && !this.#describe(stream).goodHolders.includes(to)) return
    stream.copies.delete(from)
    stream.move = undefined
  }

  #remove(node: Node): void {
    node.isListed = false
    for (const stream of this.streams) {
      if (!stream.copies.delete(node.id)) continue
      stream.move = undefined
      if (stream.copies.size === 0) this.destroyed.push(stream.name)
    }
  }

  #add(newcomer: Newcomer): Node {
    const node = {
      ...newcomer,
      id: `id${this.nodes.length + 1}`,
      isListed: true,
      isVoter: false,
      upAt: Infinity,
      caughtUpAt: 0
    }
    this.nodes.push(node)
    return node
  }

  #candidates({ copies }: Stream): ReadonlyArray<string> {
    return this.#voters()
      .filter((node) => this.#isUp(node) && !copies.has(node.id))
      .map(({ id }) => id)
  }

  #voters = () => this.nodes.filter(({ isListed, isVoter }) => isListed && isVoter)
  #isUp = ({ upAt }: Node) => upAt <= this.now
  #soon = () => this.now + Math.floor(this.#random.between(1, 6))
}
