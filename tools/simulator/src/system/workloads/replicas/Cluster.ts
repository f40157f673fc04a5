/**
 * A model of one Raft cluster and its replicas. Leaders need a majority, clients write all the time, and a new replica
 * takes time to copy the data. It accepts more than a real engine does, such as a vote for a replica that is still
 * copying, so that the checker sees every such step.
 */
import type { GroupStatus, MemberChange, MembersReading } from "@coterie/election"

import type { Host } from "../../world/Host.ts"
import type { World } from "../../world/World.ts"

/** What a replica's directory holds. */
export interface ReplicaData {
  /** The cluster whose log it has, and the last entry that it has applied. */
  cluster: Cluster | undefined
  position: number
  /** How long it must still copy data. */
  copyMillis: number
  /** `damaged`: it lacks writes that it counts as applied. `foreign`: it has writes of another history. */
  flaw: "damaged" | "foreign" | undefined
  /** What it last heard from a leader. */
  heard: Pick<GroupStatus, "leader" | "nonVoters" | "term" | "voters">
  /** It follows a leader, but lists only itself, as an emptied rqlite does after it has refilled. */
  listsOnlyItself: boolean
}

/** Its host starts it again after a power cut, with its last command. */
export interface Replica extends ReplicaData {
  readonly group: string
  readonly name: string
  readonly host: Host
  url: string
  peerAddress: string
  command: ReadonlyArray<string>
  /** False once its directory is gone. */
  exists: boolean
  isRunning: boolean
  /** It exits at each start. Only some hosts notice that. */
  breakage: "reported" | "unnoticed" | undefined
  /** Its process responds from this time on. */
  opensAtMillis: number
  heardAtMillis: number
  /** The role in which it is trying to join, and whether an agent has asked for that. */
  joining: { readonly role: "learner" | "voter"; readonly isOrdered: boolean } | undefined
}

/** An empty directory. */
export const noData = (copyMillis: number): ReplicaData => ({
  cluster: undefined,
  position: 0,
  copyMillis,
  flaw: undefined,
  heard: { leader: undefined, term: 0, voters: [], nonVoters: [] },
  listsOnlyItself: false
})

/** Whether its process responds at this time. */
export const isUp = ({ host, isRunning, opensAtMillis }: Replica, nowMillis: number): boolean =>
  isRunning && host.isOn && nowMillis >= opensAtMillis

/** Deletes its directory, and ends its process. */
export const erase = (replica: Replica): void =>
  void Object.assign(replica, { exists: false, isRunning: false, joining: undefined })

/** What is wrong with a platform's machines and engine. */
export interface Conditions {
  /** A replica that copies data to one of these stores none of it. */
  readonly fullDisks: Set<Host>
  /** How long a new replica with a vote takes to open its data on these machines. */
  readonly openMillis: Map<Host, number>
  /** Whether an emptied rqlite gives up its own cluster when its old leader reaches it. */
  refills: boolean
}

/** What a cluster needs to know about its group. */
export interface GroupTraits {
  readonly name: string
  readonly world: World
  readonly joinsAs: MembersReading["joinsAs"]
  readonly flags: ReadonlyArray<string>
  readonly addresses: { listenerAt(address: string): Replica | undefined }
  readonly conditions: Conditions
}

/** An entry in the list of members. A learner that was admitted has no replica until that starts. */
export interface Member {
  readonly id: string
  peerAddress: string
  isVoter: boolean
  replica?: Replica
}

/** How long a replica waits for a leader before it calls an election. */
export const electionMillis = 1000

/** A member's id until it has started. */
export const nameOf = ({ id, replica }: Member): string => replica?.name ?? id

/** One history of a group. Accidents give a group further ones. */
export class Cluster {
  readonly group: GroupTraits
  members: ReadonlyArray<Member> = []
  /** The end of its log. Clients have been told of every write up to it. */
  position: number
  /** `accident`: an emptied replica has founded it. `hand`: an operator has, from a survivor or from nothing. */
  readonly foundedBy: "platform" | "accident" | "hand"
  /** The agents can know that it is not the group, so they must take no step in it. */
  isRival = false
  readonly #origin: Pick<Replica, "cluster" | "position">
  #leader: Replica | undefined
  #ledAtMillis = 0
  #term: number
  #admitted = 0

  /** Its log continues that of the first founder. */
  constructor(group: GroupTraits, founders: ReadonlyArray<Replica>, foundedBy: Cluster["foundedBy"]) {
    const [first] = founders
    this.group = group
    this.foundedBy = foundedBy
    this.#origin = { cluster: first?.cluster, position: first?.position ?? 0 }
    this.position = this.#origin.position
    this.#term = (first?.heard.term ?? 0) + 1
    this.#leader = first
    for (const founder of founders) this.#add(founder, true)
    const heard = { ...this.#view(), leader: undefined }
    for (const founder of founders)
      Object.assign(founder, { cluster: this, position: this.position, heard, listsOnlyItself: false })
  }

  get voters(): ReadonlyArray<Replica> {
    return this.members.flatMap(({ isVoter, replica }) => (isVoter && replica ? [replica] : []))
  }

  /** Undefined unless a replica leads with a majority. */
  get leader(): Replica | undefined {
    return this.#canLead(this.#leader) ? this.#leader : undefined
  }

  memberOf(replica: Replica | undefined): Member | undefined {
    return replica && this.members.find((member) => member.replica === replica)
  }

  /** Whether a majority of the voters passes the test. */
  hasMajority(test: (voter: Replica) => boolean): boolean {
    return 2 * this.voters.filter(test).length > this.members.filter(({ isVoter }) => isVoter).length
  }

  /**
   * Whether the replica is a member with this cluster's log, at the address that the cluster lists. It need not be
   * running.
   */
  isSeated(replica: Replica): boolean {
    const isThere = replica.exists && this.memberOf(replica)?.peerAddress === replica.peerAddress
    return isThere && replica.cluster === this && replica.breakage === undefined
  }

  /** Whether the replica is a member that could stand in for any other. */
  isSound(replica: Replica): boolean {
    return this.isSeated(replica) && replica.copyMillis === 0 && replica.flaw === undefined
  }

  /** Whether this log has every write of the replica's. */
  includes({ cluster, position }: Replica): boolean {
    const origin = this.#origin
    return cluster === undefined || cluster === this || (cluster === origin.cluster && position <= origin.position)
  }

  reaches(one: Replica, other: Replica): boolean {
    const { network, timeline } = this.group.world
    return isUp(one, timeline.now) && isUp(other, timeline.now) && network.connects(one.host, other.host)
  }

  /** Lets so many ms pass. */
  tick(millis: number): void {
    const { now } = this.group.world.timeline
    if (this.leader === undefined && now - this.#ledAtMillis >= electionMillis)
      this.#handTo(this.voters.find((one) => this.#canLead(one)))
    const { leader } = this
    if (leader === undefined) return
    this.#ledAtMillis = now
    this.position++
    const heard = this.#view()
    for (const { peerAddress, replica } of this.members) {
      const listener = this.group.addresses.listenerAt(peerAddress)
      if (listener === undefined || !this.reaches(leader, listener)) continue
      if (listener === replica && listener.cluster === this) this.#replicate(listener, heard, millis)
      else if (this.group.joinsAs === "voter") this.#feed(listener, listener === replica)
    }
  }

  /** Sends a change to the leader of a reading. Returns why it was not made, or undefined. */
  change(change: MemberChange, leader: Replica): string | undefined {
    if (this.leader !== leader) return "it does not lead"
    if (change._tag === "Admit") return this.#admit(change.newcomer.peerAddress, leader)
    const member = "member" in change ? this.members.find(({ id }) => id === change.member) : undefined
    if (member === undefined) return "there is no such member"
    if (change._tag === "Remove") this.members = this.members.filter((other) => other !== member)
    else if (change._tag === "Promote") member.isVoter = true
    else if (this.#canLead(member.replica)) this.#handTo(member.replica)
    else return "it cannot lead"
    return undefined
  }

  /** False if the cluster turns the replica away. */
  join(replica: Replica, isVoter: boolean): boolean {
    const { peerAddress } = replica
    if (this.group.joinsAs === "learner") {
      const member = this.members.find((one) => one.peerAddress === peerAddress)
      if (member === undefined || (member.replica ?? replica) !== replica) return false
      member.replica = replica
    } else {
      const member = this.memberOf(replica)
      if (member === undefined) this.#add(replica, isVoter)
      else member.peerAddress = peerAddress
    }
    if (!this.includes(replica)) replica.flaw = "foreign"
    replica.cluster = this
    return true
  }

  #replicate(replica: Replica, heard: Replica["heard"], millis: number): void {
    if (replica.copyMillis > 0 && this.group.conditions.fullDisks.has(replica.host)) replica.flaw ??= "damaged"
    replica.copyMillis = Math.max(0, replica.copyMillis - millis)
    if (replica.copyMillis === 0) replica.position = Math.max(replica.position, this.position)
    replica.heard = replica.listsOnlyItself ? { ...replica.heard, leader: heard.leader, term: heard.term } : heard
    replica.heardAtMillis = this.#ledAtMillis
  }

  /** rqlite has no cluster id, so a leader sends its log to whatever listens at a member's address. The longer log wins. */
  #feed(listener: Replica, isMember: boolean): void {
    const { cluster } = listener
    if (isMember && cluster?.foundedBy === "accident" && this.group.conditions.refills)
      Object.assign(listener, { cluster: this, listsOnlyItself: true, heardAtMillis: this.#ledAtMillis })
    else if (listener.group !== this.group.name && listener.copyMillis > 0)
      Object.assign(listener, { flaw: "foreign", position: Math.max(listener.position, this.position) })
  }

  #admit(peerAddress: string, leader: Replica): string | undefined {
    if (this.members.some((member) => !member.isVoter || member.peerAddress === peerAddress))
      return "there is a learner, or a member with that address"
    if (!this.voters.every((voter) => this.#supports(voter, leader))) return "a voter is down"
    this.members = [...this.members, { id: `m${++this.#admitted}`, peerAddress, isVoter: false }]
    return undefined
  }

  #add(replica: Replica, isVoter: boolean): void {
    const id = this.group.joinsAs === "voter" ? replica.name : `m${++this.#admitted}`
    this.members = [...this.members, { id, peerAddress: replica.peerAddress, isVoter, replica }]
  }

  #view(): Replica["heard"] {
    const listed = (isVoter: boolean) =>
      this.members
        .filter((member) => member.isVoter === isVoter)
        .map((member) => ({ id: nameOf(member), address: member.peerAddress }))
        .toSorted((one, other) => (one.id < other.id ? -1 : 1))
    return { leader: this.#leader?.name, term: this.#term, voters: listed(true), nonVoters: listed(false) }
  }

  #handTo(leader: Replica | undefined): void {
    this.#leader = leader
    if (leader !== undefined) this.#term++
  }

  #canLead(replica: Replica | undefined): replica is Replica {
    if (replica === undefined || this.memberOf(replica)?.isVoter !== true) return false
    const isFit = this.isSound(replica) && !replica.listsOnlyItself
    return isFit && this.hasMajority((voter) => this.#supports(voter, replica))
  }

  #supports(voter: Replica, leader: Replica): boolean {
    return this.isSeated(voter) && this.reaches(leader, voter)
  }
}
