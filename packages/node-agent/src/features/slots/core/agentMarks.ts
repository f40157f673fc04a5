/** What the agents and the operators' drains add to the table of a Valkey Cluster. */
import type { Marks } from "../../../engines/valkey/health/core/clusterTable.ts"
import type { Topology } from "../../../engines/valkey/health/core/topology.ts"
import { serversNamed } from "./serverNames.ts"
import { drainingShards, type Drains, shardsTakenOver } from "./shardDrains.ts"

/** The marks for the servers and shards of this topology. */
export const agentMarks = (topology: Topology, drains: Drains): Marks => {
  const { drained } = drains
  const draining = drainingShards(topology, drains)
  const takenOver = new Set(drained.flatMap((name) => shardsTakenOver(topology, drains, name)))
  const names = [...new Set([...topology.members.map(({ id }) => id), ...drained])].toSorted()
  const namings = names.flatMap((name) => serversNamed(topology, name).map(({ server }) => ({ name, server })))
  const namingsOf = Map.groupBy(namings, ({ server }) => server)
  return {
    ofShard: (shard) => ({ isDraining: draining.has(shard.id), isTakenOver: takenOver.has(shard) }),
    ofServer: (server) => {
      const own = (namingsOf.get(server) ?? []).map(({ name }) => name)
      const members = topology.members.filter(({ id }) => own.includes(id))
      const living = members.filter(({ state }) => state === "alive" || state === "suspect")
      return {
        zone: members[0]?.metadata["zone"],
        agents: living.map(({ id }) => id).toSorted(),
        drainedAs: own.find((name) => drained.includes(name))
      }
    }
  }
}
