/**
 * Finds the client address of a group's leader. Only the nodes of its replicas are asked, so this works without a
 * coordinator.
 */
import { Membership } from "@coterie/membership"
import { nodeOfReplica } from "@coterie/rebalancer/replicas"
import { Duration, Effect } from "effect"

import type { LocateLeaders } from "../../groups/Groups.ts"
import type { Settings } from "../config.ts"
import { isAdvertised, knowledgeOf } from "../model/core/lifecycle/mayServe.ts"
import { type ReportedReplica, votersKnownTo } from "../model/core/lifecycle/ReplicaState.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import type { LastReport, LastReports } from "../state/lastReports.ts"
import { makeIsReplaced } from "./endpoints.ts"

/** A node is asked at most this often for a replica that its last report does not show as the leader. */
const missMillis = 1000

export const makeLocateLeaders = Effect.fnUntraced(function* (
  nodes: NodeCalls,
  reports: LastReports,
  settings: Settings
) {
  const { members, self } = yield* Membership
  const replicaAt = makeReplicaFinder(reports, settings)
  const isReplaced = yield* makeIsReplaced
  const serves = (replica: ReportedReplica) =>
    !isReplaced() &&
    isAdvertised(replica, knowledgeOf(reports.replicasOf(replica.group), nodes.ends), nodes.marks.current())
  /**
   * For a leader that no report shows, a local voter that may serve must list it. A group outside the platform has no
   * such voter.
   */
  const isVouchedFor = Effect.fnUntraced(function* (group: string, leader: string, node: string) {
    const { groupReports } = yield* reports.reportOf(self, () => ({ maxAgeMillis: missMillis }))
    const own = groupReports.get(group)?.replicas ?? []
    // The platform adds a suffix to the node's name.
    if (own.length === 0) return leader === node && !isReplaced()
    return own.some((one) => serves(one) && votersKnownTo(one)?.includes(leader) === true)
  })
  const locate: LocateLeaders = Effect.fnUntraced(function* (groups) {
    const states = new Map((yield* members).map(({ id, state }) => [id, state]))
    const find = (group: string, name: string) => {
      const node = nodeOfReplica(name, states) ?? ""
      return states.get(node) === "alive" ? replicaAt(node, group, name) : Effect.undefined
    }
    /** A quarantined replica's record names the voters of the real group. */
    const realLeader = Effect.fnUntraced(function* (group: string, quarantined: ReportedReplica | undefined) {
      const names = (quarantined?.record?.identity?.voters ?? []).filter((name) => name !== quarantined?.name)
      const voters = yield* Effect.forEach(names, (name) => find(group, name), { concurrency: "unbounded" })
      const real = voters.find((one) => one !== undefined && leads(one) && serves(one))
      return { leader: real?.name, leaderNode: real?.node, leaderUrl: real?.url, term: real?.view?.term }
    })
    return yield* Effect.forEach(
      groups,
      Effect.fnUntraced(function* (row) {
        const { group = "", leader } = row
        const node = leader === undefined ? undefined : nodeOfReplica(leader, states)
        if (leader === undefined || node === undefined) return row
        if (states.get(node) !== "alive") return { ...row, leader: undefined }
        const replica = yield* find(group, leader)
        // A load balancer's probe must not wait for the next poll.
        const isProbe = groups.length === 1 && node === self
        if (
          (replica === undefined ? yield* isVouchedFor(group, leader, node) : serves(replica)) &&
          !(isProbe && (yield* nodes.isBarredNow({ group, name: leader })))
        )
          return { ...row, leaderNode: node, leaderUrl: replica?.url }
        return {
          ...row,
          ...("isLeader" in row && { isLeader: false }),
          ...(yield* realLeader(group, replica))
        }
      }),
      { concurrency: "unbounded" }
    )
  })
  return locate
})

const leads = ({ follows, name }: ReportedReplica): boolean => follows === name

/**
 * Returns a function that finds a replica in its node's report. A replica that has begun to lead may have been emptied,
 * so its node reads it again.
 */
const makeReplicaFinder =
  ({ reportOf }: LastReports, settings: Settings) =>
  (node: string, group: string, name: string) => {
    const find = ({ groupReports }: LastReport) =>
      groupReports.get(group)?.replicas.find((replica) => replica.name === name)
    const wanted = (last: LastReport) => {
      const replica = find(last)
      return replica !== undefined && leads(replica)
        ? { maxAgeMillis: Duration.toMillis(settings().interval) }
        : { maxAgeMillis: missMillis, refresh: replica && group }
    }
    return Effect.map(reportOf(node, wanted), find)
  }
