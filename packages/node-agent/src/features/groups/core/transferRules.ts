/** Decides which agent carries out a manual transfer, and how its outcome is reported. */
import type { PolledGroup } from "../../../engines/groups/core/groupView.ts"
import type { LeaderCause, LeaderChange } from "../history/LeaderChange.ts"
import type { ClusterView } from "./clusterView.ts"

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
