/** The rules about replicas share these functions. A finding names several groups at once, because one dead node affects many. */
import { fewOf } from "@coterie/election/rules"

import type { Round } from "./overview.ts"
import type { GroupPicture } from "./picture.ts"

/** An election or a busy engine holds a group up for less than this. */
const patienceMillis = 10_000

/** One case for all groups that fit. */
export const groupsThat = (fits: (group: GroupPicture, round: Round) => boolean) => (round: Round) => {
  const groups = [...round.picture.groups.values()].filter((group) => fits(group, round))
  const names = groups.map(({ group }) => group).toSorted()
  const first = groups.find(({ group }) => group === names[0])
  if (first === undefined) return []
  const isOne = names.length === 1
  return [{ members: [], first, isOne, named: `${isOne ? "group" : "groups"} ${fewOf(names)}` }]
}

export const hasLasted = ({ track }: GroupPicture, { now }: Round) =>
  track === undefined || now - track.stepSince >= patienceMillis
