/** Tells a member of etcd from its other ports and its proxies, by their responses over HTTP. */
import type { Recognized } from "../../EngineAddress.ts"

/** The peer port tells the version too, but without the headers for CORS. */
export const recognize = (answer: string, isSecure: boolean): Recognized | undefined =>
  /"etcdserver"\s*:/.test(answer) ? { isSecure, mayBeOtherPort: !/^access-control-allow-/im.test(answer) } : undefined

/** The client URLs in a list of members. */
export const clientUrlsIn = (response: string): ReadonlyArray<string> =>
  Array.from(response.matchAll(/"(https?:\/\/[\w.:[\]-]+)\/?"(?<="clientURLs":\[[^{}]*)/g), ([, url = ""]) => url)

/** The id of the member that gave this response. */
export const responderOf = (response: string): string | undefined => /"member_id":"(\d+)"/.exec(response)?.[1]

/** The client URL of the member that gave this list of members. */
export const responderUrlOf = (response: string): string | undefined => {
  const entry = response.split("{").find((part) => part.includes(`"ID":"${responderOf(response)}"`))
  return clientUrlsIn(entry ?? "")[0]
}

/** The responses to `GET /version`, `/members`, `/proxy/health` and `/metrics`. */
type Responses = Readonly<Record<"version" | "members" | "proxyHealth" | "metrics", string>>

/** One sentence if the port belongs to etcd, and is no member's port for clients. */
export const explainResponses = (
  { host, hostname }: { readonly host: string; readonly hostname: string },
  { members, metrics, proxyHealth, version }: Responses
): string | undefined => {
  const advice = "give the client URL of a member, usually at port 2379"
  if (/^x-etcd-cluster-id:/im.test(members) && members.includes('"peerURLs":')) {
    const own = members.split("{").find((entry) => entry.includes(`//${host}"`))
    const urls = clientUrlsIn(own ?? members)
    const url = urls.find((one) => one.includes(`//${hostname}:`)) ?? urls[0]
    return `${host} is the peer port of etcd; ${url === undefined ? advice : `try ${url}`}`
  }
  if (proxyHealth.includes('"health":')) return `${host} is a gRPC proxy of etcd, which hides the members; ${advice}`
  return /^etcd_\w+/m.test(metrics) && /^HTTP\S+ 404/.test(version)
    ? `${host} is the metrics port of etcd, or an older gRPC proxy; ${advice}`
    : undefined
}
