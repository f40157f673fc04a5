/** Whether the Sentinels of a group could fail it over. */
import type { ReplicaCopy } from "@coterie/election"
import { quorumSize } from "@coterie/election/rules"

import { isOngoing, voteCommand } from "../../../valkey/driver/core/aclLog.ts"
import {
  type Group,
  instanceIn,
  isAt,
  isFailingOver,
  isUp,
  membersOf,
  type Sentinel,
  type View,
  type WatchedServer
} from "./facts.ts"

/** A failover needs both `quorum` and a majority of all known Sentinels, dead ones included. */
export const votesNeeded = ({ sentinels, views }: Group): number =>
  Math.max(quorumSize(sentinels.length), ...views.map(({ quorum }) => quorum))

const misses = (view: View, member: Sentinel | WatchedServer): boolean => {
  const instance = instanceIn(view, member)
  // A Sentinel never lists the replica of a replica, but it should know every peer.
  return instance === undefined ? !("primaryId" in member) : !isUp(instance)
}

/** Whether the member answers us, though none of the Sentinels can reach it. */
export const isUnreached = ({ views }: Group, member: Sentinel | WatchedServer): boolean => {
  const others = views.filter(({ of }) => of !== member)
  return member.answer !== undefined && others.length > 0 && others.every((view) => misses(view, member))
}

/** The members that this Sentinel cannot reach, though we and another Sentinel can. */
export const missedBy = (group: Group, sentinel: Sentinel): ReadonlyArray<string> => {
  const view = group.views.find(({ of }) => of === sentinel)
  if (view === undefined) return []
  return [...membersOf(group), ...group.sentinels]
    .filter((member) => member !== sentinel && member.answer !== undefined)
    .filter((member) => misses(view, member) && !isUnreached(group, member))
    .map(({ address }) => address)
}

/** The user to whom this Sentinel refuses its vote, if the other Sentinels log in as such a user. */
export const refusedVoter = ({ answer }: Sentinel): string | undefined =>
  answer?.peerUsers?.find(({ mayVote }) => !mayVote)?.name ??
  answer?.refusals?.find((refusal) => refusal.command === voteCommand && isOngoing(refusal))?.user

/** Once the Sentinels agree that a primary is down, the election takes at most 10 s, and the promotion a few more. */
export const failOverMillis = ({ views }: Group): number =>
  Math.max(0, ...views.map(({ downAfterMillis }) => downAfterMillis)) + 15_000

/** Whether the Sentinels have had the time for a failover. They go on trying, but an operator should no longer wait. */
export const isOverdue = (group: Group): boolean =>
  group.views.some(
    ({ downAfterMillis, primary: { downMillis = 0 } }) => downAfterMillis + downMillis > failOverMillis(group)
  )

/** A Sentinel that refuses us may still vote, and then its peers say so. */
export const voterState = (group: Group, sentinel: Sentinel): ReplicaCopy["state"] => {
  const { answer, failure } = sentinel
  if (answer === undefined) {
    const isReported = group.views.some((view) => isUp(instanceIn(view, sentinel)))
    const mayRun = group.views.length === 0 && ["certificate", "login"].includes(failure?.cause ?? "")
    return isReported || mayRun ? "unknown" : "down"
  }
  const { primary, views } = group
  const named = views.find(({ of }) => of === sentinel)?.primary.address
  const isInformed = isAt(primary, named) || (named !== undefined && views.some(isFailingOver))
  // One that takes the primary for dead still votes.
  const isCutOff = isUnreached(group, sentinel) || missedBy(group, sentinel).some((name) => name !== primary.name)
  // Sentinels with the same id have one vote.
  const isCopy = group.sentinels.find((other) => other.answer?.id === answer.id) !== sentinel
  const obstacles = [answer.isTilted, !isInformed, isCutOff, isCopy, refusedVoter(sentinel) !== undefined]
  return obstacles.includes(true) ? "cutOff" : "current"
}

/** Whether enough Sentinels are known to be ready for a failover. */
export const hasQuorum = (group: Group): boolean =>
  group.sentinels.filter((sentinel) => voterState(group, sentinel) === "current").length >= votesNeeded(group)
