/** A Valkey Cluster with all that is known about each server: what `store` shows and `status` judges. */
import { serversNamed } from "./serverNames.ts"
import { drainingShards, type Drains, shardsTakenOver } from "./shardDrains.ts"
import { primaryIn, type Server, type Shard, type Topology } from "./topology.ts"

/** What a server said about itself. */
interface Info {
  readonly version: string
  readonly usedBytes: number
  readonly maxBytes: number | undefined
  readonly keys: number
  readonly zone: string | undefined
  readonly isReplicating: boolean | undefined
  readonly isSyncing: boolean
  readonly connectedReplicas: number
}

/** Why a server said nothing about itself. */
interface Failure {
  /** Whether it answered with an error. */
  readonly isRefusal: boolean
  readonly detail: string
}

/** What a server answered: `info` or `failure`. */
export interface Answer {
  readonly info?: Info
  readonly failure?: Failure
  /** The node ids that it lists; asked only while a server is down. */
  readonly knownIds?: ReadonlyArray<string>
}

/** What the servers answered, by node id. */
export type Answers = ReadonlyMap<string, Answer>

/** One server. */
export interface ServerRow extends Server, Answer {
  /** Its own `availability-zone`, or else the zone of its agent. */
  readonly zone: string | undefined
  /** The live agents that belong to it. */
  readonly agents: ReadonlyArray<string>
  /** The name under which operators drained it. */
  readonly drainedAs: string | undefined
}

/** One shard. */
export interface ShardRow extends Pick<Shard, "id" | "ranges" | "slots"> {
  readonly primary: ServerRow | undefined
  readonly replicas: ReadonlyArray<ServerRow>
  readonly isDraining: boolean
  /** Whether a drained replica has become its primary. */
  readonly isTakenOver: boolean
}

/** The shards in the order of their slots, the same at every agent. */
export const clusterTable = (
  topology: Topology,
  drains: Drains,
  answers: Answers
): ReadonlyArray<ShardRow> => {
  const draining = drainingShards(topology, drains)
  const takenOver = new Set(drains.drained.flatMap((name) => shardsTakenOver(topology, drains, name)))
  const rowOf = serverRows(topology, drains, answers)
  return topology.shards.toSorted(bySlots).map((shard) => {
    const primary = primaryIn(shard)
    const replicas = (shard.servers ?? []).filter((server) => server !== primary)
    return {
      id: shard.id,
      slots: shard.slots,
      ranges: shard.ranges ?? [],
      primary: primary && rowOf(primary),
      replicas: replicas.toSorted((one, other) => (one.address < other.address ? -1 : 1)).map(rowOf),
      isDraining: draining.has(shard.id),
      isTakenOver: takenOver.has(shard)
    }
  })
}

/** Every server of a shard, its primary first. */
export const rowsOf = ({ primary, replicas }: ShardRow): ReadonlyArray<ServerRow> =>
  primary === undefined ? replicas : [primary, ...replicas]

const serverRows = (topology: Topology, { drained }: Drains, answers: Answers) => {
  const names = [...new Set([...topology.members.map(({ id }) => id), ...drained])].toSorted()
  const namings = names.flatMap((name) =>
    serversNamed(topology, name).map(({ server }) => ({ name, server }))
  )
  const namingsOf = Map.groupBy(namings, ({ server }) => server)
  return (server: Server): ServerRow => {
    const own = (namingsOf.get(server) ?? []).map(({ name }) => name)
    const members = topology.members.filter(({ id }) => own.includes(id))
    const living = members.filter(({ state }) => state === "alive" || state === "suspect")
    const answer = answers.get(server.id)
    return {
      ...server,
      ...answer,
      // The cluster drops the address of a node id that was reset, and lists it without a port.
      address: /:[1-9]\d*$/.test(server.address) ? server.address : `node ${server.id.slice(0, 8)}`,
      zone: answer?.info?.zone ?? members[0]?.metadata["zone"],
      agents: living.map(({ id }) => id).toSorted(),
      drainedAs: own.find((name) => drained.includes(name))
    }
  }
}

const firstSlot = ({ ranges }: Shard): number => ranges?.[0]?.first ?? Number.MAX_SAFE_INTEGER

const bySlots = (one: Shard, other: Shard): number =>
  firstSlot(one) - firstSlot(other) || (one.id < other.id ? -1 : 1)
