/**
 * The rules about replicas share these functions. A finding names several groups at once, because one dead node affects
 * many.
 */
import { fewOf } from "@coterie/election/rules"

import { isSuspended } from "../../model/core/groupSettings.ts"
import type { Round } from "../../scheduler/core/Round.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"

/** An election or a busy engine holds a group up for less than this. */
const lastingMillis = 10_000

/** One case for all groups that fit. A suspended group has a finding of its own. */
export const groupsThat = (fits: (group: CoordinatedGroup, round: Round) => boolean) => (round: Round) => {
  const groups = [...round.cluster.groups.values()].filter(
    (group) => !isSuspended(group.registered) && fits(group, round)
  )
  const names = groups.map(({ group }) => group).toSorted()
  const first = groups.find(({ group }) => group === names[0])
  if (first === undefined) return []
  const isOne = names.length === 1
  return [{ members: [], first, isOne, named: `${isOne ? "group" : "groups"} ${fewOf(names)}` }]
}

export const hasLasted = ({ progress }: CoordinatedGroup, { now }: Round) =>
  progress === undefined || now - progress.stepSince >= lastingMillis
