/** Combines membership, the reports and the operators' decisions into the status of each node. */
import type { Member } from "@coterie/membership"

import { isDraining } from "../../../peers/memberLabels.ts"
import { type Contact, isGone } from "./collectReports.ts"
import type { NodeStatus } from "./core/ClusterState.ts"
import type { Backoff } from "./core/GroupProgress.ts"
import type { Decisions } from "./readDecisions.ts"

interface Known {
  readonly members: ReadonlyArray<Member>
  /** Nodes that membership may have forgotten. A replica that has such a name is still ours. */
  readonly earlier: ReadonlySet<string>
  readonly contacts: ReadonlyMap<string, Contact>
  readonly backoffs: ReadonlyMap<string, Backoff>
  readonly decisions: Decisions
  readonly now: number
}

/** A finding outlasts its backoff by this much, so that it stays open while the next attempt runs. */
const lingerMillis = 10_000

/** For this long after its backoff, a node is tried only after the others. */
const distrustMillis = 3_600_000

export const nodeStatuses = (known: Known): ReadonlyMap<string, NodeStatus> => {
  const { drained, inTurn, isTakenOut, writtenOff } = known.decisions
  const members = new Map(known.members.map((member) => [member.id, member]))
  const ids = [...new Set([...members.keys(), ...known.earlier, ...drained])].toSorted()
  const statusOf = (id: string): NodeStatus => {
    const member = members.get(id)
    return {
      id,
      isDrained: drained.has(id),
      hasTurn: inTurn.has(id),
      isWrittenOff: writtenOff.has(id),
      isTakenOut: isTakenOut(id),
      zone: member?.metadata["zone"],
      ...(member === undefined || isGone(member)
        ? { state: "dead", isListed: member !== undefined, isStopping: false, groupReports: nothing }
        : asHeard(member, known))
    }
  }
  return new Map(ids.map((id) => [id, statusOf(id)]))
}

const nothing: NodeStatus["groupReports"] = new Map()

const pendingFailure = (backoff: Backoff | undefined, now: number): NodeStatus["failure"] =>
  backoff === undefined || now > backoff.untilMillis + distrustMillis
    ? undefined
    : { problem: backoff.problem, atMillis: backoff.untilMillis - backoff.forMillis }

const asHeard = (member: Member, { backoffs, contacts, now }: Known) => {
  const contact: Contact = contacts.get(member.id) ?? { state: "unreachable" }
  const { groupReports = nothing, keepsRecords, problem, state } = contact
  const known = {
    isListed: state !== "lacksFeature",
    isStopping: isDraining(member),
    keepsRecords,
    groupReports
  }
  if (member.state !== "alive" || state !== "responds") return { ...known, state: "unreachable" } as const
  const backoff = backoffs.get(member.id)
  const overdue = now - (backoff?.untilMillis ?? -Infinity)
  return {
    ...contact,
    ...known,
    state: problem !== undefined || overdue < 0 ? "failing" : "up",
    failure: pendingFailure(backoff, now),
    problem: problem ?? (overdue < lingerMillis ? backoff?.problem : undefined)
  } as const
}
