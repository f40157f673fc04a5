/** These rules report problems of groups, moves and hosts. */
import { fewOf, type Rule, rule } from "@coterie/election/rules"

import { about, agentDown } from "../../../../runtime/status/core/rules.ts"
import { endOf } from "../../model/core/lifecycle/endedIds.ts"
import { deleteLine, recoverFrom } from "../../operations/core/commandLines.ts"
import type { Round } from "../../scheduler/core/Round.ts"
import { type CoordinatedGroup, groupState, workingVoters } from "../../state/core/groupStatus.ts"
import { backupRules } from "./backupRules.ts"
import { groupsThat, hasLasted } from "./groupsThat.ts"
import { healthRules } from "./healthRules.ts"
import { marginRules } from "./marginRules.ts"
import { obstacleOf } from "./overview.ts"
import { portRules } from "./portRules.ts"
import { registryRules } from "./registryRules.ts"
import { rebuildAdvice } from "./remedies.ts"
import { cannotDefragment, cannotRun, identityRules, outdated, wrongVersion } from "./replicaRules.ts"
import { settingsRules } from "./settingsRules.ts"
import { tenantRules } from "./tenantRules.ts"

/** A move without progress for this long is reported, long before it is given up. */
const stuckMillis = 60_000

const act = ({ policy }: Round) => (policy.mode === "advise" ? "set replicas.mode: act" : undefined)

export const noCoordinator = rule({
  code: "replicas.noCoordinator",
  level: "problem",
  detect: (detail: string) => [{ members: [], detail }],
  summary: ({ detail }) => `the replicas are not checked or moved: ${detail}`,
  page: {
    meaning: "No agent is coordinating the replicas. The groups keep running, but none is repaired.",
    seen: "The agents have no leader, or their leader has not yet read the reports, the drains and the wanted groups.",
    remedy: "Start a majority of the agents' voters. A new leader needs a few seconds."
  }
})

export const hostFailing = rule({
  code: "replicas.hostFailing",
  level: "problem",
  detect: ({ cluster }: Round) =>
    [...cluster.nodes.values()].flatMap(({ id, problem }) =>
      problem === undefined ? [] : [{ ...about(id), problem }]
    ),
  summary: ({ problem, subject }) => `${subject} gets no replicas for now: ${problem}`,
  page: {
    meaning:
      "A node cannot be relied on to run replicas. It keeps those that it has, gets no new ones, and deletes none.",
    seen: "A method of its `ReplicaHost` threw, timed out or returned an invalid result, its agent cannot write to its disk, or a move to it was given up.",
    remedy:
      "Fix the error that the finding names. The coordinator tries again after 10 s, and then at longer intervals."
  }
})

/** A voter that responds, on a node whose host has just listed its replicas without it. */
const omittedVoter = ({ replicas, progress, voters }: CoordinatedGroup, { cluster }: Round) =>
  progress?.reading &&
  voters.find(
    ({ isUp, name, node = "" }) =>
      isUp && cluster.nodes.get(node)?.state === "up" && !replicas.some((replica) => replica.name === name)
  )

const notListed = rule({
  code: "replicas.notListed",
  level: "problem",
  detect: groupsThat((group, round) => omittedVoter(group, round) !== undefined && hasLasted(group, round)),
  summary: ({ first, named }, round) =>
    `a host's list() omits a running voter of ${named} (${first.group}: ${omittedVoter(first, round)?.name})`,
  page: {
    meaning:
      "A replica is running, and its own host does not know it. Its agent cannot watch it, stop it or delete it.",
    seen: "A voter that is named after a node responds, and `list` of that node's `ReplicaHost` omits it.",
    remedy: "Make `list` return every replica on the node, with its name in the engine."
  }
})

const wantedFailing = rule({
  code: "replicas.wantedFailing",
  level: "problem",
  detect: ({ coordinator, wantedProblem }: Round) =>
    wantedProblem === undefined ? [] : [{ members: [], text: `on ${coordinator}, ${wantedProblem}` }],
  summary: ({ text }) => text,
  page: {
    meaning:
      "The coordinator does not know how many replicas some groups should have. It uses the last list that it got, and leaves other groups alone.",
    seen: "`wanted` of the coordinator's `ReplicaHost` threw, timed out or returned an invalid result.",
    remedy: "Fix the error that the finding names. A group must want 3 to 15 replicas."
  }
})

const isReady = ({ registered }: CoordinatedGroup) => registered?.founding === undefined

const unavailable = rule({
  code: "replicas.unavailable",
  level: "problem",
  detect: groupsThat(
    (group, round) => isReady(group) && groupState(group) === "unavailable" && hasLasted(group, round)
  ),
  summary: ({ first, named }) =>
    `${named} cannot be read or repaired (${first.group}: ${obstacleOf(first) ?? "it has no leader"})`,
  page: {
    meaning:
      "A wanted group has no leader that a majority confirms, or no replica at all. Its members cannot be changed. Other groups go on.",
    seen: "No agent that holds a replica can read the group's members.",
    remedy:
      "Start the nodes of its voters. If they are lost, run `coterie group recover`. With a custom host, first recover one survivor with the engine's own tools, and bootstrap a new group yourself."
  }
})

const tooFew = rule({
  code: "replicas.tooFew",
  level: "problem",
  detect: groupsThat(
    (group) => isReady(group) && groupState(group) !== "unavailable" && workingVoters(group) < (group.wanted ?? 0)
  ),
  summary: ({ isOne, named }) => `${named} ${isOne ? "has" : "have"} fewer working voters than wanted`,
  remedy: ({ first }) => `coterie why replicas ${first.group} says what happens next`,
  page: {
    meaning: "A group survives fewer failures than it should.",
    seen: "A voter does not respond, or the group has fewer voters than the host's `wanted` says.",
    remedy:
      "Start the voter. With `replicas.mode: act`, the agents replace a voter whose node is dead or drained after `replicas.replaceAfter`."
  }
})

const tooMany = rule({
  code: "replicas.tooMany",
  level: "problem",
  detect: groupsThat(({ intents, voters, wanted = Infinity }) => voters.length > wanted && intents.length === 0),
  summary: ({ isOne, named }) => `${named} ${isOne ? "has" : "have"} more voters than wanted`,
  remedy: (_, round) => act(round),
  page: {
    meaning:
      "A group has a surplus voter, which makes its quorum larger. A replaced rqlite node that restarts with `-join` causes this.",
    seen: "The group has more voters than the host's `wanted` says, and no move is in progress.",
    remedy: "With `replicas.mode: act`, the agents remove a voter once all others have caught up."
  }
})

const stranded = rule({
  code: "replicas.stranded",
  level: "problem",
  detect: groupsThat(({ group }, { plan }) => plan.stranded.has(group)),
  summary: ({ named }) => `no node can take a new replica of ${named}`,
  remedy: ({ first }) => `add a node, or see coterie why replicas ${first.group} for what rules the others out`,
  page: {
    meaning: "A group needs a new replica, and keeps the voters that it has.",
    seen: "Every node that has no replica of the group is dead, drained, restarting or failing, lacks its profile, or has no room on its disk.",
    remedy: "Add a node, or fix the cause that `coterie why replicas` names."
  }
})

const stuck = rule({
  code: "replicas.stuck",
  level: "problem",
  detect: groupsThat((group, round) => {
    const { progress } = group
    if (progress === undefined || progress.kind === "Unreadable") return false
    const isStalled = round.now - (progress.move?.progressAt ?? round.now) >= stuckMillis
    return isStalled || (obstacleOf(group) !== undefined && hasLasted(group, round))
  }),
  summary: ({ first, isOne, named }) =>
    `${named} ${isOne ? "is" : "are"} stuck (${first.group}: ${obstacleOf(first) ?? first.progress?.summary})`,
  remedy: ({ first }) => rebuildAdvice(first),
  page: {
    meaning: "A group's next step cannot be taken.",
    seen: "The step has been unsafe or refused for 10 s, or a move has shown no progress for a minute.",
    remedy:
      "Fix the cause that the finding names. `coterie group discard` rebuilds a damaged voter. A move is cancelled after `replicas.giveUpAfter` without progress."
  }
})

export const deadAgentVoter = rule({
  code: "replicas.deadAgentVoter",
  level: "problem",
  explains: [agentDown.code, "agent.missing"],
  detect: ({ agentVoters, cluster }: Round) =>
    agentVoters.filter((id) => (cluster.nodes.get(id)?.state ?? "dead") === "dead").map(about),
  summary: ({ subject }) =>
    `agent ${subject} is down, and no other agent has taken its vote in the agents' own election`,
  remedy: ({ subject }) => `start it, or run coterie replace ${subject} --with NEW --dead`,
  page: {
    meaning:
      "A dead node still has a vote in the agents' own election. Without a majority of those voters, nothing is repaired. With the built-in host, the vote moves to a spare after `replicas.replaceAfter`.",
    seen: "Membership has declared a voter of the agents dead, or it has left. A voter that `coterie recover-quorum` has dropped counts until it is replaced.",
    remedy: "Start the agent. If its node is gone for good, give its vote to another agent with `coterie replace`."
  }
})

const modesDiffer = rule({
  code: "replicas.modesDiffer",
  level: "problem",
  detect: ({ cluster, policy }: Round) => {
    const others = [...cluster.nodes.values()].filter(({ mode = policy.mode }) => mode !== policy.mode)
    return others.length === 0 ? [] : [{ members: [], others: others.map(({ id }) => id) }]
  },
  summary: ({ others }, { coordinator, policy }) =>
    `replicas.mode is ${policy.mode} on the coordinator ${coordinator}, but not on ${fewOf(others)}`,
  remedy: "give every agent the same mode, and run coterie reload for each",
  page: {
    meaning: "Only the coordinator's mode counts, so repairs may begin or end when another agent takes over.",
    seen: "The agents report different values of `replicas.mode`.",
    remedy: "Give every agent the same mode."
  }
})

const unmanaged = rule({
  code: "replicas.unmanaged",
  level: "note",
  detect: groupsThat(({ wanted }) => wanted === undefined),
  summary: ({ named }, { cluster }) =>
    `${cluster.entries === undefined ? "the host's wanted()" : "the registry"} omits ${named}, so nothing is moved or deleted there`,
  remedy: ({ first: { group, replicas } }, { cluster }) => {
    const [replica] = replicas
    if (replica?.spec === undefined) return undefined
    return endOf(replica, cluster.ends) === "deleted"
      ? `${group} has been deleted; ${deleteLine(group)} removes what is left on ${replica.node}`
      : `to keep its data, start its other nodes or run ${recoverFrom(group, replica.name)}; otherwise run ${deleteLine(group)}`
  },
  page: {
    meaning: "Nodes hold replicas of a group that is not wanted. Coterie never deletes a group.",
    seen: "A host's `list` has the group, and the coordinator's `wanted` does not.",
    remedy:
      "Name the group in `wanted`, or delete its replicas yourself. With the built-in host, `coterie group recover` adopts a replica, and `coterie group delete` removes it."
  }
})

const foreignMember = rule({
  code: "replicas.foreignMember",
  level: "note",
  detect: groupsThat(({ intents, members }) => intents.length === 0 && members.some(({ node }) => node === undefined)),
  summary: ({ first, named }) =>
    `a member of ${named} is named after no node, and is never changed (${first.members.find(({ node }) => node === undefined)?.name})`,
  page: {
    meaning:
      "A group has a member that Coterie does not manage, such as a read-only node. If it votes, it counts towards the wanted number.",
    seen: "Its name is neither that of a known node, nor such a name with a suffix of Coterie's, as in `n1.3fa2c01b`.",
    remedy: "None, if that is intended. Otherwise remove the member with the engine's own tool."
  }
})

export const replicasRules: ReadonlyArray<Rule<Round>> = [
  hostFailing,
  cannotRun,
  wrongVersion,
  notListed,
  wantedFailing,
  unavailable,
  ...identityRules,
  ...healthRules,
  tooFew,
  tooMany,
  stranded,
  stuck,
  ...settingsRules,
  ...registryRules,
  ...portRules,
  ...tenantRules,
  ...backupRules,
  cannotDefragment,
  outdated,
  deadAgentVoter,
  ...marginRules,
  modesDiffer,
  unmanaged,
  foreignMember
]
