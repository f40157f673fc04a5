/** Members that are short of processor time or file descriptors, or have a slow disk. */
import { listed } from "../../../diagnosis/core/names.ts"
import { type Detection, rule } from "../../../diagnosis/core/rule.ts"
import { notFollowing } from "../../../raft/core/rules/cases.ts"
import { type EtcdFacts, type EtcdRunning, noteShare, problemShare } from "../EtcdFacts.ts"
import { hasStalled, hasStallingDisk, recentSyncs } from "../etcdMetrics.ts"

const defragmenting = rule({
  code: "etcd.defragmenting",
  level: "problem",
  lasts: 300_000,
  impairs: "copy",
  detect: ({ leader, running }: EtcdFacts) =>
    running
      .filter(({ last }) => last.status === undefined && last.metrics?.isDefragmenting === true)
      // Only the leader renews leases.
      .map(({ id, name }) => ({
        members: [name],
        leads: id === leader?.id,
        lasts: id === leader?.id ? 0 : undefined
      })),
  summary: ({ leads, members }) =>
    `${listed(members)} is defragmenting its database, and serves no client until that ends${leads ? "; it leads, so leases may expire" : ""}`,
  remedy: ({ leads }) =>
    leads
      ? "wait up to a minute for each GB of data, and then check its disk; next time, move the leadership away first"
      : undefined,
  page: {
    meaning:
      "A member serves no client while it defragments its database. On a follower that is a note for the first 5 minutes. On the leader it is a problem, because only the leader renews leases.",
    seen: "The member gives no status, and its `/metrics` show the defragmentation.",
    remedy:
      "Wait up to a minute for each GB of data, and then check the disk. Defragment one member at a time, and move the leadership away from it first."
  }
})

/** With more entries than this waiting to be applied, a member answers writes with "too many requests". */
const backlogMax = 5000

const applyBacklog = rule({
  code: "etcd.applyBacklog",
  level: "problem",
  explains: notFollowing,
  detect: ({ leader, running }: EtcdFacts) =>
    running.flatMap(({ first, id, last, name }): ReadonlyArray<Detection> => {
      const entries = Math.min(...[first, last].map(({ log }) => (log ? log.committed - log.applied : 0)))
      if (entries < backlogMax * noteShare) return []
      return [{ members: [name], level: entries > backlogMax && id === leader?.id ? "outage" : "problem" }]
    }),
  summary: ({ members }) =>
    `${listed(members)} applies writes more slowly than they are committed, and refuses new ones at a backlog of ${backlogMax}`,
  remedy: "check its disk and its processor, and look for expensive requests in its log",
  page: {
    meaning:
      "At least 4,000 committed entries wait to be applied on a member. Above 5,000 it refuses writes, which is an outage if it leads.",
    seen: "The member's status has the committed and the applied index.",
    remedy: "Check the member's disk and processor, and look for expensive requests in its log."
  }
})

const descriptors = rule({
  code: "etcd.descriptors",
  level: "problem",
  detect: ({ running }: EtcdFacts) =>
    running.flatMap(({ last, name }): ReadonlyArray<Detection> => {
      const share = last.metrics?.descriptorShare ?? 0
      return share < noteShare ? [] : [{ members: [name], level: share >= problemShare ? "problem" : "note" }]
    }),
  summary: ({ members }) => `${listed(members)} is running out of file descriptors`,
  remedy: "raise its limit (LimitNOFILE), or find the client that leaks connections",
  page: {
    meaning:
      "A member uses 80 % of its file descriptors. It is a note, and a problem from 90 % on. At the limit, the member accepts no new connections.",
    seen: "Its `/metrics` have the open descriptors and their limit.",
    remedy: "Raise the limit (`LimitNOFILE` in systemd), or find the client that leaks connections."
  }
})

/** Fewer slow syncs are chance. */
const slowSyncsMin = 10

/** The totals since a member's start only raise the suspicion. A fault needs slow syncs between two polls. */
const slowSyncs = ({
  last: { metrics, status },
  name
}: EtcdRunning): ReadonlyArray<Detection & { readonly fault: string }> => {
  if (metrics === undefined) return []
  const members = [name]
  const { count, slow } = metrics.syncs
  const recent = recentSyncs(metrics)
  const isOftenSlow = hasStallingDisk(metrics) || (slow >= slowSyncsMin && slow > count / 100)
  // Its metrics need no disk, but its status does. After months of quick syncs, the slow ones are a tiny share.
  const isHung = status === undefined && hasStalled(metrics) && !metrics.isDefragmenting
  if (recent.stalled > 0 && (isOftenSlow || isHung))
    return [{ members, impairs: "copy", fault: "take more than 1 s, which outlasts an election timeout" }]
  if (!isOftenSlow) return []
  return recent.slow > recent.count / 10
    ? [{ members, fault: "take more than 256 ms" }]
    : [
        {
          members,
          level: "note",
          fault: "have often taken more than 256 ms since its start, but none did during this reading"
        }
      ]
}

const slowDisk = rule({
  code: "etcd.slowDisk",
  level: "problem",
  explains: ["etcd.stalled", ...notFollowing],
  detect: ({ running }: EtcdFacts) => running.flatMap(slowSyncs),
  summary: ({ fault, members }) => `the log syncs of ${listed(members)} ${fault}`,
  remedy: ({ level }) => `${level === "note" ? "unless that is fixed, " : ""}give it a faster disk, or one of its own`,
  page: {
    meaning:
      "A member's disk is slow to sync the write-ahead log, which delays writes and can cost the cluster its leader. While syncs take more than 1 s, `ok-to-stop` does not count on that member.",
    seen: "`/metrics` counts the syncs since the member's start. If over 1 % took more than 256 ms, that is a note. If over 10 % did, Coterie reads them again a second later, and it is a problem if the new syncs are slow too. A cluster without writes shows only the note.",
    remedy: "Give the member a faster disk, or one of its own. Further writes or a restart then clear the note."
  }
})

const gatewayFails = rule({
  code: "etcd.gatewayFails",
  level: "problem",
  detect: ({ data, running }: EtcdFacts) =>
    running
      .filter(({ origin }) => data?.brokenGateways.includes(origin) === true)
      .map(({ name }) => ({ members: [name] })),
  summary: ({ members }) =>
    `${listed(members)} serves gRPC, but its JSON gateway cannot connect to it, so HTTP clients fail`,
  remedy:
    "the gateway uses --cert-file as its client certificate, so check that it has the usage clientAuth and a CA in --trusted-ca-file",
  page: {
    meaning:
      "A member serves clients over gRPC, but not over HTTP, because its JSON gateway cannot connect to its own gRPC port.",
    seen: "A request of `check` fails at the gateway, and succeeds over gRPC.",
    remedy:
      "The gateway uses `--cert-file` as its client certificate. Give that certificate the usage `clientAuth`, and put its CA into `--trusted-ca-file`."
  }
})

export const resourceRules = [defragmenting, applyBacklog, descriptors, slowDisk, gatewayFails]
