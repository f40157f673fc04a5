/** What must never happen to replicated groups, and how they must end up. It looks only at the engine, the hosts and the agents' calls. */
import type { Group, Replica } from "../workloads/replicas/Group.ts"
import type { Host } from "../world/Host.ts"
import type { World } from "../world/World.ts"

/** A coordinator's request to a host. */
export interface Order {
  readonly token: number
  readonly group: string
  readonly order: { readonly _tag: string; readonly name: string; readonly cause?: string }
}

/** Judges each step as it happens. */
export class ReplicaRules {
  /** Groups that `wanted` has never named. */
  readonly unwanted = new Set<Group>()
  /** Machines that never come back. */
  readonly lost = new Set<Host>()
  /** For each drained node, and for `paused`: the highest token at the time of the confirmation. Later coordinators must know of it. */
  readonly confirmed = new Map<string, number>()
  readonly #world: World
  readonly #fences = new Map<Host, number>()

  constructor(world: World) {
    this.#world = world
  }

  /** Runs one of the agents' steps, and judges what it did. */
  step<A>(group: Group, what: string, act: () => A): A {
    const world = this.#world
    const works = (voter: Replica) => voter.isRunning && !this.lost.has(voter.host)
    const hadMajority = group.hasMajority(works)
    const result = act()
    if (this.unwanted.has(group))
      world.violate("unwantedChanged", `${what}, although wanted() omits the group`)
    if (hadMajority && !group.hasMajority(works))
      world.violate("majorityLost", `${what} cost the group its majority`)
    for (const { replica } of group.members) {
      if (replica !== undefined && !group.replicas.has(replica))
        world.violate("memberDeleted", `${what} deleted the data of a member`)
    }
    this.checkVoters(group)
    return result
  }

  /** A replica may also get its vote by joining, some time after the step that started it. */
  checkVoters(group: Group): void {
    if (group.members.some(({ isVoter, replica }) => isVoter && replica?.copyMillis !== 0))
      this.#world.violate("earlyPromotion", `${group.name} has a voter that has not caught up`)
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
      this.#world.violate(
        "decisionIgnored",
        `a new coordinator prepares ${order.name} against a drain or a pause`
      )
  }
}

/** How the platform should be laid out. */
export interface Goal {
  readonly wanted: ReadonlyMap<Group, number>
  /** The machines that are there, and those of them that are not drained. */
  readonly living: ReadonlyArray<Host>
  readonly open: ReadonlyArray<Host>
}

/** What keeps the groups from being as they should be; undefined if nothing does. */
export const unsettled = (
  groups: ReadonlyArray<Group>,
  { living, open, wanted }: Goal
): string | undefined => {
  for (const [{ members, name, replicas, voters }, count] of wanted) {
    const homes = new Set(
      voters.filter(({ host, isRunning }) => isRunning && open.includes(host)).map(({ host }) => host)
    )
    if (members.length !== count || homes.size !== count)
      return `${name} should have ${count} voters, and has ${members.length} members, on ${homes.size} fit nodes`
    const stray = [...replicas].find((replica) => living.includes(replica.host) && !voters.includes(replica))
    if (stray !== undefined) return `${stray.name} of ${name} is left over`
  }
  const busy = living.find(({ disk }) =>
    /"intents":\[\{/.test(disk.files.get("/state/replicas.json")?.text ?? "")
  )
  if (busy !== undefined) return `${busy.name} still has an intent`
  const voters = Map.groupBy(
    groups.flatMap((group) => group.voters),
    ({ host }) => host
  )
  const counts = open.map((host) => voters.get(host)?.length ?? 0)
  return Math.max(...counts) - Math.min(...counts) > 1
    ? `the nodes have ${counts.join(", ")} replicas`
    : undefined
}
