/** Repeated elections. Each look at such a cluster finds a different fault, and the count of leader changes points to their cause. */
import type { Finding } from "../../../EngineReading.ts"
import type { ClusterView } from "../../raft/core/clusterView.ts"
import type { EtcdState } from "../EtcdSurvey.ts"

/** A rolling restart, or a few transfers, stay below this. */
const changesMin = 10

/** The count does not say when the leaders changed, so it is shown only while all members run and do not follow one leader. */
export const electionHint = ({
  leader,
  members,
  running
}: ClusterView<EtcdState>): ReadonlyArray<Finding> => {
  const changes = Math.min(...running.map(({ last }) => last.metrics?.leaderChanges ?? 0))
  const isSettled =
    leader !== undefined &&
    running.every(({ last, state }) => state !== "cutOff" && last.isConfirmed !== false)
  if (isSettled || running.length === 0 || running.length < members.length || changes < changesMin) return []
  return [
    {
      code: "etcd.elections",
      level: "note",
      members: [],
      summary: `every member has seen at least ${changesMin} changes of leader since its start`,
      remedy:
        "if the term keeps rising, set --heartbeat-interval to the members' round trip, and --election-timeout to ten times that"
    }
  ]
}
