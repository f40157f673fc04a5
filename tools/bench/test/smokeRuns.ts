/**
 * The smallest real run of each benchmark: its arguments, a row with a figure that it must print, and the engines that
 * it needs.
 */
export const smokeRuns = {
  calls: [
    "--rounds 1 --seconds 1 --scenario entities --scenario rpc",
    /^\| `effect\/rpc`.*\| [1-9][\d,]* /m,
    ["postgres"]
  ],
  cron: ["--rounds 6 --seconds 1", /^\| BullMQ +\| Redis +\| [1-9]/m, ["redis", "postgres", "etcd"]],
  deploy: [
    "--scenario kill --system standbys",
    /^\| `kill -9` +\| Coterie, one standby +\| [\d,]+ of [1-9].* m?s /m,
    ["postgres"]
  ],
  election: [
    "--rounds 1 --seconds 1 --system quorum --system raft",
    /^\| lost with its machine +\| etcd's own Raft +\| \d+ ms/m,
    ["etcd"]
  ],
  entities: ["--rounds 1 --seconds 1", /^\| `EntityState` +\| [1-9][^]*^\| 300,000 +\| [1-9]/m, ["postgres"]],
  features: ["--rounds 1 --scenario plans --scenario streams/functions", /`planShards`.*\| [\d.]+ /, ["postgres"]],
  judge: ["--rounds 2", /^\| misses +\| \d of 2/m, []],
  lead: ["--rounds 1 --seconds 3", /^\| cut +\| coterie lead +\| 0.0 s/m, ["etcd", "etcdctl"]],
  membership: ["--scenario kill-fast --nodes 4 --rounds 1", /^\| kill-fast.*\d s/m, []],
  platform: ["--groups 1 --seconds 1 --idle", /^\| rest, 1 s .*\d MB/m, ["etcd"]],
  scale: [
    "--scenario shards --scenario groups --scenario nats --scenario planner --scenario members --scenario member-cores --nodes 10 --seconds 1",
    /^member-cores: [^]*\d ms/m,
    ["nats"]
  ],
  shards: [
    "--rounds 1 --scenario stop --system coterie --system effect",
    /^\| SIGTERM +\| Effect Cluster +\| 64 +\| [\d.]+ s/m,
    ["postgres"]
  ]
}
