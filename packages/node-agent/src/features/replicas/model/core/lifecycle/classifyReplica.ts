/**
 * Gives each replica its state at the coordinator, and so decides whether the coordinator may have its data deleted.
 *
 * A replica that has no move, and that its group does not list, is a _stray_. Most strays are leftovers: n3 was down,
 * n4 replaced it, and n3 has returned. But suppose that n1, n2 and n4 were then emptied, and founded the group again
 * under their old names. n3 looks the same, and now has the only copy of the data. So being a stray is never enough. A
 * stray is `Removed` only if it does not contradict the group's identity (`conflicts.ts`), and all of this holds:
 *
 * - Its removal is proven. The chain has recorded the removal, or the replica's node has recorded that a coordinator
 *   withdrew it. For a replica that has joined no id, it is enough that the group still has a majority of the voters
 *   that the replica lists.
 * - Nothing suggests that it has data which the group lacks. It does not form a working cluster with other strays, and
 *   it has seen no later term than the members. In the example, n3's term is later than that of the new cluster.
 * - If it was cancelled before it ever joined, no group lists its address.
 *
 * If the stray's node has lost its records, its term and its last link are unknown, so the recorded removal suffices.
 *
 * Once the group has an identity, any other stray is `Quarantined` or `Orphaned`, and stays on its disk. Until then, no
 * replica is `Removed`. A discard overrides every other state. The coordinator accepts a discard only while the other
 * voters are a sound majority (`operations/discard.ts`).
 *
 * A replica with a tombstone gets no state here, because its own node removes it.
 */
import type { ReplicaIntent } from "@coterie/rebalancer/replicas"

import type { GroupIdentity } from "../../records.ts"
import { keepsMajority } from "../identity.ts"
import type { Reason } from "./Reason.ts"
import { type CoordinatedState, isWithdrawn, type ReportedReplica, votersKnownTo } from "./ReplicaState.ts"

/** What the coordinator knows about the replica's group. */
interface Evidence {
  readonly identity: GroupIdentity | undefined
  /** The results of `conflictOf`, by the replica's name. */
  readonly conflicts: ReadonlyMap<string, Reason>
  /** The moves that are under way. */
  readonly intents: ReadonlyArray<ReplicaIntent>
  /** The replicas that have no move, and that neither the group nor its identity lists. */
  readonly strays: ReadonlyArray<ReportedReplica>
  /** The highest term in which a member follows a leader; undefined if none does. */
  readonly term: number | undefined
  /** Finds a group that still sends its log to the replica's address. */
  readonly groupThatLists: (replica: ReportedReplica) => string | undefined
}

export const classifyReplica = (replica: ReportedReplica, evidence: Evidence): CoordinatedState => {
  const { conflicts, identity, intents, strays } = evidence
  const conflict = conflicts.get(replica.name)
  const intent = intents.find(({ name }) => name === replica.name)
  const isStray = strays.includes(replica)
  if (identity?.discarded.includes(replica.name) === true) return { _tag: "Discarded" }
  if (conflict !== undefined) return { _tag: "Quarantined", reason: conflict, isStray }
  if (intent !== undefined) return { _tag: "Joining", stage: intent.stage }
  if (!isStray || identity === undefined) return { _tag: "Member" }
  const reason = reasonToKeep(replica, identity, evidence) ?? reservedAddressOf(replica, evidence)
  return reason === undefined ? { _tag: "Removed" } : { _tag: "Orphaned", reason }
}

const reasonToKeep = (
  stray: ReportedReplica,
  identity: GroupIdentity,
  { strays, term }: Evidence
): Reason | undefined => {
  const { follows, record } = stray
  const followers = strays.filter((other) => other.follows === follows).map((other) => other.name)
  const hasOwnLeader = follows !== undefined && !identity.members.includes(follows)
  if (hasOwnLeader && keepsMajority(votersKnownTo(stray) ?? [], followers))
    return { _tag: "ownCluster", own: followers, theirs: identity.voters }
  // The members may have been emptied, and have founded the group again under their old names.
  if (term !== undefined && record?.term !== undefined && record.term > term)
    return { _tag: "laterTerm", own: record.term, theirs: term }
  return isRemovalProven(stray, identity) ? undefined : { _tag: "removalUnproven" }
}

const isRemovalProven = (stray: ReportedReplica, { removed, voters }: GroupIdentity): boolean => {
  const { localState, name, record: { joined } = {} } = stray
  if (isWithdrawn(localState)) return true
  // A restored disk image can begin a second branch of the chain. If that branch removes n3 after link 5, but n3 has
  // joined link 7, then n3 has stayed a member of the other branch, and the removal proves nothing.
  if (removed.some((one) => one.name === name && one.lastEpoch >= (joined?.epoch ?? 0))) return true
  return joined === undefined && keepsMajority(votersKnownTo(stray) ?? [], voters)
}

/**
 * A move is cancelled if its new replica gets an address that a group still lists. That replica is kept, because its
 * host would otherwise hand the address out again.
 */
const reservedAddressOf = (stray: ReportedReplica, { groupThatLists }: Evidence): Reason | undefined => {
  const hasNeverJoined = isWithdrawn(stray.localState) && stray.record?.voters === undefined
  const by = hasNeverJoined ? groupThatLists(stray) : undefined
  return by === undefined ? undefined : { _tag: "addressListed", by }
}
