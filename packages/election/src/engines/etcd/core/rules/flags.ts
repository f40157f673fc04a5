/** Command lines that contradict the cluster, or each other. */
import { listed } from "../../../diagnosis/core/names.ts"
import { type Detection, rule } from "../../../diagnosis/core/rule.ts"
import { describeDifference, namesOf } from "../../../raft/core/wording.ts"
import type { EtcdFacts } from "../EtcdFacts.ts"
import { outsiders, sharedFlags, withFlags } from "../flags.ts"
import { differingSettings } from "../settings.ts"

const commandLine = "`check` reads each member's command line in `/debug/vars`, but no environment and no file."

const runningOutside = (facts: EtcdFacts) =>
  outsiders(facts, facts.data?.flags).filter(({ name, origin }) => {
    const { members: theirs, state } = facts.data?.ports.get(origin) ?? {}
    if (state !== "answers") return false
    // A port that demands a peer's certificate shows no list. A member's former address may now be a stranger's.
    if (theirs === undefined) return facts.members.length === 1
    // Nodes that were restored with the default flags all have one id.
    const isOurs = theirs.every((one) => facts.members.some(({ id, name: own }) => id === one.id && own === one.name))
    return !isOurs && theirs.some((member) => member.name === name)
  })

const split = rule({
  code: "etcd.split",
  level: "problem",
  impairs: "view",
  explainsAll: ["etcd.removed"],
  detect: (facts: EtcdFacts) => {
    const others = namesOf(runningOutside(facts))
    const members = facts.members.length === 1 ? namesOf(facts.members) : []
    return facts.leader === undefined || others.length === 0 ? [] : [{ members, others }]
  },
  summary: ({ members, others }, facts) =>
    members.length === 1
      ? `${listed(members)} runs as a cluster of its own: it shares no writes with ${listed(others)}, which its --initial-cluster names`
      : `the cluster of ${listed(namesOf(facts.members))} shares no writes with ${listed(others)}, which --initial-cluster names and which ${others.length === 1 ? "runs" : "run"} outside it`,
  remedy:
    "back up both sides, and keep clients on the side with the right data; then add each other node to that side again, with an empty data directory and --initial-cluster-state=existing",
  page: {
    meaning: "A node that `--initial-cluster` names runs outside this cluster. Both sides take writes, and share none.",
    seen: `${commandLine} It then asks the peer ports of the nodes that are not members.`,
    remedy:
      "Back up both sides, and keep clients on the side with the right data. Add each other node to that side again, with an empty data directory and `--initial-cluster-state=existing`."
  }
})

const removed = rule({
  code: "etcd.removed",
  level: "note",
  detect: (facts: EtcdFacts) => {
    const { length } = facts.members
    const names = namesOf(outsiders(facts, facts.data?.flags))
    const hasShrunk = withFlags(facts, facts.data?.flags).some(
      ({ flags }) => (flags["initial-cluster"]?.split(",").length ?? 0) > length
    )
    return names.length > 0 && hasShrunk
      ? [{ members: [], level: length === 2 ? ("problem" as const) : ("note" as const), names }]
      : []
  },
  summary: ({ names }) =>
    `--initial-cluster names ${listed(names)}, which the cluster does not have as ${names.length === 1 ? "a member" : "members"}`,
  remedy:
    "to bring a removed member back, run etcdctl member add, set its old data directory aside as a backup, and start it with --initial-cluster-state=existing; otherwise update that flag",
  page: {
    meaning:
      "The cluster has fewer members than `--initial-cluster` names. The flag usually stays after a removal, so this is a note. It is a problem if two members are left, because they cannot survive the loss of either.",
    seen: commandLine,
    remedy:
      "Add the member again, with an empty data directory and `--initial-cluster-state=existing`. If it is meant to be gone, update the flag."
  }
})

const forcedCluster = rule({
  code: "etcd.forcedCluster",
  level: "problem",
  isWaivable: true,
  detect: (facts: EtcdFacts) => {
    const dropped = namesOf(outsiders(facts, facts.data?.flags))
    const level: Detection["level"] = facts.members.length > 1 || dropped.length > 0 ? "problem" : "note"
    const atStop: Detection["atStop"] = facts.members.length > 1 ? "unsafe" : undefined
    return withFlags(facts, facts.data?.flags)
      .filter(({ flags }) => flags["force-new-cluster"] === "on")
      .map(({ member }) => ({ members: [member.name], level, atStop, dropped }))
  },
  summary: ({ members }) =>
    `${listed(members)} runs with --force-new-cluster, so each of its starts drops all other members`,
  remedy: ({ dropped }) =>
    `remove that flag before it restarts${dropped.length === 0 ? "" : `, and keep the data of ${listed(dropped)}, which may have writes that it lacks`}`,
  page: {
    meaning:
      "A member still runs with `--force-new-cluster`, so its next start drops all other members. It is a note on a cluster that has never had others.",
    seen: commandLine,
    remedy:
      "Remove the flag before the member restarts. Keep the data of the members that it has dropped, which may have writes that it lacks. The running process still shows the flag after you have removed it, so restart it with `--ignore etcd.forcedCluster`."
  }
})

const settingsDiffer = rule({
  code: "etcd.settingsDiffer",
  level: "note",
  detect: (facts: EtcdFacts) =>
    differingSettings(facts).map((difference) => ({
      members: difference.odd,
      subject: difference.setting,
      difference
    })),
  summary: ({ difference }) => describeDifference(difference),
  remedy: "unless a rolling change is under way, give all members the same value",
  page: {
    meaning:
      "The members differ in a setting that matters after a failover, or when a client moves to another member. For example, the smallest quota stops the whole cluster, only the leader compacts, and each member applies its own limits to requests.",
    seen: `The quota comes from \`/metrics\`. ${commandLine} It compares ${listed(Object.keys(sharedFlags).map((flag) => `\`--${flag}\``))}.`,
    remedy: "Give all members the same value, and restart them one at a time."
  }
})

export const flagRules = [split, removed, forcedCluster, settingsDiffer]
