/** What the leader's view shows of members that do not answer themselves. */
import type { Finding } from "../../../EngineReading.ts"
import type { ClusterView } from "../../raft/core/clusterView.ts"
import type { NodeState } from "../../raft/RaftSurvey.ts"

/** A member that has fallen behind the leader's log cannot announce itself until the snapshot has arrived. */
const faults = {
  getsSnapshot: {
    code: "etcd.awaitsSnapshot",
    cause: "loading",
    predicate:
      "is so far behind that the leader is sending it a snapshot, and serves no clients until that has arrived",
    remedy: "wait; if this persists, check the bandwidth from the leader, and the member's disk"
  },
  snapshotsFail: {
    code: "etcd.awaitsSnapshot",
    cause: "timedOut",
    predicate: "serves no clients and is behind, and the leader has failed to send it a snapshot",
    remedy:
      "the leader's log says why; check for proxies and firewalls that cut long transfers, and the member's free disk space"
  },
  lags: {
    code: "etcd.stalled",
    cause: "timedOut",
    predicate:
      "does not answer in time, and stores none of the leader's new entries, though the other members still count it as up",
    remedy: "check its disk, whether its process hangs, and the network to it"
  }
} as const

/** What the leader's word says about members that do not answer in time. */
export const progressFindings = ({ members }: ClusterView<NodeState>): ReadonlyArray<Finding> =>
  members.flatMap(({ name, progress = "keepsUp", silence }) => {
    if (progress === "keepsUp" || (progress === "lags" && silence?.cause !== "timedOut")) return []
    const { predicate, ...fault } = faults[progress]
    return [{ ...fault, level: "problem", members: [name], summary: `${name} ${predicate}` }]
  })
