/**
 * A group's identity tells the real group from a cluster that merely has its name.
 *
 * Say a group has the voters n1, n2 and n3, and n3 restarts with an empty directory. An rqlite replica then founds a
 * cluster of one, and leads it. If the coordinator believed that cluster, n1 and n2 would look like removed members,
 * and it would delete the real data. An id alone does not help, because n3's node still has the id. So does an old disk
 * image.
 *
 * So the identity is a chain of confirmed memberships under a random id. Each change of members adds a link with the
 * next `epoch`. The nodes store only the latest link, beside each replica, and it lists the last 32 members that the
 * chain has lost. These rules must hold:
 *
 * - A reading counts as the group only if it keeps a majority of the last link's voters. A reading of n1, n2 and n4
 *   becomes the next link, whoever made that change. A reading of n3 alone is refused. If the voters changed several
 *   times while no agent coordinated, the record of a member that has followed each change bridges the gap.
 * - A replica is quarantined if it has joined another id, or if its own list of voters has lost its majority in one
 *   jump, as n3's has. It gets no clients and keeps its data, and the group replaces it like a dead member. A replica
 *   that was merely away has an old list but no jump, and is not quarantined.
 * - No replica joins a group's first id before a majority of the voters, or every voter that can, has stored it.
 *   Otherwise the next coordinator could miss the id and make another. A coordinator that finds such an id unjoined
 *   first renews it with its own token. An id from a creation, restore or recovery needs no such wait.
 * - Those three begin a new chain, and a node never goes back to an earlier chain or link (`isLater`). For a group in
 *   the registry, the registry says which id is current.
 *
 * `reconciler/core/confirm.ts` judges a reading, and `reconciler/core/assignments.ts` hands the links to the nodes.
 * `lifecycle/updateRecord.ts` notices a jump on the replica's own node, without a coordinator. `lifecycle/conflicts.ts`
 * finds the replicas that contradict the chain.
 */
import { listed } from "@coterie/election/rules"

import type { GroupIdentity } from "../records.ts"

type Names = ReadonlyArray<string>

/** The members of a cluster, as a majority of its voters has confirmed them. */
export type Confirmed = Pick<GroupIdentity, "addresses" | "members" | "voters">

/** Where a new id comes from: the coordinator's fencing token, its monotonic clock in ms, and a random number. */
export interface Origin {
  readonly token: number | undefined
  readonly now: number
  readonly random: number
}

/**
 * If a node is down for more removals than this, the chain forgets that of its replica, which then waits for an
 * operator.
 */
const removalsMax = 32

/**
 * An ordinary change of members always passes this test. A cluster that was founded anew or recovered from a minority
 * does not.
 */
export const keepsMajority = (before: Names, after: Names): boolean =>
  2 * before.filter((name) => after.includes(name)).length > before.length

/** Whether two lists of voters can be those of one cluster at about the same time. */
export const agree = (one: Names, other: Names): boolean => keepsMajority(one, other) && keepsMajority(other, one)

/**
 * Whether the chain may once have had the voters that this replica lists. An emptied or recovered replica lists others,
 * or itself among fewer than three. A learner of a growing group lists fewer too, but not itself.
 */
export const mayHaveHad = ({ members, removed }: GroupIdentity, voters: Names, replica: string): boolean =>
  (voters.length >= 3 || (voters.length > 0 && !voters.includes(replica))) &&
  voters.every((name) => members.includes(name) || removed.some((one) => one.name === name))

export const isOnlyVoter = (replica: string, voters: Names | undefined): boolean =>
  voters?.length === 1 && voters[0] === replica

/**
 * Whether the replica lists itself as the only voter of a group that has grown since. Every group begins with one
 * voter, say n1. A disk image of n1 from that time has the current id and shows no jump, yet it elects itself and
 * accepts writes.
 */
export const hasOutgrown = (identity: GroupIdentity | undefined, replica: string, voters: Names | undefined): boolean =>
  isOnlyVoter(replica, voters) && identity !== undefined && identity.voters.length >= 3

export const areSame = (one: Names, other: Names): boolean =>
  one.length === other.length && one.every((name) => other.includes(name))

/** A later id supersedes an earlier one, and a later link of one chain an earlier link. */
export const isLater = (one: GroupIdentity, other: GroupIdentity): boolean =>
  (one.id === other.id
    ? one.epoch - other.epoch
    : one.token - other.token || one.serial - other.serial || (one.id > other.id ? 1 : -1)) > 0

/** Begins a chain, which supersedes `latest`. */
export const newIdentity = (
  confirmed: Confirmed,
  latest: GroupIdentity | undefined,
  { now, random, token = 0 }: Origin
): GroupIdentity => ({
  id: Math.abs(random).toString(16).padStart(14, "0"),
  token: Math.max(token, latest?.token ?? 0),
  serial: Math.max(Math.floor(now), (latest?.serial ?? 0) + 1),
  epoch: 1,
  ...confirmed,
  removed: [],
  discarded: []
})

/**
 * The next link, or the same one if nothing has changed. `exists` says whether a discarded replica may still be on its
 * node.
 */
export const nextIdentity = (
  before: GroupIdentity,
  confirmed: Confirmed,
  exists: (name: string) => boolean
): GroupIdentity => {
  const { members } = confirmed
  const discarded = before.discarded.filter((name) => members.includes(name) || exists(name))
  const isSame = (key: keyof Confirmed) => areSame(before[key], confirmed[key])
  if (isSame("voters") && isSame("members") && isSame("addresses") && areSame(discarded, before.discarded))
    return before
  const removed = [...before.removed, ...before.members.map((name) => ({ name, lastEpoch: before.epoch }))].filter(
    ({ name }) => !members.includes(name)
  )
  return { ...before, ...confirmed, epoch: before.epoch + 1, removed: removed.slice(-removalsMax), discarded }
}

export const withDiscarded = (before: GroupIdentity, name: string): GroupIdentity =>
  before.discarded.includes(name)
    ? before
    : { ...before, epoch: before.epoch + 1, discarded: [...before.discarded, name].slice(-removalsMax) }

/** Takes these removals out of the chain, so that it no longer justifies deleting those replicas. */
export const withoutRemovalOf = (before: GroupIdentity, names: Names): GroupIdentity => {
  const removed = before.removed.filter(({ name }) => !names.includes(name))
  return removed.length === before.removed.length ? before : { ...before, epoch: before.epoch + 1, removed }
}

/** Such as "the voters n1, n2 and n3". */
export const theVoters = (voters: Names): string =>
  voters.length === 1 ? `only the voter ${voters[0]}` : `the voters ${listed(voters.toSorted())}`

export const latestOf = (all: ReadonlyArray<GroupIdentity | undefined>): GroupIdentity | undefined =>
  all.reduce((best, one) => (best === undefined || (one && isLater(one, best)) === true ? one : best), undefined)
