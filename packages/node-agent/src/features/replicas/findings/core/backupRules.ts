/** These rules report missing backups. None of them holds up a restart or a repair. */
import { fewOf, type Rule, rule } from "@coterie/election/rules"

import { backupStateOf, failingBackups } from "../../backups/core/backupState.ts"
import type { Round } from "../../scheduler/core/Round.ts"
import { type NodeStatus, replicasIn, responds } from "../../state/core/ClusterState.ts"
import { groupsThat } from "./groupsThat.ts"

const backupOverdue = rule({
  code: "replicas.backupOverdue",
  level: "problem",
  atStop: "tolerated",
  detect: groupsThat((group, { cluster }) => backupStateOf(group, cluster)?.isOverdue === true),
  summary: ({ named }) => `the backup of ${named} is overdue`,
  remedy: ({ first }) => `run coterie group backup ${first.group}, which takes one or says why it cannot`,
  page: {
    meaning: "A restore would lose more writes than the schedule allows for.",
    seen: "No live node has taken a backup of the group for one and a half times `backup.every`, plus 30 s.",
    remedy: "Run `coterie group backup`, which takes a backup or says why it cannot."
  }
})

const backupFailing = rule({
  code: "replicas.backupFailing",
  level: "problem",
  atStop: "tolerated",
  detect: ({ cluster }: Round) =>
    [...cluster.nodes.values()]
      .map((node) => ({ members: [node.id], failing: failingBackups(node) }))
      .filter(({ failing }) => failing.length > 0),
  summary: ({ failing, members }) =>
    `${members[0]} takes no backups of ${fewOf(failing.map(({ group }) => group))}: ${failing[0]?.problem}`,
  page: {
    meaning: "A node cannot back up its voter. It keeps its latest backup, and other nodes may still take theirs.",
    seen: "Three attempts in a row have failed, or were skipped because the disk would be more than 85 % full. Or `backup.directory` does not respond.",
    remedy:
      "Free some space, shorten `backup.keep`, or grant the permission that the finding names. The node tries again within a minute."
  }
})

const backupNotCopied = rule({
  code: "replicas.backupNotCopied",
  level: "problem",
  atStop: "tolerated",
  detect: ({ cluster }: Round) =>
    [...cluster.nodes.values()].flatMap(({ backups, id }) =>
      backups?.copyProblem === undefined ? [] : { members: [id], problem: backups.copyProblem }
    ),
  summary: ({ members, problem }) => `backup.command is failing on ${members[0]}: ${problem}`,
  remedy: ({ members }) => `read its error output in the log of the agent on ${members[0]}`,
  page: {
    meaning:
      "Some backups exist only on the node that took them. They don't expire until they are copied, so they fill its disk.",
    seen: "`backup.command` has failed three times, or one run has taken longer than `backup.every` or an hour.",
    remedy:
      "Read the command's error output in the log of that node's agent, and fix the cause. The node tries again within a minute."
  }
})

const hasReplicaOf = (profile: string, node: NodeStatus): boolean =>
  replicasIn(node).some(({ spec }) => spec?.profile === profile)

/** A node without any replica of a profile may lack that profile on purpose. */
const lackingBackups = ({ cluster }: Round) => {
  const nodes = [...cluster.nodes.values()].filter((node) => responds(node) && node.backups?.profiles !== undefined)
  const all = nodes.flatMap(({ backups, id }) => (backups?.profiles ?? []).map((one) => Object.assign({ id }, one)))
  return [...Map.groupBy(all, ({ profile }) => profile)].flatMap(([profile, taking]) => {
    const isCopied = taking.some(({ isCopying }) => isCopying)
    const idle = nodes.filter((node) => !taking.some(({ id }) => id === node.id) && hasReplicaOf(profile, node))
    return [
      { key: "backup.command", verb: "copied", lacking: isCopied ? taking.filter(({ isCopying }) => !isCopying) : [] },
      { key: "backup", verb: "taken", lacking: idle }
    ].flatMap(({ key, lacking, verb }) => {
      const members = lacking.map(({ id }) => id).toSorted()
      return members.length === 0 ? [] : { members, subject: `replicas.profiles.${profile}.${key}`, profile, verb }
    })
  })
}

const backupsDiffer = rule({
  code: "replicas.backupsDiffer",
  level: "note",
  detect: lackingBackups,
  summary: ({ members, profile, verb }) =>
    `backups of the profile ${profile} are not ${verb} on ${fewOf(members)}, although they are on other machines`,
  remedy: ({ subject }) => `set ${subject} there too, and run coterie reload`,
  page: {
    meaning:
      "A machine takes no backups, or does not copy them elsewhere. A group whose voters all move to such machines loses that protection.",
    seen: "Its profile lacks `backup` or `backup.command`, which the same profile has on another machine.",
    remedy:
      "Add the key, and run `coterie reload` at that agent. Also add it to the file from which `coterie join` writes new machines."
  }
})

const backupUnchecked = rule({
  code: "replicas.backupUnchecked",
  level: "note",
  detect: ({ cluster }: Round) =>
    [...cluster.nodes.values()].flatMap(({ backups, id }) =>
      backups?.unchecked === undefined ? [] : { members: [id], why: backups.unchecked }
    ),
  summary: ({ members, why }) => `a backup on ${members[0]} is unchecked (${why})`,
  page: {
    meaning: "A node's latest backup of a group is complete, but may hold damaged data.",
    seen: "The check of its pages, or the inspection of its group, could not run.",
    remedy:
      "Test it with `coterie group create --from`. The note ends with that node's next backup that passes the checks."
  }
})

export const backupRules: ReadonlyArray<Rule<Round>> = [
  backupOverdue,
  backupFailing,
  backupNotCopied,
  backupsDiffer,
  backupUnchecked
]
