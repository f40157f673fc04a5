/** Sums a dead machine up in one finding: the groups that it affects, and when their repair begins or what it lacks. */
import type { Finding } from "@coterie/election"
import { fewOf, plural, rule, shellLine } from "@coterie/election/rules"
import { nodeOfReplica } from "@coterie/rebalancer/replicas"

import { shortDuration } from "../../../../core/shortDuration.ts"
import { takesReplicas } from "../../scheduler/core/filters.ts"
import type { Round } from "../../scheduler/core/Round.ts"
import { mayActIn } from "../../scheduler/core/selectTasks.ts"
import { type CoordinatedGroup, groupState, workingVoters } from "../../state/core/groupStatus.ts"

interface DeadMachine {
  readonly subject: string
  readonly members: ReadonlyArray<string>
  readonly affected: string
  readonly remedy: string
  readonly explainsAll?: ReadonlyArray<string>
}

export const machineDown = rule({
  code: "replicas.machineDown",
  level: "problem",
  explains: ["member.silent", "agent.down", "replicas.deadAgentVoter"],
  detect: (machines: ReadonlyArray<DeadMachine>) => machines,
  summary: ({ affected, subject }) => `machine ${subject} is down, which affects ${affected}`,
  remedy: ({ remedy }) => remedy,
  page: {
    meaning:
      "A machine of a platform is down. `status` and the web UI show this finding in place of its consequences; `--verbose` and the JSON have them all.",
    seen: "Its agent is dead or has left, and none of its replicas responds.",
    remedy:
      "Start the machine, or wait for the repair. The finding says when that begins, or what it lacks. Take out a machine that is gone for good."
  }
})

/** A machine whose replicas still respond has only lost its agent. */
export const deadMachines = (round: Round): ReadonlyArray<Finding> => {
  const { cluster, plan } = round
  const groups = [...cluster.groups.values()].toSorted((one, other) => (one.group < other.group ? -1 : 1))
  const held = groups.flatMap((group) => group.members.map((member) => ({ group, member })))
  const dead = [...Map.groupBy(held, ({ member }) => member.node ?? "")].filter(
    ([node, all]) => cluster.nodes.get(node)?.state === "dead" && all.every(({ member }) => !member.isUp)
  )
  const lostBy = ({ voters }: CoordinatedGroup) => voters.filter(({ node }) => dead.some(([id]) => id === node)).length
  // Each of these findings covers all groups, so it stays if one of them has another cause.
  const explainsAll = [
    ...(groups.every((one) => workingVoters(one) + lostBy(one) >= (one.wanted ?? 0)) ? ["replicas.tooFew"] : []),
    ...(groups.every((one) => !plan.stranded.has(one.group) || lostBy(one) > 0) ? ["replicas.stranded"] : [])
  ]
  return machineDown.find(
    dead.map(([node, all]) => {
      const affected = [...new Set(all.map(({ group }) => group))]
      const remedy = [...outlook(node, affected, round), ...wayOut(node, round)].join("; ")
      return {
        subject: node,
        members: all.map(({ member }) => member.name),
        affected: named(affected),
        remedy,
        explainsAll
      }
    })
  )
}

/** Without a coordinator, only membership and the engine's findings show a dead machine. */
export const deadMachinesIn = (gone: ReadonlySet<string>, findings: ReadonlyArray<Finding>): ReadonlyArray<Finding> => {
  const unreachable = findings.flatMap(({ code, members }) => (code === "member.silent" ? members : []))
  const running = new Set(findings.flatMap(({ code, subject }) => (code === "agent.missing" ? subject : [])))
  const remedy = "start it; nothing is repaired until the agents have a coordinator"
  return machineDown.find(
    [...Map.groupBy(unreachable, (name) => nodeOfReplica(name, gone) ?? "")]
      .filter(([node]) => gone.has(node) && !running.has(node))
      .map(([subject, members]) => ({
        subject,
        members,
        affected: plural(members.length, "replica"),
        remedy
      }))
  )
}

const named = (groups: ReadonlyArray<CoordinatedGroup>): string =>
  `${groups.length === 1 ? "group" : "groups"} ${fewOf(groups.map(({ group }) => group))}`

/** One clause for each thing that the repairs are waiting for. */
const outlook = (node: string, groups: ReadonlyArray<CoordinatedGroup>, round: Round): ReadonlyArray<string> => {
  const byState = Map.groupBy(groups, (group) => repairState(node, group, round))
  return [...byState].map(
    ([state, some]) =>
      `the repair${byState.size === 1 ? "" : ` of ${named(some)}`} ${state ?? countdown(node, some, round)}`
  )
}

/** Undefined while only `replaceAfter` holds the repair back. */
const repairState = (node: string, group: CoordinatedGroup, { cluster, plan, policy }: Round): string | undefined => {
  if (group.wanted === undefined) return "needs an entry in the registry"
  if (groupState(group) === "unavailable") return "needs a quorum"
  if (cluster.nodes.get(node)?.hasTurn === true) return "waits for its restart, or for coterie restart --cancel"
  if (policy.mode === "advise") return "needs replicas.mode: act"
  if (!mayActIn(group, cluster, policy)) return policy.isPaused ? "waits for coterie resume" : "is on hold"
  if (group.moves.length > 0) return "is in progress"
  const hasSpare = [...cluster.nodes.values()].some(
    (other) => takesReplicas(other) && group.voters.every((voter) => voter.node !== other.id)
  )
  if (!hasSpare) return "needs a spare machine, which coterie join adds"
  if (plan.stranded.has(group.group)) return "finds no suitable machine, as coterie why replicas GROUP explains"
  return group.voters.some((voter) => voter.node === node && !voter.isDead) ? undefined : "is queued"
}

const countdown = (node: string, groups: ReadonlyArray<CoordinatedGroup>, { cluster, now }: Round): string => {
  const since = groups.flatMap(({ progress, voters }) =>
    voters.flatMap((voter) => (voter.node === node ? (progress?.unreachableSince.get(voter.name) ?? now) : []))
  )
  const leftMillis = Math.min(...since) + cluster.replaceMillis - now
  return leftMillis < 1000 || cluster.nodes.get(node)?.isWrittenOff === true
    ? "is about to begin"
    : `begins in ${shortDuration(leftMillis)}`
}

const wayOut = (node: string, { agentVoters, cluster }: Round): ReadonlyArray<string> => {
  if (cluster.nodes.get(node)?.isWrittenOff === true) return []
  const command = agentVoters.includes(node) ? ["replace", node, "--with", "NEW"] : ["decommission", node]
  return [`start ${node}, or if it is gone for good, run ${shellLine(["coterie", ...command, "--dead"])}`]
}
