/**
 * A model of one Raft group and its replicas. Leaders need a majority, and a new replica takes time to copy the data. It accepts more than
 * a real engine does, such as a vote for a replica that is still copying, so that the checker sees every such step.
 */
import type { GroupStatus, MemberChange, MembersReading } from "@coterie/election"

import type { Host } from "../../world/Host.ts"
import type { World } from "../../world/World.ts"

/** A process with its data. Its host starts it again after a power cut. */
export interface Replica {
  readonly group: string
  readonly name: string
  readonly url: string
  readonly peerAddress: string
  readonly host: Host
  isRunning: boolean
  /** How long it must still copy data. */
  copyMillis: number
  /** The role in which it is trying to join. */
  joining?: "learner" | "voter" | undefined
  /** What it last heard from a leader, and when. */
  heard: Pick<GroupStatus, "leader" | "nonVoters" | "term" | "voters">
  heardAtMillis: number
}

/** An entry in the group's list of members. A learner that was admitted has no replica until that starts. */
interface Member {
  readonly id: string
  readonly peerAddress: string
  isVoter: boolean
  replica?: Replica
}

const electionMillis = 1000

const nameOf = ({ id, replica }: Member): string => replica?.name ?? id

/** The group's true state. */
export class Group {
  readonly name: string
  /** `learner`: members are admitted and promoted, as in etcd. `voter`: they join by themselves, as in rqlite. */
  readonly joinsAs: MembersReading["joinsAs"]
  /** All that exist on any machine. */
  readonly replicas = new Set<Replica>()
  members: ReadonlyArray<Member> = []
  readonly #world: World
  #leader: Replica | undefined
  #ledAtMillis = 0
  #term = 1
  #admitted = 0

  /** Bootstraps it. On the first three machines, members are named as their nodes, and elsewhere as `Replicas.place` names them. */
  constructor(world: World, { joinsAs, name }: Pick<Group, "joinsAs" | "name">, hosts: ReadonlyArray<Host>) {
    this.#world = world
    this.name = name
    this.joinsAs = joinsAs
    for (const host of hosts) {
      const member = world.hosts.indexOf(host) < 3 ? host.name : `${host.name}.00000000`
      this.#add(Object.assign(this.prepare(host, member, 0), { isRunning: true }), true)
    }
    this.#leader = this.voters[0]
  }

  get voters(): ReadonlyArray<Replica> {
    return this.members.flatMap(({ isVoter, replica }) => (isVoter && replica ? [replica] : []))
  }

  /** Whether a majority of the voters passes the test. */
  hasMajority(test: (voter: Replica) => boolean): boolean {
    return 2 * this.voters.filter(test).length > this.members.filter(({ isVoter }) => isVoter).length
  }

  find(host: Host, name: string): Replica | undefined {
    return [...this.replicas].find((replica) => replica.host === host && replica.name === name)
  }

  prepare(host: Host, name: string, copyMillis: number): Replica {
    const address = `${name.replace(".", "-")}.${this.name}`
    const replica = this.find(host, name) ?? {
      group: this.name,
      name,
      url: `http://${address}:1`,
      peerAddress: `${address}:2`,
      host,
      isRunning: false,
      copyMillis,
      heard: { leader: undefined, term: 0, voters: [], nonVoters: [] },
      heardAtMillis: 0
    }
    this.replicas.add(replica)
    return replica
  }

  /** Lets so many ms pass. */
  tick(millis: number): void {
    const { now } = this.#world.timeline
    if (this.#canLead(this.#leader)) this.#ledAtMillis = now
    else if (now - this.#ledAtMillis >= electionMillis)
      this.#handTo(this.voters.find((one) => this.#canLead(one)))
    const reached = [...this.replicas].filter((replica) => this.#follows(replica))
    for (const replica of reached) this.#join(replica)
    const heard = this.#view()
    for (const replica of this.replicas) {
      const isMember = this.members.some((member) => member.replica === replica)
      if (isMember && reached.includes(replica))
        Object.assign(replica, {
          heard,
          heardAtMillis: now,
          copyMillis: Math.max(0, replica.copyMillis - millis)
        })
      else if (now - replica.heardAtMillis >= electionMillis)
        replica.heard = { ...replica.heard, leader: undefined }
    }
  }

  /** The members as the leader sees them; undefined unless this replica reaches a leader with a majority. */
  read(self: Replica): MembersReading | undefined {
    const idOf = (replica?: Replica) => this.members.find((member) => member.replica === replica)?.id
    const leader = this.#follows(self) ? idOf(this.#leader) : undefined
    if (leader === undefined) return undefined
    const members = this.members.map((member) => {
      const { id, isVoter, peerAddress, replica } = member
      const answers = replica !== undefined && this.#follows(replica) && this.#reaches(self, replica)
      const silentMillis = answers ? 0 : this.#world.timeline.now - (replica?.heardAtMillis ?? 0)
      const isCaughtUp = answers && replica.copyMillis === 0
      return {
        id,
        name: nameOf(member),
        peerAddress,
        clientAddress: "",
        isVoter,
        answers,
        silentMillis,
        isCaughtUp
      }
    })
    return { group: this.name, self: idOf(self) ?? self.name, leader, members, joinsAs: this.joinsAs }
  }

  /** Sends a change to the leader of a reading. Returns why it was not made, or undefined. */
  change(change: MemberChange, { leader }: MembersReading): string | undefined {
    const withId = (id: string) => this.members.find((member) => member.id === id)
    if (!this.#canLead(this.#leader) || withId(leader)?.replica !== this.#leader) return "it does not lead"
    if (change._tag === "Admit") return this.#admit(change.newcomer.peerAddress)
    const member = "member" in change ? withId(change.member) : undefined
    if (member === undefined) return "there is no such member"
    if (change._tag === "Remove") this.members = this.members.filter((other) => other !== member)
    else if (change._tag === "Promote") member.isVoter = true
    else if (this.#canLead(member.replica)) this.#handTo(member.replica)
    else return "it cannot lead"
    return undefined
  }

  #admit(peerAddress: string): string | undefined {
    if (this.members.some((member) => !member.isVoter || member.peerAddress === peerAddress))
      return "there is a learner, or a member with that address"
    if (!this.voters.every((voter) => this.#follows(voter))) return "a voter is down"
    this.members = [...this.members, { id: `m${++this.#admitted}`, peerAddress, isVoter: false }]
    return undefined
  }

  #join(replica: Replica): void {
    const { joining, peerAddress } = replica
    if (joining === undefined) return
    replica.joining = undefined
    const member = this.members.find((one) => one.peerAddress === peerAddress)
    if (member !== undefined) member.replica = replica
    else if (this.joinsAs === "voter") this.#add(replica, joining === "voter")
    else replica.isRunning = false
  }

  #add(replica: Replica, isVoter: boolean): void {
    const id = this.joinsAs === "voter" ? replica.name : `m${++this.#admitted}`
    this.members = [...this.members, { id, peerAddress: replica.peerAddress, isVoter, replica }]
  }

  #view(): Replica["heard"] {
    const listed = (isVoter: boolean) =>
      this.members
        .filter((member) => member.isVoter === isVoter)
        .map((member) => ({ id: nameOf(member), address: member.peerAddress }))
    return { leader: this.#leader?.name, term: this.#term, voters: listed(true), nonVoters: listed(false) }
  }

  #handTo(leader: Replica | undefined): void {
    this.#leader = leader
    if (leader !== undefined) this.#term++
  }

  #canLead(replica: Replica | undefined): replica is Replica {
    const isFit = replica?.copyMillis === 0 && this.voters.includes(replica)
    return (
      isFit && this.#reaches(replica, replica) && this.hasMajority((voter) => this.#reaches(replica, voter))
    )
  }

  #follows(replica: Replica): boolean {
    return this.#canLead(this.#leader) && this.#reaches(this.#leader, replica)
  }

  #reaches(one: Replica, other: Replica): boolean {
    return one.isRunning && other.isRunning && this.#world.network.connects(one.host, other.host)
  }
}
