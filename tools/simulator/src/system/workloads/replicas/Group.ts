/** Everything that goes by one group's name: its replicas, and the clusters that they form. */
import type { MembersReading } from "@coterie/election"

import type { Host } from "../../world/Host.ts"
import type { World } from "../../world/World.ts"
import type { Addresses } from "./Addresses.ts"
import { Cluster, type Conditions, electionMillis, isUp, noData, type Replica } from "./Cluster.ts"
import { foundingCommand } from "./commands.ts"

/** What the groups of a platform share. */
export interface Site {
  readonly world: World
  /** `learner`: members are admitted and promoted, as in etcd. `voter`: they join by themselves, as in rqlite. */
  readonly joinsAs: MembersReading["joinsAs"]
  /** The settings with which every group was founded. */
  readonly flags: ReadonlyArray<string>
  readonly addresses: Addresses
  readonly conditions: Conditions
  /** Called before a replica that an agent has started gets a vote by joining. */
  readonly onVote: (replica: Replica, cluster: Cluster) => void
}

/** A replica that is yet to be made. */
export type Founder = Pick<Replica, "host" | "name">

/** A group's true state. */
export class Group {
  readonly name: string
  readonly world: World
  readonly joinsAs: Site["joinsAs"]
  readonly addresses: Addresses
  readonly conditions: Conditions
  readonly flags: Site["flags"]
  readonly clusters: Array<Cluster> = []
  /** The cluster that its owner means by the name. */
  rightful: Cluster
  /** After an accident, the group may need an operator. */
  hadAccident = false
  readonly #everMade: Array<Replica> = []
  readonly #onVote: Site["onVote"]

  /** Bootstraps it, with a log of so many entries. */
  constructor(site: Site, name: string, founders: ReadonlyArray<Founder>, position: number) {
    this.name = name
    this.world = site.world
    this.joinsAs = site.joinsAs
    this.addresses = site.addresses
    this.conditions = site.conditions
    this.flags = site.flags
    this.#onVote = site.onVote
    this.rightful = this.found(this.makeFounders(founders, position), "platform")
  }

  /** All that exist on any machine. */
  get replicas(): ReadonlyArray<Replica> {
    return this.#everMade.filter(({ exists }) => exists)
  }

  find(host: Host, name: string): Replica | undefined {
    return this.#everMade.find((one) => one.exists && one.host === host && one.name === name)
  }

  prepare({ host, name }: Founder, copyMillis: number): Replica {
    const found = this.find(host, name)
    if (found !== undefined) return found
    const replica: Replica = {
      ...noData(copyMillis),
      group: this.name,
      name,
      host,
      url: "",
      peerAddress: "",
      command: [],
      exists: true,
      isRunning: false,
      breakage: undefined,
      opensAtMillis: 0,
      heardAtMillis: 0,
      joining: undefined
    }
    this.addresses.assign(replica)
    this.#everMade.push(replica)
    return replica
  }

  /** Starts replicas as the platform does, without the agents. */
  makeFounders(founders: ReadonlyArray<Founder>, position: number): ReadonlyArray<Replica> {
    const replicas = founders.map((founder) => this.prepare(founder, 0))
    for (const replica of replicas)
      Object.assign(replica, { isRunning: true, position, command: foundingCommand(this, replica, replicas) })
    return replicas
  }

  found(founders: ReadonlyArray<Replica>, by: Cluster["foundedBy"]): Cluster {
    const cluster = new Cluster(this, founders, by)
    cluster.isRival = by === "accident"
    this.clusters.push(cluster)
    return cluster
  }

  /** Lets so many ms pass. */
  tick(millis: number): void {
    const { now } = this.world.timeline
    for (const replica of this.#everMade) if (isUp(replica, now)) this.#join(replica)
    for (const cluster of this.clusters) cluster.tick(millis)
    for (const replica of this.#everMade) {
      if (now - replica.heardAtMillis < electionMillis) continue
      if (replica.heard.leader !== undefined) replica.heard = { ...replica.heard, leader: undefined }
      if (replica.listsOnlyItself && isUp(replica, now)) this.found([replica], "accident")
    }
  }

  /** etcd with data stays in its cluster. Otherwise the first address of the command that leads to a leader decides. */
  #join(replica: Replica): void {
    const { command, joining } = replica
    if (joining === undefined) return
    const seeds = (command.join(" ").match(/[\d.]+:\d+/g) ?? []).flatMap((address) => {
      const seed = this.addresses.listenerAt(address)
      return seed !== replica && seed?.group === this.name ? [seed] : []
    })
    const via = this.joinsAs === "learner" && replica.cluster !== undefined ? [replica] : seeds
    const cluster = via.find(
      (seed) =>
        seed.cluster?.leader !== undefined &&
        [seed, seed.cluster.leader].every((one) => this.rightful.reaches(replica, one))
    )?.cluster
    if (cluster === undefined) return
    replica.joining = undefined
    const isVoter = joining.role === "voter"
    const getsVote = isVoter && this.joinsAs === "voter" && cluster.memberOf(replica) === undefined
    if (getsVote && joining.isOrdered) this.#onVote(replica, cluster)
    replica.isRunning = cluster.join(replica, isVoter)
  }
}
