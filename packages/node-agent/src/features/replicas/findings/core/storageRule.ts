/** This rule reports replicas that should be defragmented, and cannot be. */
import { rule } from "@coterie/election/rules"

import type { Round } from "../../scheduler/core/Round.ts"

export const cannotDefragment = rule({
  code: "replicas.cannotDefragment",
  level: "problem",
  atStop: "tolerated",
  detect: ({ cluster }: Round) =>
    [...cluster.nodes.values()].flatMap(({ id, storage = [] }) =>
      storage.flatMap(({ group, problem }) =>
        problem === undefined ? [] : { members: [id], subject: `group ${group}`, problem }
      )
    ),
  summary: ({ members: [node], problem, subject }) => `${node} cannot reclaim the free space of ${subject}: ${problem}`,
  page: {
    meaning:
      "A replica's database stays larger than its data, so the group may reach its quota, or go on refusing writes.",
    seen: "The profile has `defragment: true`, but the disk lacks room for a copy of the data, or etcd has refused the request.",
    remedy:
      "Free disk space, or fix the quoted error. A failed attempt is repeated after five minutes, or after 30 s during the alarm NOSPACE."
  }
})
