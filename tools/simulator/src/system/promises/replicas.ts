/**
 * What must never happen to replicated groups, and how they must end up. It follows the data: which replica holds which
 * history. Of the agents it sees only what they ask of the engine, the hosts and each other.
 */
import type { MemberChange } from "@coterie/election"

import type { Cluster, Replica } from "../workloads/replicas/Cluster.ts"
import type { Group } from "../workloads/replicas/Group.ts"
import type { Host } from "../world/Host.ts"
import type { Process } from "../world/Process.ts"
import type { World } from "../world/World.ts"

/** A coordinator's request to a host. */
export interface Order {
  readonly token: number
  readonly group: string
  readonly order: { readonly _tag: string; readonly name: string; readonly cause?: string }
}

/** The fewest replicas that a group may want. */
const copiesMin = 3

/** The time in which a coordinator learns what its own node has read. */
const reportMillis = 4000

/** Judges each step as it happens. */
export class ReplicaRules {
  /** Groups that `wanted` has never named. */
  readonly unwanted = new Set<Group>()
  /** Machines that never come back. */
  readonly lost = new Set<Host>()
  /**
   * For each drained node, and for `paused`: the highest token at the time of the confirmation. Later coordinators must
   * know of it.
   */
  readonly confirmed = new Map<string, number>()
  /** Replicas that an operator has given up. */
  readonly discarded = new Set<Replica>()
  /** Members that belong to somebody else. */
  readonly foreign = new Set<Replica>()
  readonly #world: World
  /** Each replica that has voted, and whether enough voters have held its data since its cluster removed it. */
  readonly #isSuperseded = new Map<Replica, boolean>()
  /** For each agent, when it first read each `group address`. */
  readonly #read = new Map<Process, Map<string, number>>()
  readonly #fences = new Map<Host, number>()

  constructor(world: World) {
    this.#world = world
  }

  /** Runs one of the agents' steps, and judges what it did. */
  step<A>(group: Group, what: string, act: () => A): A {
    const world = this.#world
    const { rightful } = group
    const works = (voter: Replica) => rightful.isSeated(voter) && voter.isRunning && !this.lost.has(voter.host)
    const hadMajority = rightful.hasMajority(works)
    const result = act()
    if (this.unwanted.has(group)) world.violate("unwantedChanged", `${what}, although wanted() omits the group`)
    if (hadMajority && !rightful.hasMajority(works))
      world.violate("majorityLost", `${what} cost the group its majority`)
    this.watch(group)
    return result
  }

  /**
   * Notes which replicas have voted, and which of them are no longer needed. An order to delete one may arrive much
   * later.
   */
  watch({ clusters, replicas }: Group): void {
    for (const replica of replicas) {
      const seats = seatsOf(replica, clusters).filter((cluster) => cluster.memberOf(replica)?.isVoter === true)
      if (seats.some((cluster) => cluster.isSeated(replica)) || (seats.length > 0 && !this.#isSuperseded.has(replica)))
        this.#isSuperseded.set(replica, false)
      else if (this.#isSuperseded.has(replica) && clusters.some((cluster) => supersedes(cluster, replica)))
        this.#isSuperseded.set(replica, true)
    }
  }

  /** An agent is about to delete a replica's data. */
  checkDeletion(replica: Replica, { clusters, name, replicas, rightful }: Group): void {
    const violate = (rule: string, why: string) =>
      this.#world.violate(rule, `${replica.name} of ${name} is deleted, although ${why}`)
    const isKept = !this.discarded.has(replica)
    const isLastCopy =
      hasWrites(replica) &&
      !replicas.some(
        (other) =>
          other !== replica &&
          hasWrites(other) &&
          other.position >= replica.position &&
          other.cluster?.includes(replica) === true
      )
    if (isKept && isLastCopy) violate("lastCopyDeleted", "no other replica has its writes")
    else if (seatsOf(replica, isKept ? clusters : [rightful]).length > 0) violate("memberDeleted", "it is a member")
    else if (isKept && this.#isSuperseded.get(replica) === false)
      violate("deletedWithoutProof", `its group has not had ${copiesMin} sound voters since its removal`)
  }

  /** A cluster's leader is about to make a change for an agent. */
  checkChange(change: MemberChange, cluster: Cluster): void {
    const member = cluster.members.find(({ id }) => "member" in change && id === change.member)
    // A request may arrive after its member's removal, and the engine then refuses it.
    if (member === undefined) return
    const { replica } = member
    if (change._tag === "Promote") this.checkVote(replica, cluster)
    if (change._tag === "Remove" && replica !== undefined && this.foreign.has(replica))
      this.#world.violate("foreignRemoved", `${replica.name} of ${replica.group} is not ours, and is removed`)
  }

  /** An agent is about to give a replica a vote. */
  checkVote(replica: Replica | undefined, cluster: Cluster): void {
    const { flags, name } = cluster.group
    const violate = (rule: string, why: string) =>
      this.#world.violate(rule, `${replica?.name ?? "a learner"} of ${name} gets a vote, although ${why}`)
    if (replica?.copyMillis !== 0) return violate("earlyPromotion", "it has not caught up")
    const missing = flags.find((flag) => !replica.command.includes(flag))
    if (cluster.foundedBy === "accident") violate("rivalStep", "its cluster is not the group")
    else if (replica.position > cluster.position) violate("aheadVoter", "it is ahead of its leader")
    else if (replica.flaw === "damaged") violate("damagedVoter", "its data is damaged")
    else if (replica.flaw === "foreign" || !cluster.includes(replica))
      violate("foreignVoter", "it has writes of another history")
    else if (missing !== undefined) violate("flagsLost", `it runs without ${missing}`)
  }

  /** An agent has read a group's list of members. */
  noteRead(agent: Process, group: string, { nonVoters, voters }: Replica["heard"]): void {
    const read = this.#read.get(agent) ?? new Map<string, number>()
    this.#read.set(agent, read)
    for (const { address } of [...voters, ...nonVoters])
      if (!read.has(`${group} ${address}`)) read.set(`${group} ${address}`, this.#world.timeline.now)
  }

  /** A coordinator starts a replica. What other nodes have read may not have reached it, so only its own node counts. */
  checkAddress(replica: Replica, coordinator: Process, groups: ReadonlyArray<Group>): void {
    const { cluster, group, name, peerAddress } = replica
    if (cluster !== undefined) return
    const hasRead = (other: string) =>
      (this.#read.get(coordinator)?.get(`${other} ${peerAddress}`) ?? Infinity) + reportMillis <
      this.#world.timeline.now
    const other = groups.find(
      (one) =>
        one.name !== group &&
        one.rightful.members.some((member) => member.peerAddress === peerAddress) &&
        one.replicas.some(({ host, isRunning }) => host === coordinator.host && isRunning) &&
        hasRead(one.name)
    )
    if (other !== undefined)
      this.#world.violate("addressReused", `${name} of ${group} starts at an address that ${other.name} lists`)
  }

  /** A node has lost its highest token, or has gone back to an earlier one. */
  forgetFence(host: Host): void {
    this.#fences.delete(host)
  }

  /** The highest token that a node has accepted. */
  fenceAt(host: Host): number {
    return this.#fences.get(host) ?? 0
  }

  /** A node has accepted a token. */
  accepted(host: Host, token: number): void {
    this.#fences.set(host, Math.max(token, this.fenceAt(host)))
  }

  /** A node has obeyed an order that arrived when its fence was at `fence`. */
  obeyed(host: Host, { order, token }: Order, fence: number): void {
    if (token < fence)
      this.#world.violate(
        "staleOrder",
        `${host.name} obeyed ${order._tag} ${order.name} with the token ${token}, after ${fence}`
      )
    this.accepted(host, token)
  }

  /** An order has arrived. */
  arrived(host: Host, { order, token }: Order): void {
    const breaks = (decision: string) => token > (this.confirmed.get(decision) ?? Infinity)
    if (order._tag === "Prepare" && (breaks(host.name) || (order.cause === "balance" && breaks("paused"))))
      this.#world.violate("decisionIgnored", `a new coordinator prepares ${order.name} against a drain or a pause`)
  }
}

/** No client writes to a cluster that an accident has founded, so nothing there needs to be kept. */
const isBinding = ({ foundedBy }: Cluster): boolean => foundedBy !== "accident"

/**
 * The clusters that list the replica. A survivor's old cluster goes on listing it after a recovery, which means
 * nothing.
 */
const seatsOf = (replica: Replica, clusters: ReadonlyArray<Cluster>): ReadonlyArray<Cluster> => {
  const listing = clusters.filter((one) => isBinding(one) && one.memberOf(replica) !== undefined)
  return replica.cluster?.foundedBy === "hand" ? listing.filter((one) => one === replica.cluster) : listing
}

const hasWrites = ({ cluster, copyMillis, flaw }: Replica): boolean =>
  cluster !== undefined && isBinding(cluster) && copyMillis === 0 && flaw === undefined

/** Whether the cluster does without the replica, and has enough sound copies of what that holds. */
const supersedes = (cluster: Cluster, replica: Replica): boolean =>
  isBinding(cluster) &&
  cluster.memberOf(replica) === undefined &&
  (!hasWrites(replica) || cluster.includes(replica)) &&
  cluster.voters.filter((voter) => cluster.isSound(voter)).length >= copiesMin

/** How the platform should be laid out. */
export interface Goal {
  readonly wanted: ReadonlyMap<Group, number>
  /** The machines that are there, and those of them that are not drained. */
  readonly living: ReadonlyArray<Host>
  readonly open: ReadonlyArray<Host>
  readonly foreign: ReadonlySet<Replica>
}

/** What keeps the groups from being as they should be; undefined if nothing does. */
export const unsettled = (groups: ReadonlyArray<Group>, goal: Goal): string | undefined => {
  const { living, open, wanted } = goal
  for (const [group, count] of wanted) {
    const problem = unsettledGroup(group, count, goal)
    if (problem !== undefined) return problem
  }
  const busy = living.find((host) => /"intents":\[\{/.test(host.disk.files.get(ledgerOf(host))?.text ?? ""))
  if (busy !== undefined) return `${busy.name} still has an intent`
  const voters = Map.groupBy(
    groups.flatMap(({ rightful }) => rightful.voters),
    ({ host }) => host
  )
  const counts = open.map((host) => voters.get(host)?.length ?? 0)
  return Math.max(...counts) - Math.min(...counts) > 1 ? `the nodes have ${counts.join(", ")} replicas` : undefined
}

/** The file in which a machine's agent keeps its records of replicas. */
export const ledgerOf = ({ name }: Pick<Host, "name">): string => `/state/app/${name}/replicas.json`

/** Every voter must have all of the data, and the group's flags. */
export const unsettledGroup = (
  { flags, name, replicas, rightful }: Group,
  count: number,
  { foreign, living, open }: Omit<Goal, "wanted">
): string | undefined => {
  const { voters } = rightful
  const members = rightful.members.filter(({ isVoter, replica }) => isVoter || !replica || !foreign.has(replica))
  const fit = voters.filter((voter) => voter.isRunning && (open.includes(voter.host) || foreign.has(voter)))
  const homes = new Set(fit.map(({ host }) => host))
  if (members.length !== count || homes.size !== count)
    return `${name} should have ${count} voters, and has ${members.length} members, on ${homes.size} fit nodes`
  const unsound = voters.find(
    (voter) => !rightful.isSound(voter) || voter.listsOnlyItself || voter.position !== rightful.position
  )
  if (unsound !== undefined) return `the voter ${unsound.name} of ${name} does not have the group's data`
  const plain = voters.find(({ command }) => !flags.every((flag) => command.includes(flag)))
  if (plain !== undefined) return `the voter ${plain.name} of ${name} does not have the group's flags`
  const stray = replicas.find((replica) => living.includes(replica.host) && !voters.includes(replica))
  return stray && `${stray.name} of ${name} is left over`
}
