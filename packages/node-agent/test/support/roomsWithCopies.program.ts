/**
 * A program with `runShards` whose shards have standbys, whose shard 7 keeps failing, and whose handlers throw.
 * Arguments: its name, the store, the `ops` port.
 */
import { runShards } from "@coterie/rebalancer/runShards"

const [self = "", store = "", ops = ""] = process.argv.slice(2)

const rooms = await runShards({
  name: "rooms",
  shards: 12,
  self,
  store,
  ops: Number(ops),
  expect: 2,
  standbys: 1,
  state: { open: () => ({}), catchUp: () => 0 },
  run: (shard, { answer }) => {
    if (shard === 7) throw new Error("<i>broken</i>")
    answer(() => Promise.reject(new Error("a bug")))
  }
})
setInterval(() => void rooms.tryCall("room-17", null), 1000)
