/** The addresses at which an inspection looks for servers. */
import type { NatsPoll } from "../NatsSurvey.ts"

/** Addresses that one inspection tries at most. */
export const addressesMax = 1000

/** As host:port; nothing for text that is no address. */
export const normalized = (address: string): ReadonlyArray<string> => {
  const url = URL.parse(address.includes("://") ? address : `nats://${address}`)
  return url === null ? [] : [`${url.hostname}:${url.port === "" ? 4222 : url.port}`]
}

/** The others stop advertising a dead server at once, but keep the route that their configuration names. */
export const configuredRoutes = ({ system }: NatsPoll): ReadonlyArray<string> =>
  [...new Set((system?.servers ?? []).flatMap(({ data }) => data.cluster.urls ?? []).flatMap(normalized))].slice(
    0,
    addressesMax
  )

/** Servers of one cluster are set up alike, so a client port is as far from its route's port as it is on the others. */
export const clientAddressBeside = ({ system }: NatsPoll, route: string): string | undefined => {
  const [offset = 0] = (system?.servers ?? []).flatMap(({ data: { cluster, port } }) =>
    cluster.cluster_port === undefined ? [] : [port - cluster.cluster_port]
  )
  return normalized(route.replace(/\d+$/, (port) => String(Number(port) + offset)))[0]
}
