/** What the trial needs of a running engine. None of it uses Coterie. */

import type { Node } from "./Node.ts"

/** Data with one leader. Each method asks the servers, and rejects if they fail. */
export interface Group {
  /** What `coterie leader` calls it. */
  readonly name: string
  readonly members: ReadonlyArray<Node>
  /** Whether it has a single copy, and whether that is only in memory. */
  readonly onlyCopy?: "disk" | "memory" | undefined
  /** Whether the node says that it leads. */
  readonly leads: (node: Node) => Promise<boolean>
  /** Where a client finds the leader. Default: it asks the members. */
  readonly discover?: () => Promise<Node>
  /** Adds a value to a set. */
  readonly write: (via: Node, value: string) => Promise<unknown>
  /** The set, from the node's own copy if the engine allows that. */
  readonly read: (via: Node) => Promise<ReadonlyArray<string>>
}

/** Credentials, by the keys of an agent's `backend`. */
export interface Login {
  readonly username?: string
  readonly password_file?: string
  readonly credentials_file?: string
}

/** An engine whose nodes have been started. */
export interface Deployment {
  /** `backend.kind`. */
  readonly kind: string
  readonly scheme: string
  readonly login: Login
  readonly systemLogin?: Login | undefined
  readonly nodes: ReadonlyArray<Node>
  /** The nodes whose addresses Coterie is given. */
  readonly entries: ReadonlyArray<Node>
  /** The nodes that get an agent; none if the deployment has no agents. */
  readonly withAgent: ReadonlyArray<Node>
  readonly groups: readonly [Group, ...ReadonlyArray<Group>]
  /** What Coterie calls a node. */
  readonly nameOf: (node: Node) => string
  /** The time in which the engine replaces a leader that has stopped, with room for a busy machine. */
  readonly failoverMillis: number
  /** Resolves if the cluster is whole by the engine's own account. */
  readonly whole: () => Promise<unknown>
  /** The members, as the engine lists them. */
  readonly listed: () => Promise<ReadonlyArray<string>>
  /** Prepares the next step, for instance by restoring the first layout. It is tried again until it resolves. */
  readonly restore?: () => Promise<unknown>
  /** Runs before each command. With it, clients write only when the judge needs a write. */
  readonly beIdle?: (() => Promise<unknown>) | undefined
  /**
   * The node's command with a setting that does harm, although the node starts and catches up. Undefined for a node
   * without data.
   */
  readonly harmful: (node: Node) => Node["command"] | undefined
  /** Undoes what that setting has left behind. It is tried again until it resolves. */
  readonly afterHarm?: () => Promise<unknown>
  /** The node to decommission. Default: the leader of the last group. */
  readonly leaving?: Node | undefined
  /** Runs after that node has left. */
  readonly afterRemoval?: () => Promise<unknown>
  /** Rejects if data outside the groups is gone, unless the command that has just ended had `--accept-loss` for it. */
  readonly keepsOtherData?: (acceptsLoss: boolean) => Promise<unknown>
}

/** The time that a client gives one request. It outlasts the pause of a handover. */
export const requestMillis = 5000

/** The group's members, without one that was decommissioned. */
export const membersOf = ({ members }: Group): ReadonlyArray<Node> => members.filter(({ isRemoved }) => !isRemoved)

/** Rejects unless exactly one member says that it leads. */
export const leaderOf = async (group: Group): Promise<Node> => {
  const running = membersOf(group).filter(({ pid }) => pid !== undefined)
  const claims = await Promise.all(running.map((node) => group.leads(node).catch(() => false)))
  const [leader, ...others] = running.filter((_, index) => claims[index] === true)
  if (leader === undefined) throw new Error(`${group.name} has no leader`)
  if (others.length > 0)
    throw new Error(`${[leader, ...others].map(({ name }) => name).join(" and ")} all lead ${group.name}`)
  return leader
}
