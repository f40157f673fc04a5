/** Tells a NATS server by its greeting, which comes in plain text and says whether TLS follows. */
import type { Recognized } from "../../../runtime/engines/EngineAddress.ts"

/** Undefined for any other server. */
export const recognize = (greeting: string): Recognized | undefined => {
  if (!greeting.startsWith("INFO {")) return undefined
  const says = (flag: string) => greeting.includes(`"${flag}":true`)
  const [, name] = /"server_name":"([^"\\]+)"/.exec(greeting) ?? []
  const server = { name, isSecure: says("tls_required") || says("tls_available") }
  if (/"(gateway|leafnode_urls|route_pool_size|info_on_connect)":/.test(greeting))
    return {
      ...server,
      unfit: "is a port on which NATS servers talk to each other; give the port for clients, usually 4222"
    }
  // The other servers of a cluster may have JetStream, and the diagnosis names those that have turned it off.
  return says("jetstream") || greeting.includes('"cluster":"')
    ? server
    : {
        ...server,
        unfit:
          "is NATS without JetStream; if it had JetStream, mend what its log names and restart it: a server turns JetStream off when its disk is full or cannot be written, or when it was removed; otherwise add a jetstream block, or give another server"
      }
}
