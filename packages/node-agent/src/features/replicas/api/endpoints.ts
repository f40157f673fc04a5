/** Lists the addresses for a group's clients. It asks the nodes, so it works without a coordinator. */
import { type Member, Membership } from "@coterie/membership"
import { Effect } from "effect"

import { EngineUnavailable, NotThere } from "../../../api/problems.ts"
import { isUnlisted } from "../../../peers/agents/keepList.ts"
import { PeerNetwork } from "../../../peers/PeerNetwork.ts"
import { endOf } from "../model/core/lifecycle/endedIds.ts"
import { isAdvertised, isBeingCreated, knowledgeOf } from "../model/core/lifecycle/mayServe.ts"
import { noSuchGroup } from "../model/errors.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import { isGone } from "../state/collectReports.ts"
import { holdOfReplicas } from "../state/core/holds.ts"
import type { LastReports } from "../state/lastReports.ts"

/** However many clients ask, a node is asked at most this often. */
const maxAgeMillis = 250

/**
 * Returns whether the other agents have taken this one off their list. It then hears of no move, so it gives out no
 * address.
 */
export const makeIsReplaced = Effect.map(
  Effect.service(PeerNetwork),
  ({ agents }) =>
    () =>
      isUnlisted(agents)
)

export const makeEndpoints = Effect.fnUntraced(function* (
  { ends, marks }: NodeCalls,
  { replicasOf, reportOf }: LastReports
) {
  const { members, self } = yield* Membership
  const isReplaced = yield* makeIsReplaced
  const currentReport = (member: Member) =>
    isGone(member)
      ? Effect.undefined
      : reportOf(member.id, (last) => ({ maxAgeMillis: (last.responds ? 1 : 4) * maxAgeMillis }))
  return Effect.fnUntraced(function* (group: string) {
    if (isReplaced()) return yield* unavailable(`${self} is not one of the platform's agents now; ask another agent`)
    const reports = yield* Effect.forEach(yield* members, currentReport, { concurrency: "unbounded" })
    const current = reports.flatMap((report) => (report?.responds === true ? [report] : []))
    const all = replicasOf(group).filter((one) => endOf(one, ends) !== "deleted")
    const known = knowledgeOf(all, ends)
    const reported = current.flatMap(({ groupReports }) => groupReports.get(group)?.replicas ?? [])
    const endpoints = reported
      .filter((replica) => isAdvertised(replica, known, marks.current()))
      .map(({ follows, name, node, url }) => ({ node, name, url, isLeader: follows === name }))
      .toSorted((one, other) => +other.isLeader - +one.isLeader || (one.name < other.name ? -1 : 1))
    if (endpoints.length > 0) return { group, id: known.identity?.id, endpoints }
    if (all.length === 0)
      return yield* current.length === reports.length
        ? noSuchGroup(group)
        : new NotThere({ detail: `no node that responds has a replica of group ${group}` })
    return yield* unavailable(
      all.every((one) => isBeingCreated(one, known))
        ? `group ${group} is still being created`
        : (holdOfReplicas(reported.filter((one) => endOf(one, ends) === undefined)) ??
            `no voter of group ${group} runs on a node that responds; coterie why replicas ${group} says more`)
    )
  })
})

const unavailable = (detail: string) => new EngineUnavailable({ detail })
