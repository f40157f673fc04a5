/** These rules report groups that clients cannot reach at their port. */
import { listed, rule, type Rule } from "@coterie/election/rules"

import type { Round } from "../../scheduler/core/Round.ts"
import { responds } from "../../state/core/ClusterState.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"
import { groupsThat } from "./groupsThat.ts"

/** Why the node of a voter does not serve the group's port. */
export const portProblem = (
  { group, registered, voters }: CoordinatedGroup,
  { cluster }: Round
): string | undefined => {
  if (registered?.port === undefined) return undefined
  return voters.flatMap(({ node = "" }) => {
    const host = cluster.nodes.get(node)
    if (!responds(host)) return []
    const problem =
      host?.forwarder === undefined
        ? "the agent has no forwarder"
        : host.forwarder.problems.find((one) => one.group === group && one.port === registered.port)?.problem
    return problem === undefined ? [] : `port ${registered.port} on ${node}: ${problem}`
  })[0]
}

const portClosed = rule({
  code: "replicas.portClosed",
  level: "problem",
  detect: groupsThat((group, round) => portProblem(group, round) !== undefined),
  summary: ({ first, named }, round) =>
    `clients cannot reach a voter of ${named} (${first.group}, ${portProblem(first, round)})`,
  page: {
    meaning: "A machine has a voter of the group, but does not pass clients on to it at the group's port.",
    seen: "Another program has the port, or the forwarder cannot start or has no files left.",
    remedy:
      "Stop the other program, or choose another port with `coterie group set --port`. Otherwise read `forwarder/log` in the node's state directory, or raise the limit on open files. The port opens by itself."
  }
})

const portShared = rule({
  code: "replicas.portShared",
  level: "problem",
  detect: ({ cluster }: Round) =>
    [...Map.groupBy(cluster.groups.values(), ({ registered }) => registered?.port)].flatMap(([port, same]) =>
      port === undefined || same.length < 2
        ? []
        : { members: [], subject: `port ${port}`, port, groups: same.map(({ group }) => group).toSorted() }
    ),
  summary: ({ groups, port }) => `the groups ${listed(groups)} have the same port, ${port}`,
  remedy: ({ groups }) => `run coterie group set ${groups[0]} --port PORT`,
  page: {
    meaning: "A client may reach the wrong group.",
    seen: "The registry had lost a group or its port, and the port was given away before the nodes put it back.",
    remedy: "Give one of the groups another port with `coterie group set --port`."
  }
})

export const portRules: ReadonlyArray<Rule<Round>> = [portClosed, portShared]
