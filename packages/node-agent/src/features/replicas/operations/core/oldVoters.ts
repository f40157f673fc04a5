/**
 * A restore must end the majority of a group's old voters before it commits, or they could acknowledge writes that
 * nobody will see.
 */
import { listed } from "@coterie/election/rules"

import { union } from "../../model/core/groupIds.ts"
import { isOutsider } from "../../model/core/lifecycle/endedIds.ts"
import { isGivenUp, mayExist, nodeOfMember, responds } from "../../state/core/ClusterState.ts"
import type { CoordinatedGroup, GroupSnapshot } from "../../state/core/groupStatus.ts"

const currentIn = ({ registered, replicas }: CoordinatedGroup) => replicas.filter((one) => !isOutsider(one, registered))

/** The confirmed voters may lag behind a change of members, so each replica's own list counts too. */
const voterLists = (status: CoordinatedGroup) =>
  [status.identity, ...currentIn(status).map(({ view }) => view)]
    .map((one) => one?.voters ?? [])
    .filter((voters) => voters.length > 0)

/** A voter that is not running may be about to start. */
export const replicasToStop = ({ cluster, status }: GroupSnapshot) => {
  const voters = union(...voterLists(status))
  return currentIn(status).filter(
    ({ isRunning, name, node }) => responds(cluster.nodes.get(node)) && (isRunning || voters.includes(name))
  )
}

/** Why the old group could still serve although these replicas are stopped. */
export const whyStillServing = (
  stopped: ReadonlyArray<{ readonly name: string }>,
  { cluster, status }: GroupSnapshot
): string | undefined => {
  const nodeOf = (name: string) => nodeOfMember(name, cluster.nodes) ?? name
  const couldRun = (name: string) =>
    !stopped.some((one) => one.name === name) &&
    mayExist(status.group, name, cluster) &&
    !isGivenUp(nodeOf(name), cluster)
  const lists = voterLists(status)
  const unread = [...cluster.nodes.values()].filter(({ id, state }) => state !== "up" && !isGivenUp(id, cluster))
  const majority = lists.find((voters) => 2 * voters.filter(couldRun).length > voters.length) ?? []
  const nodes = lists.length === 0 ? unread.map(({ id }) => id) : union(majority.filter(couldRun).map(nodeOf))
  return nodes.length === 0
    ? undefined
    : `group ${status.group} could still serve on ${listed(nodes)}, where Coterie cannot stop it; check the agents there, or switch those machines off and add --voters-gone`
}
