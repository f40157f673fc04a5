/** A Valkey Cluster with all that is known about each server, as `coterie engine` shows it. */
import type { ClusterSurvey, Inspection, ServerInfo } from "../../driver/valkey.ts"
import { primaryIn, type Server, type Shard } from "./topology.ts"

/** What only an agent knows about a server. */
export interface ServerMarks {
  /** The zone of its agent. */
  readonly zone: string | undefined
  /** The live agents that belong to it. */
  readonly agents: ReadonlyArray<string>
  /** The name under which operators drained it. */
  readonly drainedAs: string | undefined
}

/** What only an agent knows about a shard. */
export interface ShardMarks {
  readonly isDraining: boolean
  /** Whether a drained replica has become its primary. */
  readonly isTakenOver: boolean
}

/** What only an agent knows about a cluster. */
export interface Marks {
  readonly ofServer: (server: Server) => ServerMarks
  readonly ofShard: (shard: Shard) => ShardMarks
}

/** One server. Its own `availability-zone` goes before the zone of its agent. */
export interface ServerRow extends Server, ServerMarks {
  readonly info: ServerInfo | undefined
  /** Why it has no `info`. `isRefusal` says whether it answered, with an error. */
  readonly failure: { readonly isRefusal: boolean; readonly detail: string } | undefined
}

/** One shard. */
export interface ShardRow extends Pick<Shard, "id" | "ranges" | "slots">, ShardMarks {
  readonly primary: ServerRow | undefined
  readonly replicas: ReadonlyArray<ServerRow>
}

const unmarked: Marks = {
  ofServer: () => ({ zone: undefined, agents: [], drainedAs: undefined }),
  ofShard: () => ({ isDraining: false, isTakenOver: false })
}

/** The shards in the order of their slots, the same at every agent. */
export const clusterTable = ({ servers, shards }: ClusterSurvey, marks = unmarked): ReadonlyArray<ShardRow> => {
  const surveyed = new Map(servers.map((server) => [server.id, server]))
  const rowOf = (server: Server): ServerRow => {
    const { address, answer, failure = lostAddress, zone } = surveyed.get(server.id) ?? {}
    const own = marks.ofServer(server)
    return {
      ...server,
      ...own,
      address: address ?? `node ${server.id.slice(0, 8)}`,
      zone: zone ?? own.zone,
      info: answer?.summary,
      failure: answer === undefined ? failure : undefined
    }
  }
  const ownsSlots = ({ id }: Server): boolean =>
    servers.some(({ answer }) => answer?.nodes.some((node) => node.id === id && node.slots.length > 0) === true)
  const shardRowOf = (shard: Shard): ShardRow => {
    // `CLUSTER SHARDS` calls both a failed primary and its failed successor primaries.
    const owner = shard.primary === undefined ? shard.servers?.find(ownsSlots) : undefined
    const primary = owner ?? primaryIn(shard)
    const replicas = (shard.servers ?? []).filter((server) => server !== primary)
    return {
      id: shard.id,
      slots: shard.slots,
      ranges: shard.ranges ?? [],
      primary: primary && rowOf(primary),
      replicas: replicas.toSorted((one, other) => (one.address < other.address ? -1 : 1)).map(rowOf),
      ...marks.ofShard(shard)
    }
  }
  return shards.toSorted(bySlots).map(shardRowOf)
}

/** Adds what the table knows of agents and drains, for the diagnosis. */
export const withMarks = (inspection: Inspection, table: ReadonlyArray<ShardRow>): Inspection => {
  const marks = table.flatMap((shard) =>
    rowsOf(shard).map((row) => {
      const { agents, drainedAs, id, zone } = row
      const own =
        row === shard.primary
          ? { isDrained: shard.isDraining, promotedAfterDrainAs: shard.isTakenOver ? drainedAs : undefined }
          : { isDrained: drainedAs !== undefined }
      return [id, { agents, zone, ...own }] as const
    })
  )
  return { ...inspection, marks: Object.fromEntries(marks) }
}

/** Every server of a shard, its primary first. */
export const rowsOf = ({ primary, replicas }: ShardRow): ReadonlyArray<ServerRow> =>
  primary === undefined ? replicas : [primary, ...replicas]

/** A server that does not answer. One that refuses the agent is up. */
export const isDown = ({ failure }: ServerRow): boolean => failure?.isRefusal === false

/** A replica that could take over now, and that operators have not taken out of service. */
export const isFit = ({ drainedAs, info }: ServerRow): boolean =>
  info?.isReplicating === true && drainedAs === undefined

const lostAddress = { isRefusal: false, detail: "another server has its address" }

const firstSlot = ({ ranges }: Shard): number => ranges?.[0]?.first ?? Number.MAX_SAFE_INTEGER

const bySlots = (one: Shard, other: Shard): number => firstSlot(one) - firstSlot(other) || (one.id < other.id ? -1 : 1)
