/** Members that lack time, file descriptors or a quick disk. */
import type { Finding } from "../../../EngineReading.ts"
import type { ClusterView, RunningMember } from "../../raft/core/clusterView.ts"
import type { EtcdState } from "../EtcdSurvey.ts"
import { hasStalled, hasStallingDisk } from "./etcdMetrics.ts"
import { noteShare, problemShare } from "./spaceFindings.ts"

type View = ClusterView<EtcdState>
type Member = RunningMember<EtcdState>

/** The findings about each member's own resources. */
export const resourceFindings = (view: View): ReadonlyArray<Finding> =>
  view.running.flatMap((member) => [
    ...busy(member, view),
    ...backlog(member, view),
    ...descriptors(member),
    ...(hasHungDisk(member) ? [hungDisk(member)] : slowDisk(member))
  ])

/** Only the leader renews leases. */
const busy = ({ id, last, name }: Member, { leader }: View): ReadonlyArray<Finding> =>
  last.status === undefined && last.metrics?.isDefragmenting === true
    ? [
        {
          code: "etcd.defragmenting",
          level: id === leader?.id ? "outage" : "problem",
          members: [name],
          summary: `${name} is defragmenting its database, and serves no client until that ends${id === leader?.id ? "; it leads, so leases may expire for all clients" : ""}`,
          remedy: id === leader?.id ? "wait, and next time move the leadership away first" : undefined
        }
      ]
    : []

/** With more entries than this waiting to be applied, a member answers writes with "too many requests". */
const backlogMax = 5000

const backlog = ({ first, id, last, name }: Member, { leader }: View): ReadonlyArray<Finding> => {
  const entries = Math.min(...[first, last].map(({ log }) => (log ? log.committed - log.applied : 0)))
  if (entries < backlogMax * noteShare) return []
  const isRefusing = entries > backlogMax
  return [
    {
      code: "etcd.applyBacklog",
      level: isRefusing && id === leader?.id ? "outage" : "problem",
      members: [name],
      summary: `${name} applies writes more slowly than they are committed, and refuses new ones at a backlog of ${backlogMax}`,
      remedy: "check its disk and its processor, and look for expensive requests in its log"
    }
  ]
}

const descriptors = ({ last, name }: Member): ReadonlyArray<Finding> => {
  const share = last.metrics?.descriptorShare ?? 0
  if (share < noteShare) return []
  return [
    {
      code: "etcd.descriptors",
      level: share >= problemShare ? "problem" : "note",
      members: [name],
      summary: `${name} is running out of file descriptors`,
      remedy: "raise its limit (LimitNOFILE), or find the client that leaks connections"
    }
  ]
}

/** Its metrics need no disk, but its status does. After months of quick syncs, the slow ones are a tiny share. */
const hasHungDisk = ({ last: { metrics, status } }: Member): boolean =>
  status === undefined &&
  metrics !== undefined &&
  (hasStallingDisk(metrics) || (hasStalled(metrics) && metrics.hasLeader && !metrics.isDefragmenting))

const hungDisk = ({ name }: Member): Finding => ({
  code: "etcd.slowDisk",
  level: "problem",
  impairs: "copy",
  members: [name],
  summary: `${name} runs, but answers no client now, and syncs of its log have taken more than 1 s`,
  remedy: "check its disk; give it a faster one, or one of its own"
})

/** Fewer slow syncs are chance. */
const slowSyncsMin = 10

/** The metrics do not say when the slow syncs were, and only clients' writes show how the disk is now. */
const slowDisk = ({ last: { metrics }, name }: Member): ReadonlyArray<Finding> => {
  if (metrics === undefined) return []
  const { count, slow } = metrics.syncs
  const finding = (level: Finding["level"], percent: number, time: string): Finding => ({
    code: "etcd.slowDisk",
    level,
    members: [name],
    summary: `since ${name} started, over ${percent}% of the syncs of its log took more than ${time}`,
    remedy:
      "give it a faster disk, or one of its own; if that is done, further writes or a restart clear this"
  })
  const isStalling = hasStallingDisk(metrics)
  if (!isStalling && (slow < slowSyncsMin || slow <= count / 100)) return []
  if (
    metrics.laterSyncs !== undefined &&
    metrics.laterSyncs.count > count &&
    metrics.laterSyncs.slow === slow
  )
    return [finding("note", 10, "256 ms, but the latest were quick")]
  if (isStalling) return [{ ...finding("problem", 10, "1 s"), impairs: "copy" }]
  return [slow > count / 10 ? finding("problem", 10, "256 ms") : finding("note", 1, "256 ms")]
}
