/**
 * NATS JetStream. ORDERS is on n1, n2 and n3; streams with one replica are on the last server of that cluster. The
 * writers' set is a stream's subjects.
 */
import { askWith, type NatsRequest, natsThrough } from "@coterie/tools-engines"
import type { TlsOptions } from "@nats-io/transport-node"

import { demand, retry } from "../../harness/waiting.ts"
import { type Deployment, type Group, requestMillis } from "../Deployment.ts"
import type { Node } from "../Node.ts"
import type { Site } from "../Site.ts"
import { type Account, type Accounts, accountsAt } from "./natsAccounts.ts"
import { configurer, hasAgents, ports, topologyAt, withOtherDomain } from "./natsServers.ts"

type Request = NatsRequest<Node>

interface Cluster {
  readonly leader?: string
  readonly replicas?: ReadonlyArray<{ readonly name: string; readonly current: boolean }>
}

interface Stream {
  readonly name: string
  readonly cluster?: Cluster
  readonly state: { readonly messages: number; readonly subjects?: object }
}

interface Jsz {
  readonly meta_cluster: Cluster
  readonly account_details?: ReadonlyArray<{ readonly stream_detail?: ReadonlyArray<Stream> }>
}

const clientOf = ({ tls }: Site, accounts: Accounts, account: Account): Request =>
  natsThrough(
    (node: Node) => ({
      servers: node.listener(),
      ...accounts.judge(account),
      // Without `host`, which its types lack, the client checks the certificate against "localhost".
      ...(tls && {
        tls: {
          caFile: tls.judge.authority,
          certFile: tls.judge.certificate,
          keyFile: tls.judge.key,
          host: node.host.name
        } as TlsOptions
      })
    }),
    requestMillis
  )

const monitor = <Reply>(node: Node, path: string): Promise<Reply> =>
  askWith({ timeoutMillis: requestMillis })(`http://${node.listener(ports.monitor)}${path}`)

const streamsAt = async (node: Node): Promise<ReadonlyArray<Stream>> =>
  ((await monitor<Jsz>(node, "/jsz?streams=true")).account_details ?? []).flatMap(
    ({ stream_detail = [] }) => stream_detail
  )

/** Only the leader's list is current. */
const metaGroupOf = async (nodes: ReadonlyArray<Node>): Promise<ReadonlyArray<string>> => {
  for (const node of nodes) {
    const { leader, replicas = [] } = (await monitor<Jsz>(node, "/jsz")).meta_cluster
    if (leader === node.name) return [leader, ...replicas.map(({ name }) => name)]
  }
  throw new Error("the meta group has no leader")
}

/** The placement holds only for the creation, so that the stream can move later. */
const create = async (
  request: Request,
  via: Node,
  stream: { readonly name: string; readonly storage?: string },
  tag: string
) => {
  const config = { ...stream, subjects: [`${stream.name}.*`], num_replicas: tag === "first" ? 3 : 1 }
  await retry(() => request(via, `$JS.API.STREAM.CREATE.${stream.name}`, { ...config, placement: { tags: [tag] } }))
  await retry(() => request(via, `$JS.API.STREAM.UPDATE.${stream.name}`, config))
}

const groupOf = (request: Request, name: string, members: ReadonlyArray<Node>): Group => ({
  name: `stream/${name}`,
  members,
  leads: async (node) =>
    (await streamsAt(node)).some((stream) => stream.name === name && stream.cluster?.leader === node.name),
  write: (via, value) => request(via, `${name}.${value}`),
  read: async (via) => {
    const { cluster, state } = await request<Stream>(via, `$JS.API.STREAM.INFO.${name}`, {
      subjects_filter: ">"
    })
    // Only the leader responds, so it vouches for the replicas.
    const laggard = cluster?.replicas?.find(({ current }) => !current)
    demand(laggard === undefined, `${laggard?.name} has not caught up with ${name}`)
    return Object.keys(state.subjects ?? {}).map((subject) => subject.slice(name.length + 1))
  }
})

/** A stream that no writer uses. `tag` places it: `first` stands for three replicas. */
interface OtherStream {
  readonly account: "APP" | "OTHER"
  readonly name: string
  readonly storage?: string
  readonly tag: string
  readonly count: number
  readonly bytes: number
}

const otherStreamsAt = (site: Site, { name: tag }: Node): ReadonlyArray<OtherStream> => {
  const storage = site.has("in-memory") ? "memory" : "file"
  const all: ReadonlyArray<OtherStream | false> = [
    site.has("little-room") && { account: "APP", name: "BIG", tag, count: 48, bytes: 500_000 },
    site.has("large-stream") && {
      account: "APP",
      name: "LARGE",
      storage,
      tag: "first",
      count: 800,
      bytes: 50_000
    },
    site.has("second-account", "unseen-account") && {
      account: "OTHER",
      name: "CACHE",
      storage: "memory",
      tag,
      count: 5,
      bytes: 1
    }
  ]
  return all.filter((stream) => stream !== false)
}

/** Fills those streams. Gives a function that rejects if one of them has lost messages. */
const addOtherStreams = async (
  site: Site,
  clients: Readonly<Record<"APP" | "OTHER", Request>>,
  east: ReadonlyArray<Node>
) => {
  let streams = otherStreamsAt(site, east.at(-1) as Node)
  const via = () => east.find(({ pid }) => pid !== undefined) as Node
  for (const { account, bytes, count, tag, ...stream } of streams) {
    await create(clients[account], via(), stream, tag)
    const body = { filler: "x".repeat(bytes) }
    for (let sent = 0; sent < count; sent++) await retry(() => clients[account](via(), `${stream.name}.x`, body))
  }
  return async (acceptsLoss: boolean): Promise<void> => {
    if (acceptsLoss) streams = streams.filter(({ name }) => name !== "CACHE")
    for (const { account, count, name } of streams) {
      const { state } = await clients[account]<Stream>(via(), `$JS.API.STREAM.INFO.${name}`)
      demand(state.messages >= count, `${name} has ${state.messages} of ${count} messages`)
    }
  }
}

/** Starts the servers and creates the streams. */
export const nats = async (site: Site): Promise<Deployment> => {
  const topology = topologyAt(site)
  const { east, west } = topology
  const nodes = [...east, ...west]
  const first = east[0] as Node
  const last = east.at(-1) as Node
  const accounts = accountsAt(site)
  const configure = configurer(site, topology, accounts)
  const request = clientOf(site, accounts, "APP")
  const asOther = clientOf(site, accounts, "OTHER")
  for (const node of nodes) configure(node)
  for (const node of nodes) node.start()
  for (const node of nodes) await retry(() => monitor(node, "/healthz"))

  const storage = site.has("in-memory") ? "memory" : "file"
  await create(request, first, { name: "ORDERS", storage }, "first")
  const single = {
    ...groupOf(request, "LOGS", east),
    onlyCopy: storage === "file" ? "disk" : storage
  } as const
  if (site.has("single-replica")) await create(request, first, { name: "LOGS", storage }, last.name)
  const lacking = site.has("account-missing") ? last : undefined
  if (lacking !== undefined) {
    await create(asOther, first, { name: "AUDIT" }, lacking.name)
    await retry(() => asOther(first, "AUDIT.entry"))
    await lacking.stop()
    configure(lacking, true)
    lacking.start()
  }
  const keepsStreams = await addOtherStreams(site, { APP: request, OTHER: asOther }, east)

  const members = () => nodes.filter(({ isRemoved }) => !isRemoved)
  return {
    kind: "nats",
    scheme: site.tls === undefined ? "nats" : "tls",
    login: accounts.login,
    systemLogin: site.has("no-system-account", "unseen-account") ? undefined : accounts.systemLogin,
    nodes,
    entries: site.has("no-advertise", "gateways") ? nodes : [first],
    withAgent: hasAgents(site) ? nodes : [],
    groups: [groupOf(request, "ORDERS", east), ...(site.has("single-replica") ? [single] : [])],
    nameOf: ({ name }) => name,
    harmful: (node) => withOtherDomain(site, node),
    // It may need several elections of 4 to 9 s each.
    failoverMillis: 30_000,
    whole: () =>
      Promise.all(
        members().map((node) => monitor(node, node === lacking ? "/healthz?js-server-only=true" : "/healthz"))
      ),
    listed: () => metaGroupOf(members()),
    leaving: site.has("little-room") ? last : lacking,
    keepsOtherData: async (acceptsLoss) => {
      await keepsStreams(acceptsLoss)
      if (lacking?.isRemoved !== true) return
      const { state } = await asOther<Stream>(first, "$JS.API.STREAM.INFO.AUDIT")
      demand(state.messages > 0, "AUDIT has lost its messages")
    }
  }
}
