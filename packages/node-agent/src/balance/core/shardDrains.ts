/** Which shards of a Valkey Cluster a drain empties. */
import { serversNamed } from "./serverNames.ts"
import { primaryIn, type Shard, type Topology } from "./topology.ts"

interface Drains {
  readonly drained: ReadonlyArray<string>
}

/** The shards that a drain of the name empties: those whose primary it names. */
export const shardsDrainedBy = (topology: Topology, name: string): ReadonlyArray<Shard> =>
  serversNamed(topology, name).flatMap(({ server, shard }) => (primaryIn(shard) === server ? [shard] : []))

/** The ids of all shards that are being emptied. */
export const drainingShards = (topology: Topology, { drained }: Drains): ReadonlySet<string> =>
  new Set(drained.flatMap((name) => shardsDrainedBy(topology, name).map(({ id }) => id)))
