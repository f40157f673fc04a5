import { assert, it } from "@effect/vitest"

import { readEtcdMetrics } from "../../../../src/engines/etcd/core/etcdMetrics.ts"
import { recordedEtcd } from "../../../support/recordedEtcd.ts"

it("reads the changes of leader, and only the snapshots that are still on their way", () => {
  const lines = [
    'etcd_network_snapshot_send_inflights_total{To="a1"} 0',
    'etcd_network_snapshot_send_inflights_total{To="b2"} 1',
    'etcd_network_snapshot_send_failures{To="a1"} 348',
    "etcd_server_leader_changes_seen_total 12"
  ]
  const metrics = readEtcdMetrics(["", ...lines, ...recordedEtcd("etcd-3.7").metricLines].join("\n"))
  assert.deepInclude(metrics, {
    leaderChanges: 12,
    failedSnapshots: new Map([["a1", 348]]),
    sendsSnapshotTo: ["b2"]
  })
})
