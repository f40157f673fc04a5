/** Tells a NATS server by its greeting, which comes in plain text and says whether TLS follows. */
import type { Recognized } from "../../EngineAddress.ts"

/** The ports on which servers talk to each other, each with a field that only its greeting has. */
const serverPorts = {
  gateway: /"gateway":/,
  route: /"(lnoc|route_pool_size)":/,
  "leaf node": /"(info_on_connect|leafnode_urls)":/
}

const usualPort = "give its port for clients, usually 4222"

/** Undefined for any other server. */
export const recognize = (greeting: string): Recognized | undefined => {
  if (!greeting.startsWith("INFO {")) return undefined
  const says = (flag: string) => greeting.includes(`"${flag}":true`)
  const [, name] = /"server_name":"([^"\\]+)"/.exec(greeting) ?? []
  const server = { name, isSecure: says("tls_required") || says("tls_available") }
  const [port] = Object.entries(serverPorts).find(([, field]) => field.test(greeting)) ?? []
  if (port === undefined) return server
  const [, advertised] = /"connect_urls":\["([\w.:[\]-]+)"/.exec(greeting) ?? []
  return {
    ...server,
    unfit: `is the ${port} port of NATS; ${advertised === undefined ? usualPort : `try ${advertised}`}`
  }
}

/** One sentence if the response to `GET /varz`, with an upgrade to WebSocket, comes from NATS. */
export const explainHttpPort = (
  { host, hostname }: { readonly host: string; readonly hostname: string },
  response: string
): string | undefined => {
  if (!response.includes('"server_id":')) return undefined
  if (response.includes("INFO {")) return `${host} is the WebSocket port of NATS; ${usualPort}`
  const [, port] = /"port":\s*(\d+),/.exec(response) ?? []
  return port === undefined || !response.includes('"max_payload":')
    ? undefined
    : `${host} is the monitoring port of NATS; try ${hostname}:${port}`
}
