/** These rules report problems of single replicas. */
import { fewOf, plural, rule, type Rule } from "@coterie/election/rules"

import { mayDelete } from "../../model/core/lifecycle/mayDelete.ts"
import { isWithdrawn } from "../../model/core/lifecycle/ReplicaState.ts"
import type { Round } from "../../scheduler/core/Round.ts"
import { versionMismatch } from "../../scheduler/core/versions.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"
import { groupsThat, hasLasted } from "./groupsThat.ts"
import { discardLine, keptReplicas, movedVoter, remedyFor, restartAdvice, stoppedVoter } from "./remedies.ts"

const harmfulIn = (group: CoordinatedGroup) => keptReplicas(group).find(({ isHarmless }) => !isHarmless)

const doubtful = rule({
  code: "replicas.doubtful",
  level: "problem",
  detect: groupsThat((group) => harmfulIn(group) !== undefined),
  summary: ({ first, named }) =>
    `a replica of ${named} is ${first.states.get(harmfulIn(first)?.name ?? "")?._tag.toLowerCase()} (${first.group}: ${harmfulIn(first)?.why})`,
  remedy: ({ first }) => remedyFor(first, harmfulIn(first)?.name ?? ""),
  page: {
    meaning:
      "Two clusters may exist under one name. Coterie sends no client to the quarantined replica, and keeps its data. If it is a member, it is replaced after `replicas.replaceAfter`.",
    seen: "A member or a running replica contradicts the group's last confirmed voters. It was emptied, restored or recovered by hand, or the group was created again.",
    remedy:
      "Decide which side has the right data. `coterie group recover` makes a replica the group, and `coterie group discard` gives one up."
  }
})

const discardAdvice = (group: CoordinatedGroup): string => {
  const all = keptReplicas(group)
  const list = `coterie why replicas ${group.group} lists the others`
  if (all.length > 1 && all.every(({ isOld }) => isOld))
    return `${list}; if you need none of them, run coterie group discard ${group.group} --old`
  const line = discardLine(group, all.find(({ isHarmless }) => isHarmless)?.name ?? "")
  return `if you no longer need it, run ${line}${all.length > 1 ? `; ${list}` : ""}`
}

const kept = rule({
  code: "replicas.kept",
  level: "note",
  detect: groupsThat((group) => keptReplicas(group).some(({ isHarmless }) => isHarmless)),
  summary: ({ first, named }) =>
    `a stopped replica of ${named} keeps its data (${first.group}: ${keptReplicas(first).find(({ isHarmless }) => isHarmless)?.why})`,
  remedy: ({ first }) => discardAdvice(first),
  page: {
    meaning:
      "A replica is no member, and may hold writes that the group lacks. It takes up disk space until you discard it.",
    seen: "Nothing proves that this same group has removed the replica. A recovery or restore leaves such replicas behind.",
    remedy: "Copy the data that you need, and run `coterie group discard`."
  }
})

const stopped = rule({
  code: "replicas.stopped",
  level: "problem",
  detect: groupsThat((group, round) => stoppedVoter(group, round) !== undefined && hasLasted(group, round)),
  summary: ({ first, named }, round) =>
    `a voter of ${named} is down on a healthy node (${first.group}: ${stoppedVoter(first, round)})`,
  remedy: ({ first }, round) => restartAdvice(first, stoppedVoter(first, round) ?? ""),
  page: {
    meaning:
      "A group survives fewer failures than it should. Coterie does not replace the voter, because an operator may have stopped it. A replica of the built-in host that hangs is restarted after `replicas.replaceAfter`.",
    seen: "A voter does not respond. Its node is up, and its host lists it without `isBroken`.",
    remedy:
      "Read the replica's log, and start it. If its data is damaged, `coterie group discard` rebuilds it from the other voters."
  }
})

const addressDiffers = rule({
  code: "replicas.addressDiffers",
  level: "problem",
  explains: [stopped.code],
  detect: groupsThat((group, round) => movedVoter(group) !== undefined && hasLasted(group, round)),
  summary: ({ first, named }) =>
    `a voter of ${named} has changed its address (${first.group}: ${movedVoter(first)?.why})`,
  remedy: ({ first }) =>
    `start it at the group's address, or rebuild it with ${discardLine(first, movedVoter(first)?.name ?? "")}`,
  page: {
    meaning: "The other members cannot reach a voter, because they use its old address.",
    seen: "A voter does not respond, and its host lists another `peerAddress` for it than the group does.",
    remedy: "Give the replica its old address again, or rebuild it with `coterie group discard`."
  }
})

export const identityRules: ReadonlyArray<Rule<Round>> = [doubtful, kept, addressDiffers, stopped]

/** One finding for each node, because a bad profile or disk affects all of its replicas. */
export const cannotRun: Rule<Round> = rule({
  code: "replicas.cannotRun",
  level: "problem",
  detect: ({ cluster }: Round) => {
    const broken = [...cluster.groups.values()]
      .flatMap(({ replicas, states }) => replicas.filter(({ name }) => !mayDelete(states.get(name))))
      .filter(
        ({ isBroken, localState, problem }) => isBroken === true && problem !== undefined && !isWithdrawn(localState)
      )
      .toSorted((one, other) => (one.group < other.group ? -1 : 1))
    return [...Map.groupBy(broken, ({ node }) => node)].flatMap(([node, [first, ...others]]) =>
      first === undefined ? [] : [{ members: [], subject: node, first, others: others.length }]
    )
  },
  summary: ({ first: { group, name, node, problem }, others }) =>
    `${name} of group ${group}${others === 0 ? "" : `, and ${plural(others, "other replica")},`} cannot run on ${node}: ${problem}`,
  remedy: "fix the cause, or let the agents rebuild the replica after replicas.replaceAfter",
  page: {
    meaning: "A host cannot start a replica, so its group has one voter fewer.",
    seen: "The host lists the replica as broken, with a `problem`. The built-in host does so if the replica's data is gone or is a stale copy, five starts in a row have failed, or it still hangs after a restart.",
    remedy:
      "Read the replica's log, and fix its profile or its disk; the host keeps trying. Otherwise the agents rebuild it after `replicas.replaceAfter`."
  }
})

export const outdated: Rule<Round> = rule({
  code: "replicas.outdated",
  level: "note",
  detect: ({ cluster }: Round) => {
    const replicas = [...cluster.groups.values()]
      .flatMap((group) => group.replicas)
      .filter(
        ({ isOutdated, localState, versionProblem }) =>
          isOutdated === true && !isWithdrawn(localState) && versionProblem === undefined
      )
      .map(({ group, node }) => `${group} on ${node}`)
    return replicas.length === 0 ? [] : [{ members: [], replicas: replicas.toSorted() }]
  },
  summary: ({ replicas }) =>
    `a file or the profile of ${plural(replicas.length, "replica")} has changed since the last start: ${fewOf(replicas)}`,
  remedy: "run coterie restart, without a command",
  page: {
    meaning:
      "A changed profile, CA file or file of users applies at a replica's next start, so these replicas still run with the earlier one. A replica is also outdated while it serves another certificate than its file holds.",
    seen: "The node's host lists the replica as outdated.",
    remedy:
      "Give every node the new profile, and run `coterie reload` for each. Then `coterie restart` without a command restarts these replicas, one node at a time."
  }
})

export const wrongVersion: Rule<Round> = rule({
  code: "replicas.wrongVersion",
  level: "problem",
  detect: ({ cluster: { groups, nodes } }: Round) => {
    const byProblem = new Map<string, { readonly nodes: Set<string>; readonly groups: Set<string> }>()
    for (const group of groups.values())
      for (const node of nodes.values()) {
        const own = group.replicas.find((one) => one.node === node.id)
        const problem = own === undefined ? versionMismatch(node, group) : own.versionProblem
        if (problem === undefined) continue
        const same = byProblem.get(problem) ?? { nodes: new Set(), groups: new Set() }
        byProblem.set(problem, { nodes: same.nodes.add(node.id), groups: same.groups.add(group.group) })
      }
    return Array.from(byProblem, ([problem, same]) => ({
      members: [],
      subject: fewOf([...same.nodes].toSorted()),
      names: [...same.groups].toSorted(),
      problem
    }))
  },
  summary: ({ names, problem, subject }) => `the program on ${subject} cannot run ${fewOf(names)}: ${problem}`,
  page: {
    meaning:
      "A node gets no new replica of these groups. A replica that it has keeps running, but would stay down after an exit or a reboot.",
    seen: "The version of the profile's program does not fit that of the group's oldest member, or of the program that last ran the replica.",
    remedy: "Install the version that the finding names. `skipVersionCheck` in the profile overrides the rule."
  }
})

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
