/** The meta group, streams and consumers of an inspection, each as its leader sees it, or else as any replica does. */
import type { NatsPoll } from "../NatsSurvey.ts"
import type { Cluster, Consumer, JetStreamReport, Peer, Stream } from "../reports.ts"
import { lostContact } from "./natsAnswers.ts"
import type { Poll } from "./Poll.ts"

/** Something that JetStream keeps on one or several servers. */
export interface Asset {
  readonly kind: "group" | "stream" | "consumer"
  /** Those of other accounts begin with the account: `ACCOUNT/ORDERS`. */
  readonly name: string
  /** Only if the leader itself has answered, or runs and has a majority behind it. */
  readonly leader: string | undefined
  /** The servers that hold it, but for the leader. */
  readonly peers: ReadonlyArray<Peer>
  readonly stream?: Stream
  readonly consumer?: Consumer
  /** Of a stream: what each server said about its own replica. */
  readonly replicas?: ReadonlyArray<Held<Stream>>
}

/** What one server reports about something that it holds. */
export interface Held<A> {
  readonly server: JetStreamReport["server"]
  readonly held: A
}

/** The meta group first, if the system account shows it. */
export const assetsOf = (poll: Poll): ReadonlyArray<Asset> => {
  const reports = poll.system?.jetStream ?? []
  const metas = reports.flatMap(({ data, server }) =>
    data.meta_cluster === undefined ? [] : [{ server, held: { cluster: data.meta_cluster } }]
  )
  const reported = reportedAssets(reports, poll.account, unreported(poll))
  const isReported = new Set(reported.map(({ kind, name }) => `${kind} ${name}`))
  return withNames(poll, [
    ...(metas.length === 0 ? [] : [{ kind: "group" as const, name: "meta", ...metaView(poll, metas) }]),
    ...reported,
    // The list has a stream without any server if the meta leader has not met its only one.
    ...listedAssets(poll).filter((one) => holdersOf(one).length > 0 && !isReported.has(`${one.kind} ${one.name}`))
  ])
}

/**
 * If the leader has not reported, its followers' view counts, but only if it lists every voter. Older servers list
 * none.
 */
const metaView = (poll: Poll, metas: ReadonlyArray<Held<{ readonly cluster: Cluster }>>) => {
  const view = leadersView(metas, unreported(poll))
  return view.peers.length + 1 === metaSizeOf(poll) ? view : leadersView(metas)
}

/** The servers that take clients, but whose reports do not arrive, as when the entry has no route to them. */
export const unreported = ({ contacts, system }: NatsPoll): ReadonlyArray<string> =>
  (system === undefined ? [] : contacts)
    .flatMap(({ info, silence }) => (info?.jetstream === true && silence === undefined ? [info.server_name] : []))
    .filter((name) => !(system?.jetStream ?? []).some(({ server }) => server.name === name))

/** A leader that has restarted knows a dead server only by its peer id, while other leaders still know its name. */
const withNames = ({ contacts, nameOfPeer }: Poll, assets: ReadonlyArray<Asset>): ReadonlyArray<Asset> => {
  const greeted = contacts.flatMap(({ info }) => info?.server_name ?? [])
  const names = new Map<string, string>()
  for (const { name, peer } of assets.flatMap(({ peers }) => peers))
    if (peer !== undefined && (peer !== name || !names.has(peer)))
      names.set(peer, peer === name ? nameOfPeer(peer, greeted) : name)
  const renamed = (one: Peer): Peer => ({ ...one, name: names.get(one.name) ?? one.name })
  return assets.map((asset) =>
    asset.peers.some(({ name }) => names.has(name))
      ? { ...asset, peers: [...new Map(asset.peers.map(renamed).map((one) => [one.name, one])).values()] }
      : asset
  )
}

/** Whether the leader has just heard from the replica. */
export const isHeard = ({ active = 0, current = false, offline = false }: Peer): boolean =>
  (current || active > 0) &&
  lostContact({ isCurrent: current, isOffline: offline, sinceContactMillis: active / 1e6 }) === undefined

/** The servers that hold it. */
export const holdersOf = ({ leader, peers }: Asset): ReadonlyArray<string> =>
  [...(leader === undefined ? [] : [leader]), ...peers.map(({ name }) => name)].toSorted()

/** How many voters the meta group has; 0 if that is not known. */
export const metaSizeOf = ({ system }: Poll): number =>
  Math.max(0, ...(system?.jetStream ?? []).map(({ data }) => data.meta_cluster?.cluster_size ?? 0))

/**
 * Whether this is a meta group without a leader that has more or fewer voters than the servers name. Then a count of
 * those that run proves nothing.
 */
export const hasUncertainVoters = (poll: Poll, { kind, leader, peers }: Asset): boolean => {
  const { streams } = poll
  const size = metaSizeOf(poll)
  const isLeaderless = leader === undefined && "failure" in streams && streams.failure === "noMetaLeader"
  return kind === "group" && isLeaderless && size > 0 && size !== peers.length
}

/** A consumer that expires when it is not used is a client's own business: watchers make and replace them all the time. */
export const isDurable = ({ config }: Consumer): boolean =>
  config?.durable_name !== undefined || (config?.inactive_threshold ?? 0) === 0

/** A consumer whose servers are all down is in no server's report, but the list of streams still counts it. */
export const hasUnreportedConsumers = ({ state }: Stream, reports: ReadonlyArray<Stream>): boolean =>
  (state.consumer_count ?? 0) >
  new Set(reports.flatMap(({ consumer_detail }) => consumer_detail ?? []).map(({ name }) => name)).size

/** A consumer whose servers are all down is listed with its configuration alone. */
export const nameOf = ({ config, name }: Consumer): string => name || (config?.name ?? config?.durable_name ?? "")

/** The leader puts a sentence in place of a name that it has forgotten. */
const named = (one: Peer): Peer =>
  one.peer !== undefined && (one.name === "" || one.name.includes(one.peer)) ? { ...one, name: one.peer } : one

const peersOf = (cluster: Cluster | null | undefined): ReadonlyArray<Peer> => (cluster?.replicas ?? []).map(named)

const listedAssets = ({ consumers, entry, streams }: Poll): ReadonlyArray<Asset> => {
  const assetOf = (name: string, listed: Consumer | Stream): Asset => ({
    name,
    ...("state" in listed ? { kind: "stream", stream: listed } : { kind: "consumer", consumer: listed }),
    // A server that is not clustered names no leader.
    leader: listed.cluster === undefined || listed.cluster === null ? entry?.server_name : listed.cluster.leader,
    peers: peersOf(listed.cluster)
  })
  return [
    ...("found" in streams ? streams.found : []).map((stream) => assetOf(stream.config.name, stream)),
    ...[...consumers].flatMap(([stream, listing]) =>
      ("found" in listing ? listing.found : []).filter(isDurable).map((one) => assetOf(`${stream}/${nameOf(one)}`, one))
    )
  ]
}

/**
 * A server that has met no meta leader since its start may not know a stream's other servers, and then calls itself the
 * leader.
 */
const isUnassigned = ({ meta_cluster }: JetStreamReport["data"], { cluster, config }: Stream): boolean =>
  meta_cluster !== undefined &&
  meta_cluster.leader === undefined &&
  config.num_replicas > 1 &&
  peersOf(cluster).length === 0

const reportedAssets = (
  reports: ReadonlyArray<JetStreamReport>,
  account: string | undefined,
  unheard: ReadonlyArray<string>
): ReadonlyArray<Asset> => {
  const all = reports.flatMap(({ data, server }) =>
    (data.account_details ?? []).flatMap(({ id, stream_detail }) =>
      (stream_detail ?? []).filter((held) => !isUnassigned(data, held)).map((held) => ({ id, server, held }))
    )
  )
  const own = account ?? (all.every(({ id }) => id === all[0]?.id) ? all[0]?.id : undefined)
  const streams = Map.groupBy(all, ({ held, id }) => (id === own ? held.config.name : `${id}/${held.config.name}`))
  return [...streams].flatMap(([name, replicas]) => streamWithConsumers(name, replicas, unheard))
}

const streamWithConsumers = (
  name: string,
  replicas: ReadonlyArray<Held<Stream>>,
  unheard: ReadonlyArray<string>
): ReadonlyArray<Asset> => {
  const view = leadersView(replicas, unheard)
  const stream = (replicas.find(({ server }) => server.name === view.leader) ?? replicas[0])?.held
  const consumers = replicas.flatMap(({ held, server }) =>
    (held.consumer_detail ?? []).filter(isDurable).map((consumer) => ({ server, held: consumer }))
  )
  const consumerOf = ([own, held]: readonly [string, typeof consumers]): Asset => {
    const seen = leadersView(held, unheard)
    const consumer = (held.find(({ server }) => server.name === seen.leader) ?? held[0])?.held
    return { kind: "consumer", name: `${name}/${own}`, ...seen, ...(consumer && { consumer }) }
  }
  return [
    { kind: "stream", name, replicas, ...view, ...(stream && { stream }) },
    ...[...Map.groupBy(consumers, ({ held }) => held.name)].map(consumerOf)
  ]
}

const leadersView = (
  views: ReadonlyArray<Held<{ readonly cluster?: Cluster | null }>>,
  unheard: ReadonlyArray<string> = []
): Pick<Asset, "leader" | "peers"> => {
  const heard = ({ held }: (typeof views)[number]) => peersOf(held.cluster).filter(isHeard).length
  // A deposed leader may not know it yet, but it hears from fewer replicas than its successor.
  const [leading] = views
    .filter(({ held: { cluster }, server }) => cluster === undefined || cluster?.leader === server.name)
    .toSorted((a, b) => heard(b) - heard(a))
  if (leading !== undefined) return { leader: leading.server.name, peers: peersOf(leading.held.cluster) }
  for (const leader of unheard) {
    const following = views.filter(({ held }) => held.cluster?.leader === leader)
    const [first] = following
    if (first === undefined) continue
    const peers = [first.server.name, ...peersOf(first.held.cluster).map(({ name }) => name)]
      .filter((name) => name !== leader)
      .map((name) => ({ name, current: following.some(({ server }) => server.name === name) }))
    if (2 * (following.length + 1) > peers.length + 1) return { leader, peers }
  }
  const names = views.flatMap(({ held: { cluster }, server }) => [
    server.name,
    ...(cluster?.leader === undefined ? [] : [cluster.leader]),
    ...peersOf(cluster).map(({ name }) => name)
  ])
  // The ids let `withNames` merge a server's name with its id, which is all that other servers may know.
  const ids = new Map(views.flatMap(({ held }) => peersOf(held.cluster)).map(({ name, peer }) => [name, peer]))
  const peerOf = (name: string, peer = ids.get(name)): Peer => (peer === undefined ? { name } : { name, peer })
  return { leader: undefined, peers: [...new Set(names)].map((name) => peerOf(name)) }
}

/** The name of a stream, or of a consumer's stream. */
export const streamNameOf = ({ kind, name }: Asset): string =>
  kind === "consumer" ? name.slice(0, name.lastIndexOf("/")) : name

/** The mean size of a stream's messages as they are stored, in bytes. */
export const meanSizeOf = ({ state: { bytes = 0, messages = 0 } }: Stream): number =>
  messages === 0 ? 0 : bytes / messages
