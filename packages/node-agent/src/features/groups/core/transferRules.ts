import { listed } from "@coterie/election/rules"

import { groupPhrase } from "../../../core/groupPhrase.ts"
import type { ClusterView } from "../../../engines/EngineHealth.ts"
import { nodesOfReplica, type PolledGroup, type PolledReplica } from "../../../engines/groups/core/polledGroups.ts"
import type { LeaderCause, LeaderChange } from "../history/LeaderChange.ts"

/** Decides which replica a manual transfer means, which agent carries it out, and how its outcome is reported. */

export interface Neighbour {
  readonly id: string
  readonly address: string | undefined
  readonly isDraining: boolean
}

export interface Fit {
  readonly _tag: "Fit"
  readonly replica: string
}

/** The target cannot lead. `reason` is a code for scripts. */
export interface Unfit {
  readonly _tag: "Unfit"
  readonly reason: "unknownMember" | "notEligible" | "notAlive" | "draining"
  readonly detail: string
}

/** Finds the replica that has this name, else the one beside the agent of this name. The leader itself is fit. */
export const findTarget = (
  { copies, leader, name: group }: PolledGroup,
  name: string,
  members: ReadonlyArray<Neighbour>
): Fit | Unfit => {
  const nodesOf = nodesOfReplica(members)
  const found =
    copies.find(({ member }) => member === name) ?? copies.find((replica) => nodesOf(replica).includes(name))
  const drains = (replica: PolledReplica) =>
    members.find(({ id, isDraining }) => isDraining && nodesOf(replica).includes(id))

  const others = copies.filter(
    (replica) =>
      replica !== found &&
      replica.canLead &&
      replica.member !== leader &&
      replica.state !== "down" &&
      drains(replica) === undefined
  )
  const unfit = (reason: Unfit["reason"], detail: string): Unfit => {
    const choice =
      others.length === 0
        ? ""
        : `; choose ${listed(
            others.map(({ member }) => member),
            "or"
          )}`
    return { _tag: "Unfit", reason, detail: `${detail}${choice}` }
  }
  if (found === undefined) return unfit("unknownMember", `${name} has no replica of ${groupPhrase(group)}`)
  const { canLead, member: id, state } = found
  if (!canLead) return unfit("notEligible", `${id} has no vote in ${groupPhrase(group)}`)
  if (state === "down") return unfit("notAlive", `${id} does not answer: start it`)
  const draining = drains(found)
  return draining === undefined || id === leader
    ? { _tag: "Fit", replica: id }
    : unfit("draining", `${draining.id} is draining and would give leadership up again`)
}

/** Whether the name is that of a live agent that has not yet said which replica is its own, as just after a start. */
export const isUnheard = ({ groups, observations }: ClusterView, name: string, state: string | undefined): boolean =>
  (state === "alive" || state === "suspect") &&
  !groups.some(({ copies }) => copies.some(({ member }) => member === name)) &&
  observations.every(({ agent }) => agent !== name)

export interface TransferRoute {
  /** The replica beside this agent. */
  readonly from: string | undefined
  /**
   * Whether the agents see another replica lead. Its agent then takes the request if the local engine node does not
   * answer.
   */
  readonly isLedElsewhere: boolean
  /** Whether to forward without asking the local engine node, because it hung a moment ago. */
  readonly skipsEngine: boolean
}

/** The local engine node is asked first if it can be: it knows of a new leader before the agents have told each other. */
export const routeTransfer = ({ groups, observations }: ClusterView, group: string, self: string): TransferRoute => {
  const view = groups.find(({ name }) => name === group)
  const from = view?.copies.find(({ agents }) => agents.includes(self))?.member
  const isLedElsewhere = view?.leader !== undefined && view.leader !== from
  const own = observations.find(({ agent }) => agent === self)
  const hasFailed = (own?.trouble ?? own?.groups.find((known) => known.group === group)?.trouble) !== undefined
  return { from, isLedElsewhere, skipsEngine: isLedElsewhere && hasFailed }
}

/** The other agent that can transfer what this replica leads; undefined if it has none. */
export const agentOfLeader = ({ copies }: PolledGroup, leader: string, self: string): string | undefined =>
  copies.find(({ member }) => member === leader)?.agents.find((id) => id !== self)

/** How the engine's refusals are answered, by their tag. One that is not listed means that the engine is unavailable. */
export const engineRefusals: Readonly<
  Record<string, { readonly kind: "conflict" | "unfit"; readonly reason: string }>
> = {
  NotLeader: { kind: "conflict", reason: "notLeader" },
  AlreadyLeader: { kind: "conflict", reason: "alreadyLeads" },
  TransferInProgress: { kind: "conflict", reason: "handingOver" },
  StaleTerm: { kind: "conflict", reason: "staleTerm" },
  Unsupported: { kind: "conflict", reason: "unsupported" },
  UnknownTarget: { kind: "unfit", reason: "unknownMember" },
  NotEligible: { kind: "unfit", reason: "notEligible" }
}

/** Who leads after a transfer. */
export interface TransferResult {
  readonly outcome: "moved" | "movedElsewhere" | "unchanged" | "unknown"
  readonly leader?: string | undefined
  readonly term?: number | undefined
}

/**
 * The entry for the history; undefined if no new leader was seen. Only a transfer that reached its target has the
 * operator as its cause.
 */
export const changeAfter = (
  { leader, outcome, term }: TransferResult,
  { cause, from, group }: { readonly cause: LeaderCause; readonly from: string | undefined; readonly group: string }
): LeaderChange | undefined =>
  outcome === "unchanged" || leader === undefined || leader === from
    ? undefined
    : {
        group,
        ...(from === undefined ? {} : { from }),
        to: leader,
        ...(term === undefined ? {} : { term }),
        ...(outcome === "moved" ? { cause } : {})
      }
