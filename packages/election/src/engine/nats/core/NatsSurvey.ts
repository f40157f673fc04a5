/** All that the servers of a NATS cluster answered in one inspection. */
import type { MemberSilence } from "../../../EngineReading.ts"
import type { Validity } from "../../raft/core/certificateFindings.ts"
import type { ServerInfo } from "../greeting.ts"
import type {
  AccountReport,
  Consumer,
  HealthReport,
  JetStreamReport,
  ServerReport,
  Stream
} from "../reports.ts"

/** What came of connecting to one client address. */
export interface Contact {
  readonly address: string
  /** What the server there said about itself. A server says that before it checks a login. */
  readonly info: ServerInfo | undefined
  /** Why no client can use it. */
  readonly silence: MemberSilence | undefined
}

/** A route port at which a server answers. */
export interface RoutePort {
  /** Of its server; the port's address if that is not known. */
  readonly name: string
  /** Empty without TLS. */
  readonly chain: ReadonlyArray<Validity>
}

/** A stream's consumers, or the account's streams. */
export interface Listing<A> {
  readonly found: ReadonlyArray<A>
  /** Those that said nothing about themselves. */
  readonly silent: ReadonlyArray<string>
  /** Why a server cannot run them, by name. */
  readonly unsupported: Readonly<Record<string, string>>
}

/** Why the account's streams, or a stream's consumers, were not listed. */
export interface ListFailure {
  readonly failure: "noMetaLeader" | "noAnswer" | "noTime" | "noJetStream" | "forbidden" | "deleted"
  readonly detail: string
}

/** What the system account shows. */
export interface SystemReports {
  readonly jetStream: ReadonlyArray<JetStreamReport>
  readonly servers: ReadonlyArray<ServerReport>
  readonly health: ReadonlyArray<HealthReport>
}

/** What JetStream answered by way of one server. */
export interface JetStreamAnswers {
  readonly streams: Listing<Stream> | ListFailure
  /** By stream. With `system`, only of streams that have a consumer which no server reports. */
  readonly consumers: ReadonlyMap<string, Listing<Consumer> | ListFailure>
  /** The name of the own account, and its limits, where the user may ask. */
  readonly account: string | undefined
  readonly limits: AccountReport | undefined
  readonly system: SystemReports | undefined
}

/** One inspection. */
export interface NatsSurvey extends JetStreamAnswers {
  /** The server by way of which JetStream was asked; undefined if none answers. */
  readonly entry: ServerInfo | undefined
  readonly contacts: ReadonlyArray<Contact>
  /** By server id: the ids of the servers whose replies reach it. Servers that could not be asked are missing. */
  readonly heardBy?: ReadonlyMap<string, ReadonlySet<string | undefined>> | undefined
  /** The name behind a peer id, found with the help of known names; otherwise the id. */
  readonly nameOfPeer?: (id: string, names: Iterable<string>) => string
  /** The address that each server had in earlier inspections, by name; undefined if that was never known. */
  readonly remembered: ReadonlyMap<string, string | undefined>
  /** The configured route addresses at which no server answers; asked only while servers or routes are missing. */
  readonly deadRoutes: ReadonlyArray<Contact>
  /** Those at which a server does answer. */
  readonly routePorts?: ReadonlyArray<RoutePort>
}

/** Whether two reports come from one server. A name is unique only within a cluster, and a cluster's only within a domain. */
export const isSameServer = (
  { server: one }: Pick<ServerReport, "server">,
  { server: other }: Pick<ServerReport, "server">
): boolean => one.name === other.name && one.cluster === other.cluster && one.domain === other.domain

/** The reports of the entry's own JetStream cluster. Leaf nodes and gateways that share the system account answer too. `routed` are the ids of servers that belong, whatever their domain. */
export const ownReports = (
  reports: ReadonlyArray<JetStreamReport>,
  { cluster, domain, server_name }: ServerInfo,
  routed: ReadonlyArray<string> = []
): ReadonlyArray<JetStreamReport> => {
  const inDomain = reports.filter(
    ({ server }) => (server.domain ?? "") === (domain ?? "") || routed.includes(server.id ?? "")
  )
  const near = inDomain.filter(({ server }) =>
    cluster === undefined ? server.name === server_name : server.cluster === cluster
  )
  // The clusters of a supercluster share one meta group.
  const leaders = new Set(near.flatMap(({ data }) => data.meta_cluster?.leader ?? []))
  const peers = new Set(near.flatMap(({ data }) => data.meta_cluster?.replicas ?? []).map(({ name }) => name))
  return inDomain.filter(
    (report) =>
      near.includes(report) ||
      peers.has(report.server.name) ||
      leaders.has(report.data.meta_cluster?.leader ?? "")
  )
}
