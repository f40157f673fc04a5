/** etcd's alarms, and databases that are close to their quota. */
import { formatBytes } from "../../../diagnosis/core/formatBytes.ts"
import { listed } from "../../../diagnosis/core/names.ts"
import { rule } from "../../../diagnosis/core/rule.ts"
import { notFollowing } from "../../../raft/core/rules/cases.ts"
import { namesOf, replacing } from "../../../raft/core/wording.ts"
import { type Advice, advise, credentialsNote, currentVoters } from "../advice.ts"
import { type EtcdFacts, type EtcdRunning, noteShare, problemShare, quotaOf } from "../EtcdFacts.ts"

const shareOf = ({ last }: EtcdRunning, size: "sizeBytes" | "usedBytes"): number =>
  (last.status?.[size] ?? 0) / (quotaOf(last) ?? Infinity)

/**
 * The members that have raised the alarm, if it is on. A member that is cut off or behind may still show one that was
 * disarmed.
 */
const raised = ({ members, running }: EtcdFacts, kind: string): ReadonlyArray<ReadonlyArray<string>> => {
  const names = running
    .filter(({ state }) => state === "current")
    .flatMap(({ last }) => last.status?.alarms ?? [])
    .filter(({ alarm }) => alarm === kind)
    .map(({ member }) => members.find(({ id }) => id === member)?.name ?? member)
  return names.length === 0 ? [] : [[...new Set(names)].toSorted()]
}

const makeRoom =
  "make room with etcdctl compact REVISION (endpoint status -w json shows it) or del, and then etcdctl defrag --cluster, or raise --quota-backend-bytes"

/**
 * Each member has its own quota, and the smallest stops the whole cluster. If the others' has room, no data needs to
 * go.
 */
const raiseQuota = (running: ReadonlyArray<EtcdRunning>): string | undefined => {
  const full = running.filter((member) => shareOf(member, "sizeBytes") >= noteShare)
  const sizeMax = Math.max(...running.map(({ last }) => last.status?.sizeBytes ?? 0))
  const roomy = running.filter(({ last }) => sizeMax < noteShare * (quotaOf(last) ?? 0))
  return full.length === 0 || roomy.length === 0
    ? undefined
    : `restart ${listed(namesOf(full))}${full.length > 1 ? ", one at a time," : ""} with the larger --quota-backend-bytes of ${listed(namesOf(roomy))}`
}

const endAlarm = (facts: EtcdFacts): Advice => {
  const { leader, members, running } = facts
  // A member that we cannot see may raise the alarm again.
  const mayBeFull =
    leader === undefined ||
    running.length < members.length ||
    running.some((member) => quotaOf(member.last) === undefined || shareOf(member, "usedBytes") >= noteShare)
  if (mayBeFull)
    return {
      remedy: `${leader === undefined ? "restore the quorum; " : ""}${raiseQuota(running) ?? makeRoom}; then run etcdctl alarm disarm`
    }
  const large = running.filter((member) => shareOf(member, "sizeBytes") >= noteShare)
  const disarm = [currentVoters(facts), "alarm disarm"] as const
  if (large.length === 0) return advise(facts, "there is room now, so disarm the alarm", disarm)
  const soon = running.some((member) => shareOf(member, "usedBytes") >= 0.5)
    ? "the alarm will soon return unless you also compact old revisions or delete keys; for now, "
    : ""
  return advise(facts, `${soon}defragment ${listed(namesOf(large))}, and disarm the alarm`, [large, "defrag"], disarm)
}

const noSpace = rule({
  code: "etcd.noSpace",
  level: "outage",
  isWaivable: true,
  explainsAll: ["etcd.nearQuota"],
  detect: (facts: EtcdFacts) => raised(facts, "NOSPACE").map((members) => ({ members })),
  summary: ({ members }, facts) => {
    const names = members.map((name) => (namesOf(facts.members).includes(name) ? name : `the former member ${name}`))
    return `etcd refuses writes: ${listed(names)} ran out of space and raised the alarm NOSPACE`
  },
  remedy: (_, facts) => endAlarm(facts).remedy,
  command: (_, facts) => endAlarm(facts).command,
  page: {
    meaning:
      "A member's database has reached its quota, and has raised the alarm NOSPACE. The whole cluster refuses writes until the alarm is disarmed.",
    seen: "Each member's status has the alarms and the size of its database. `/metrics` has the quota.",
    remedy: `Compact old revisions or delete keys, and defragment. Or raise \`--quota-backend-bytes\`, first where it is smallest. Then run \`etcdctl alarm disarm\`. ${credentialsNote}`
  }
})

/** etcd reuses free pages before it grows the file. */
const isFragmented = (member: EtcdRunning): boolean => shareOf(member, "usedBytes") < noteShare

const shrink = (member: EtcdRunning, facts: EtcdFacts): Advice =>
  isFragmented(member)
    ? advise(facts, "defragment it", [[member], "defrag"])
    : { remedy: raiseQuota(facts.running) ?? makeRoom }

const nearQuota = rule({
  code: "etcd.nearQuota",
  level: "problem",
  detect: ({ running }: EtcdFacts) =>
    running
      .filter((member) => shareOf(member, "sizeBytes") >= noteShare)
      .map((member) => ({
        members: [member.name],
        level: shareOf(member, "sizeBytes") >= (isFragmented(member) ? 1 : problemShare) ? "problem" : "note",
        member
      })),
  summary: ({ member }) =>
    `the database of ${member.name} ${shareOf(member, "sizeBytes") >= 1 ? "has reached" : "is close to"} its quota of ${formatBytes(quotaOf(member.last) ?? 0, "MiB")}, at which the whole cluster refuses writes`,
  remedy: ({ member }, facts) => shrink(member, facts).remedy,
  command: ({ member }, facts) => shrink(member, facts).command,
  page: {
    meaning:
      "A member's database has reached 80 % of its quota, at which the whole cluster refuses writes. It is a note, and a problem from 90 % on unless defragmenting is enough.",
    seen: "The member's status has the size of its database. `/metrics` has the quota.",
    remedy: `Compact old revisions or delete keys, and defragment. Or raise \`--quota-backend-bytes\`. ${credentialsNote}`
  }
})

const corrupt = rule({
  code: "etcd.corrupt",
  level: "outage",
  impairs: "copy",
  explains: notFollowing,
  // The alarm refuses reads too.
  explainsAll: ["etcd.noCommit"],
  // etcd names no member if no majority has the same hash. The alarm outlasts the removal of the member that it names.
  detect: (facts: EtcdFacts) =>
    raised(facts, "CORRUPT").map((names) => ({
      members: names.filter((name) => namesOf(facts.members).includes(name)),
      named: names.filter((name) => name !== "0")
    })),
  summary: ({ named }) =>
    `etcd refuses writes: the alarm CORRUPT says that ${named.length === 0 ? "the members' data differs" : `the data of ${listed(named)} differs from the others'`}`,
  remedy: ({ members, named }, facts) => {
    const disarm = "then run etcdctl alarm disarm"
    if (named.length === 0) return `back up every member, and restore the cluster from a snapshot; ${disarm}`
    return members.length === 0
      ? `that member has been removed, so compare the rest with etcdctl endpoint hashkv --cluster; ${disarm}`
      : `${replacing(facts, members)}; ${disarm}`
  },
  page: {
    meaning:
      "etcd has found that a member's data differs from the others', and has raised the alarm CORRUPT. The whole cluster refuses writes until the alarm is disarmed.",
    seen: "Each member's status has the alarms.",
    remedy:
      "Replace the member that the alarm names, or restore the cluster from a snapshot if it names none. Then run `etcdctl alarm disarm`."
  }
})

export const spaceRules = [corrupt, noSpace, nearQuota]
