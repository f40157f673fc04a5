/** A program with `runShards` whose shards have standbys, and whose shard 7 keeps failing. Arguments: its name, the store, the `ops` port. */
import { runShards } from "@coterie/rebalancer/runShards"

const [self = "", store = "", ops = ""] = process.argv.slice(2)

await runShards({
  name: "rooms",
  shards: 12,
  self,
  store,
  ops: Number(ops),
  expect: 2,
  standbys: 1,
  state: { open: () => ({}), catchUp: () => 0 },
  run: (shard) => {
    if (shard === 7) throw new Error("<i>broken</i>")
  }
})
