import { assert, it } from "vitest"

import { doubtfulLinks, missesHeartbeats } from "../../../../src/engines/etcd/core/deadLinks.ts"
import { readEtcdMetrics } from "../../../../src/engines/etcd/core/etcdMetrics.ts"

const metricsOf = (id, uptimeSeconds, ...lines) =>
  readEtcdMetrics(
    [`etcd_server_id{server_id="${id}"} 1`, "process_start_time_seconds 1000", ...lines, ""].join("\n"),
    new Date(1000 * (1000 + uptimeSeconds)).toUTCString()
  )

const follower = (id, uptimeSeconds, peer, probes) => ({
  id,
  isVoter: true,
  last: {
    links: new Map([[peer, "up"]]),
    metrics: metricsOf(id, uptimeSeconds, `etcd_network_peer_round_trip_time_seconds_count{To="${peer}"} ${probes}`)
  }
})

it.each([
  ["no probe has failed", follower("a", 40, "b", 4), follower("b", 41, "a", 4), 0],
  ["a result has just been recorded", follower("a", 34, "b", 4), follower("b", 35, "a", 4), 0],
  ["the younger one was down for a restart", follower("a", 40, "b", 4), follower("b", 400, "a", 60), 0],
  ["probes failed while both ran", follower("a", 42, "b", 5), follower("b", 400, "a", 60), 1]
])("a link between followers is in doubt only if it has failed itself: %s", (_, one, other, count) =>
  assert.lengthOf(doubtfulLinks({ leader: { id: "c" }, running: [other, one] }), count)
)

const samples = (sent, received) =>
  sent.map((bytes, index) =>
    metricsOf(
      "a",
      50,
      `etcd_network_peer_sent_bytes_total{To="b"} ${bytes}`,
      `etcd_network_peer_received_bytes_total{From="0"} ${received[index]}`
    )
  )

it.each([
  ["both peers send theirs", [0, 4, 4], [0, 0, 8], false],
  ["two of its own fall into the time, and one of each peer", [0, 4, 8], [0, 8, 8], false],
  ["only the leader sends them", [0, 0, 4], [0, 4, 4], true],
  ["only the leader sends them, in the larger size of an older version", [0, 56, 56], [0, 56, 56], true]
])("heartbeats show whether a link carries anything: %s", (_, sent, received, misses) =>
  assert.strictEqual(missesHeartbeats(samples(sent, received), "b", 2), misses)
)
