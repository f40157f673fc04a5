/** Three healthy etcd members made from recorded answers, for tests that change what a fault would change. */
import { Effect } from "effect"

import { readEtcdMetrics } from "../../src/engines/etcd/core/etcdMetrics.ts"
import { listedOf, stateOf } from "../../src/engines/etcd/core/EtcdState.ts"
import { judgeEtcd } from "../../src/engines/etcd/core/judgeEtcd.ts"
import type { EtcdState, EtcdSurvey } from "../../src/engines/etcd/EtcdSurvey.ts"
import { decodeMembers, decodeStatus } from "../../src/engines/etcd/replies.ts"
import type { PeerPort } from "../../src/engines/raft/RaftSurvey.ts"
import { type Changes, recorded, resolved, surveyOf } from "./inspections.ts"
import { present } from "./present.ts"

export const withStatus = (more: object) => (state: EtcdState) => ({
  ...state,
  status: { ...present(state.status), ...more }
})
export const withMetrics = (more: object) => (state: EtcdState) => ({
  ...state,
  metrics: { ...present(state.metrics), ...more }
})
export const everywhere = (change: Changes<EtcdState>[string]) => ({ n1: change, n2: change, n3: change })

export const readEtcd = (survey: EtcdSurvey) => resolved(judgeEtcd("default", survey))

/** The file has a status, the list, the status after a write over the quota of 1 MiB, and metrics. */
export const recordedEtcd = (version: string) => {
  const [statusBody = "", list = "", alarmBody = "", ...metricLines] = recorded(version)
  const status = Effect.runSync(decodeStatus(statusBody))
  const { alarms, sizeBytes, usedBytes } = Effect.runSync(decodeStatus(alarmBody))
  const metrics = present(readEtcdMetrics(["", ...metricLines].join("\n")))
  const members = Effect.runSync(decodeMembers(list))
    .members.map((member) => listedOf(member, "http:"))
    .toSorted((a, b) => a.name.localeCompare(b.name))
  const [n1 = "", n2 = "", n3 = ""] = members.map(({ id }) => id)
  const peers = new Map([[n1, true], ...metrics.peers])
  const surveyWith = (changes: Changes<EtcdState>, portOfN3?: PeerPort) =>
    surveyOf(
      members,
      ({ id }) =>
        stateOf(
          { ...status, id, leader: n1 },
          { members, metrics: { ...metrics, id, peers } },
          { isConfirmed: true, revision: 2 }
        ),
      changes,
      new Map(portOfN3 && [[n3, portOfN3]])
    )
  const read = (changes: Changes<EtcdState>, hasLogin = false, portOfN3?: PeerPort) =>
    readEtcd({ ...surveyWith(changes, portOfN3), hasLogin })
  return { alarms, members, metricLines, metrics, n1, n2, n3, read, sizeBytes, status, usedBytes, surveyWith }
}
