/** Tells whose a report is, and separates the reports of one JetStream cluster from those of its neighbours. */
import type { ServerInfo } from "../greeting.ts"
import type { JetStreamReport, ServerReport } from "../reports.ts"

/** The report of the server with this name. */
export const reportBy = <Report extends Pick<ServerReport, "server">>(
  reports: ReadonlyArray<Report> | undefined,
  name: string | undefined
): Report | undefined => reports?.find(({ server }) => server.name === name)

/** The report of the server that says it leads the meta group. */
export const metaLeaderIn = (reports: ReadonlyArray<JetStreamReport>): JetStreamReport | undefined =>
  reports.find(({ data, server }) => data.meta_cluster?.leader === server.name)

/**
 * Whether two reports come from one server. A name is unique only within a cluster, and a cluster's only within a
 * domain.
 */
export const isSameServer = (
  { server: one }: Pick<ServerReport, "server">,
  { server: other }: Pick<ServerReport, "server">
): boolean => one.name === other.name && one.cluster === other.cluster && one.domain === other.domain

/**
 * The reports of the entry's own JetStream cluster. Leaf nodes and gateways that share the system account answer too.
 * `routed` are the ids of servers that belong, whatever their domain.
 */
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
      near.includes(report) || peers.has(report.server.name) || leaders.has(report.data.meta_cluster?.leader ?? "")
  )
}
