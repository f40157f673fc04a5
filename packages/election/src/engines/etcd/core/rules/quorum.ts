/** Members that are running, but don't take part in the quorum. */
import { listed } from "../../../diagnosis/core/names.ts"
import { type Detection, rule } from "../../../diagnosis/core/rule.ts"
import { bySigns, notFollowing } from "../../../raft/core/rules/cases.ts"
import { namesOf } from "../../../raft/core/wording.ts"
import { recovery } from "../advice.ts"
import type { EtcdView } from "../EtcdFacts.ts"

const isolated = rule({
  code: "etcd.isolated",
  level: "outage",
  impairs: "view",
  detect: ({ leader, members, running }: EtcdView): ReadonlyArray<Detection> => {
    const voters = members.filter(({ isVoter }) => isVoter)
    const unseen = voters.filter(
      ({ origin, peerPort, silence }) =>
        origin !== undefined &&
        peerPort === undefined &&
        (silence?.cause === "timedOut" || silence?.cause === "unknown")
    )
    if (leader !== undefined || running.length === 0 || 2 * unseen.length <= voters.length) return []
    return [{ members: namesOf(unseen), cause: "timedOut" }]
  },
  summary: ({ members }, { running }) =>
    `${listed(namesOf(running))} ${running.length === 1 ? "finds" : "find"} no quorum, and ${listed(members)} do not answer from here`,
  remedy: `run check on their hosts; if they have a leader, fix the network; if not, bring them back with their data; only if they are gone for good, ${recovery}`,
  page: {
    meaning:
      "Only a minority of the voters answers from here, and it has no leader. The others hang, are down, or are cut off from this side and may have a quorum of their own.",
    seen: "Neither the client ports nor the peer ports of the majority answer.",
    remedy:
      "Run `check` on the hosts of the majority. If they have a leader, fix the network. If not, bring them back with their data. Use `--force-new-cluster` or a snapshot only if they are gone for good."
  }
})

const linearizableRead = "The read counts the key `coterie/reads`, and needs no permission to read it."

/** A member whose disk or outgoing connections hang still shows a leader in its status. */
const failingReads = ({ leader, running }: EtcdView) =>
  running.filter(({ last }) => leader !== undefined && last.isConfirmed === false && last.leader === leader.id)

const isConfirmed = ({ running }: EtcdView): boolean => running.some(({ last }) => last.isConfirmed === true)

const noCommit = rule({
  code: "etcd.noCommit",
  level: "outage",
  detect: (view: EtcdView) =>
    view.leader !== undefined && failingReads(view).length > 0 && !isConfirmed(view)
      ? [{ members: [view.leader.name] }]
      : [],
  summary: ({ members }) => `${listed(members)} leads, but no member completes a linearizable read, so writes fail too`,
  remedy: ({ members }) => `check the disk of ${listed(members)}, and the network to it from the other members`,
  page: {
    meaning: "The cluster has a leader, but the leader cannot commit, as when disks hang or are full.",
    seen: `No member completes a linearizable read. ${linearizableRead}`,
    remedy: "Check the disks of the voters, the leader's first, and the network to the leader."
  }
})

interface Stall extends Detection {
  readonly fault: string
  readonly remedy: string
}

const diskAndNetwork = "check its disk, and the network in both directions"

const readsFail = (view: EtcdView): ReadonlyArray<Stall> =>
  failingReads(view)
    .filter(({ millisBetween }) => millisBetween !== undefined && isConfirmed(view))
    .map(({ id, name }) => ({
      members: [name],
      fault: "knows the leader, but completes no linearizable read, so its clients wait",
      remedy: view.running.some(({ last }) => (last.links.get(id) ?? "up") !== "up")
        ? "other members have no connection to it, so check the firewall at its peer port, and the network in both directions"
        : `unless it is catching up, ${diskAndNetwork}`
    }))

/**
 * Any message of a later term ends a member's own, unless its Raft loop waits for the disk. A member that is cut off
 * names no leader.
 */
const inOldTerm = ({ leader, running }: EtcdView): ReadonlyArray<Stall> => {
  const lead = leader?.answers?.first
  if (leader === undefined || lead?.log === undefined) return []
  const { term } = lead.log
  return running
    .filter(
      ({ last, millisBetween }) =>
        millisBetween !== undefined && last.leader !== undefined && (last.log?.term ?? term) < term
    )
    .filter(({ id, last }) => last.links.get(leader.id) === "up" && lead.links.get(id) === "up")
    .map(({ name }) => ({
      members: [name],
      fault: `is connected to the leader ${leader.name}, but is stuck in an earlier term, so its clients wait`,
      remedy: "check its disk; if that works, check the network in both directions"
    }))
}

const givesNoStatus = ({ running }: EtcdView): ReadonlyArray<Stall> =>
  running
    .filter(
      ({ last: { metrics, status } }) => status === undefined && metrics?.hasLeader === true && !metrics.isDefragmenting
    )
    .map(({ name }) => ({
      members: [name],
      impairs: "copy",
      fault: "runs and has a leader, but answers no client",
      remedy: "check its disk"
    }))

const storesNothing = ({ members }: EtcdView): ReadonlyArray<Stall> =>
  members
    .filter(
      ({ isOutOfReach, progress, silence }) => progress === "lags" && silence?.cause === "timedOut" && !isOutOfReach
    )
    .map(({ name }) => ({
      members: [name],
      cause: "timedOut",
      fault: "does not answer in time, and stores none of the leader's new entries",
      remedy: "the other members still count it as up; check its disk, whether its process hangs, and the network to it"
    }))

const stalled = rule({
  code: "etcd.stalled",
  level: "problem",
  explains: ["etcd.linkDown", ...notFollowing],
  detect: bySigns<EtcdView, Stall>(readsFail, inOldTerm, givesNoStatus, storesNothing),
  summary: ({ fault, members }) => `${listed(members)} ${fault}`,
  remedy: ({ remedy }) => remedy,
  page: {
    meaning:
      "A member is in contact with the leader, but serves no client. Its disk may hang, or its connections may work in only one direction.",
    seen: `Its linearizable read fails twice, it stays in an earlier term, only its \`/metrics\` answer, or the leader's \`/debug/vars\` show that it stores no new entries. ${linearizableRead}`,
    remedy: "Check the member's disk, whether its process hangs, and the network in both directions."
  }
})

const notServing = rule({
  code: "etcd.notServing",
  level: "problem",
  // With a working connection to the leader, a firewall is likelier.
  detect: ({ leader, members }: EtcdView) =>
    members
      .filter(
        ({ isReachedByPeers, peerPort, silence }) =>
          peerPort?.state === "answers" &&
          ((silence?.cause === "timedOut" && (leader === undefined || isReachedByPeers === false)) ||
            (silence?.cause === "refused" && isReachedByPeers === false))
      )
      .map(({ name }): Detection => ({ members: [name], cause: "timedOut" })),
  summary: ({ members }) => `${listed(members)} runs, but serves no clients and takes part in no quorum`,
  remedy: (_, { leader }) =>
    `${leader === undefined ? "restore the quorum; if enough members run, " : ""}check its log, its peer URLs and peer certificates, and the network to the other members`,
  page: {
    meaning: "A member runs, but has found no quorum since its start. Until it does, it answers no client.",
    seen: "Its peer port answers, and its client port does not.",
    remedy:
      "Restore the quorum. If enough members run, check the member's log, its peer URLs and peer certificates, and the network to the other members."
  }
})

const awaitsSnapshot = rule({
  code: "etcd.awaitsSnapshot",
  level: "problem",
  detect: ({ members }: EtcdView) =>
    members.flatMap(({ name, progress }): ReadonlyArray<Detection> => {
      if (progress === "snapshotsFail") return [{ members: [name], cause: "timedOut" }]
      return progress === "getsSnapshot" ? [{ members: [name], cause: "loading" }] : []
    }),
  summary: ({ cause, members }) =>
    cause === "loading"
      ? `${listed(members)} is far behind, and serves no clients until the leader's snapshot has arrived`
      : `${listed(members)} serves no clients and is behind, and the leader has failed to send it a snapshot`,
  remedy: ({ cause }) =>
    cause === "loading"
      ? "wait up to a minute for each GB of data; after that, check the bandwidth from the leader, and the member's disk"
      : "the leader's log says why; check for proxies and firewalls that cut long transfers, and the member's free disk space",
  page: {
    meaning:
      "A member has fallen behind the leader's log. It serves no clients while the leader sends it a snapshot, or fails to.",
    seen: "The leader's `/debug/vars` have the member's progress. Snapshots count as failing only if their failures in the leader's `/metrics` rise during the reading.",
    remedy:
      "Wait up to a minute for each GB of data. After that, read the leader's log, and check the bandwidth, the member's disk, and proxies or firewalls that cut long transfers."
  }
})

/** A rolling restart, or a few transfers, stay below this. */
const changesMin = 10

const elections = rule({
  code: "etcd.elections",
  level: "note",
  detect: ({ leader, members, running }: EtcdView) => {
    const isSettled =
      leader !== undefined && running.every(({ last, state }) => state !== "cutOff" && last.isConfirmed !== false)
    const hasTermRisen = running.some(({ first, last }) => (last.log?.term ?? 0) > (first.log?.term ?? Infinity))
    const areMany = running.every(({ last }) => (last.metrics?.leaderChanges ?? 0) >= changesMin)
    return !isSettled && hasTermRisen && areMany && running.length === members.length ? [{ members: [] }] : []
  },
  summary: () =>
    `the term is rising, and every member has seen at least ${changesMin} changes of leader since its start`,
  remedy:
    "if this persists, set --heartbeat-interval to the members' round trip, and --election-timeout to ten times that",
  page: {
    meaning:
      "The members elect one leader after another. Each check of such a cluster finds a different fault, and this note points to their common cause.",
    seen: "All members run, but do not follow one leader. The term rises during the reading, and every member's `/metrics` count at least 10 changes of leader.",
    remedy:
      "Set `--heartbeat-interval` to the round trip between the members, and `--election-timeout` to ten times that."
  }
})

export const quorumRules = [isolated, noCommit, stalled, notServing, awaitsSnapshot, elections]
