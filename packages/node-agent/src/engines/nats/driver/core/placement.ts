/**
 * Whether a NATS server may take a replica of a stream. NATS checks the tags by itself, but it checks room only against
 * `max_bytes`.
 */
import type { JetStreamReport, ServerReport, Stream } from "../reports.ts"

/** The tag that keeps new streams off a server. */
export const fenceTag = "!jetstream"

/** The share of a server's storage that a new replica must leave free, for the writes during its move and after it. */
const margin = 0.1

type Store = "file" | "memory"
type Bytes = Readonly<Record<Store, number>>

/** A server, as far as placement depends on it. */
export interface Host {
  readonly name: string
  readonly cluster: string | undefined
  /** Major and minor, such as "2.15". */
  readonly release: string | undefined
  readonly tags: ReadonlyArray<string>
  /** The cluster's `unique_tag`. */
  readonly uniquePrefix: string | undefined
  /** Its limits. */
  readonly capacity: Bytes
  /** What NATS takes to be free. */
  readonly unreserved: Bytes
  /** What is free beyond the margin, once every stream has grown to its `max_bytes`. */
  readonly room: Bytes
  /** How many more replicated streams and consumers `max_ha_assets` allows. */
  readonly assetsLeft: number
  /** The accounts that it has loaded, each with what its limits leave in the whole cluster. */
  readonly accounts: ReadonlyMap<string, Bytes>
  readonly lacksRoute: boolean
}

/** A replica that needs a server. */
export interface NewReplica {
  readonly stream: Stream
  readonly account?: string | undefined
  readonly cluster: string | undefined
  /** The servers that keep their replicas. */
  readonly staying: ReadonlyArray<Host>
  /** The running server from which it moves. */
  readonly source?: Host | undefined
}

/** Why a server may not take a replica. */
export interface Obstacle {
  /** A clause that follows the server's name. */
  readonly reason: string
  /** NATS itself never chooses that server. */
  readonly isEnforced: boolean
}

/** Undefined if the server may take the replica. */
export const whyMayNotTake = (host: Host, replica: NewReplica): Obstacle | undefined => {
  const misfit = whyMisfit(host, replica)
  if (misfit !== undefined) return { reason: misfit, isEnforced: true }
  const reason = whyFull(host, replica) ?? whyUnready(host, replica)
  if (reason === undefined) return undefined
  const { stream } = replica
  return { reason, isEnforced: (stream.config.max_bytes ?? 0) > host.unreserved[storeOf(stream)] }
}

/** Only within the stream's cluster: for want of a server there, NATS would move the whole stream to another one. */
const whyMisfit = (host: Host, { cluster, staying, stream }: NewReplica): string | undefined => {
  if (host.cluster !== cluster) return "is in another cluster"
  if (host.tags.includes(fenceTag)) return `has the tag ${fenceTag}`
  const wanted = (stream.config.placement?.tags ?? []).map((tag) => tag.toLowerCase())
  const excluded = host.tags.find((tag) => wanted.includes(`!${tag}`))
  if (excluded !== undefined) return `has the tag ${excluded}, which the stream excludes`
  const missing = wanted.find((tag) => !tag.startsWith("!") && !host.tags.includes(tag))
  if (missing !== undefined) return `lacks the tag ${missing}`
  const prefix = host.uniquePrefix
  // A stream that names such a tag turns the rule off.
  if (prefix === undefined || wanted.some((tag) => tag.replace(/^!/, "").startsWith(prefix))) return undefined
  const uniqueOf = ({ tags }: Host) => tags.find((tag) => tag.startsWith(prefix))
  const unique = uniqueOf(host)
  if (unique === undefined) return `has no tag that begins with ${prefix}, which unique_tag requires`
  const twin = staying.find((other) => uniqueOf(other) === unique)
  return twin && `shares the tag ${unique} with ${twin.name}, which unique_tag forbids`
}

const whyFull = (host: Host, { account = "", source, stream }: NewReplica): string | undefined => {
  const store = storeOf(stream)
  const size = sizeOf(stream)
  if (size > host.room[store])
    return `has room for ${mebibytes(host.room[store])} in its ${store} storage, and the stream needs ${mebibytes(size)}`
  if (assetsOf(stream) > Math.max(0, host.assetsLeft)) return "would exceed its max_ha_assets"
  // During a move, the old and the new replica both count.
  const left = source === undefined ? Infinity : (host.accounts.get(account)?.[store] ?? Infinity)
  return (stream.state.bytes ?? 0) > Math.max(0, left)
    ? `would exceed the ${store} storage of account ${account} with one more replica`
    : undefined
}

/** A server loads an account that an operator has signed only when it needs it. */
const signedAccount = /^A[A-Z2-7]{55}$/

const whyUnready = (host: Host, { account, source, staying }: NewReplica): string | undefined => {
  if (account !== undefined && !host.accounts.has(account) && !signedAccount.test(account))
    return `has no JetStream for account ${account}`
  if (source === undefined) return undefined
  const involved = [host, source, ...staying]
  const other = involved.find(({ release }) => release !== host.release)
  if (other !== undefined) return `runs NATS ${host.release}, but ${other.name} runs ${other.release}`
  const unrouted = involved.find(({ lacksRoute }) => lacksRoute)
  return unrouted && `cannot copy safely while ${unrouted.name} lacks a route`
}

/** The servers that run JetStream. Without `settings`, no route counts as missing. */
export const hostsOf = (
  reports: ReadonlyArray<JetStreamReport>,
  settings: ReadonlyArray<ServerReport> = []
): ReadonlyArray<Host> => {
  const [uniquePrefix] = reports.flatMap(({ data }) => data.config?.unique_tag ?? [])
  const lacksRoute = ({ cluster, name }: JetStreamReport["server"]) => {
    const near = settings.filter(({ server }) => server.cluster === cluster)
    return (near.find(({ server }) => server.name === name)?.data.remotes ?? Infinity) < near.length - 1
  }
  const hostOf = ({ data, server }: JetStreamReport): Host => ({
    name: server.name,
    cluster: server.cluster,
    release: /^\d+\.\d+/.exec(server.ver ?? "")?.[0],
    tags: (server.tags ?? []).map((tag) => tag.toLowerCase()),
    uniquePrefix: uniquePrefix?.toLowerCase(),
    lacksRoute: lacksRoute(server),
    ...capacityOf(data)
  })
  return reports.filter(({ data }) => data.disabled !== true).map(hostOf)
}

const keys = {
  file: { used: "storage", reserved: "reserved_storage", max: "max_storage" },
  memory: { used: "memory", reserved: "reserved_memory", max: "max_memory" }
} as const

const byStore = (bytes: (store: Store) => number): Bytes => ({ file: bytes("file"), memory: bytes("memory") })

const limitOf = (limit = 0): number => (limit > 0 ? limit : Infinity)

const capacityOf = (data: JetStreamReport["data"]) => {
  const accounts = data.account_details ?? []
  const streams = accounts.flatMap(({ stream_detail }) => stream_detail ?? [])
  const max = byStore((store) => data.config?.[keys[store].max] ?? 0)
  const taken = byStore((store) => Math.max(data[keys[store].used] ?? 0, data[keys[store].reserved] ?? 0))
  const claimed = byStore((store) =>
    streams.reduce((sum, stream) => (storeOf(stream) === store ? sum + sizeOf(stream) : sum), 0)
  )
  return {
    capacity: max,
    unreserved: byStore((store) => Math.max(0, max[store] - taken[store])),
    room: byStore((store) => (1 - margin) * max[store] - Math.max(taken[store], claimed[store])),
    // The meta group is among `ha_assets`, but does not count against the limit.
    assetsLeft: limitOf(data.limits?.max_ha_assets) - (data.ha_assets ?? 1) + 1,
    accounts: new Map(
      accounts.map((account) => [
        account.id,
        byStore((store) => limitOf(account[keys[store].reserved]) - (account[keys[store].used] ?? 0))
      ])
    )
  }
}

/** The server once it holds the stream too. */
export const afterTaking = (host: Host, stream: Stream): Host => ({
  ...host,
  room: { ...host.room, [storeOf(stream)]: roomFor(host, stream) - sizeOf(stream) },
  assetsLeft: host.assetsLeft - assetsOf(stream)
})

/** The server's room in the kind of storage that the stream uses, in bytes. */
export const roomFor = (host: Host, stream: Stream): number => host.room[storeOf(stream)]

/** The storage that a new server needs for the streams, if a server with the limits of this one would not do. */
export const storageNeeded = ({ capacity }: Host, streams: ReadonlyArray<Stream>): ReadonlyArray<string> =>
  [...Map.groupBy(streams, storeOf)].flatMap(([store, same]) => {
    const needed = same.reduce((sum, stream) => sum + sizeOf(stream), 0) / (1 - margin)
    return needed > capacity[store] ? [`at least ${Math.ceil(needed / 2 ** 20)} MiB of ${store} storage`] : []
  })

/** Why no new server could take the replica from `source`, whatever its limits and its tags. */
export const whyNoNewServer = (source: Host, replica: NewReplica): string | undefined => {
  const ideal = { ...source, room: byStore(() => Infinity), assetsLeft: Infinity }
  return whyFull(ideal, replica) ?? whyUnready(ideal, replica)
}

/** The storage that a replica needs, in bytes. */
export const sizeOf = ({ config, state }: Stream): number => Math.max(state.bytes ?? 0, config.max_bytes ?? 0)

const storeOf = ({ config }: Stream): Store => (config.storage === "memory" ? "memory" : "file")

/** An upper bound, as some of its consumers may have one replica. */
const assetsOf = ({ config, state }: Stream): number => (config.num_replicas > 1 ? 1 + (state.consumer_count ?? 0) : 0)

const mebibytes = (bytes: number): string => `${(Math.max(0, bytes) / 2 ** 20).toFixed(1)} MiB`
