/** Tells from a server's first words which kind it is. */
import type { Kind } from "./target.ts"

/** A request that each kind answers in its own way. It has no `Host` line by default: Valkey logs that line as an attack. */
export const question = (host?: string): string =>
  `GET /version HTTP/1.0\r\n${host === undefined ? "" : `Host: ${host}\r\n`}\r\n`

/** A server that was recognized. */
export interface Server {
  readonly kind: Kind
  readonly isSecure: boolean
  /** The name with which NATS greets. */
  readonly name?: string | undefined
  /** Why Coterie cannot work with it, as the end of a sentence that begins with its address. */
  readonly unfit?: string | undefined
}

/** Whether the server has said enough. An answer over HTTP ends when the server hangs up. */
export const isEnough = (answer: string): boolean => !answer.startsWith("HTTP/") && answer.includes("\r\n")

/** Undefined for any other server. `isSecure` says whether the answer came over TLS. */
export const recognize = (answer: string, isSecure: boolean): Server | undefined => {
  if (answer.startsWith("INFO {")) return recognizeNats(answer)
  if (/^-(ERR|NOAUTH|NOPERM|DENIED|LOADING|BUSY) /.test(answer)) return { kind: "valkey", isSecure }
  if (/^x-rqlite-version:/im.test(answer)) return { kind: "rqlite", isSecure }
  return /"etcdserver"\s*:/.test(answer) ? { kind: "etcd", isSecure } : undefined
}

/** NATS greets in plain text, and says whether TLS follows. */
const recognizeNats = (greeting: string): Server => {
  const says = (flag: string) => greeting.includes(`"${flag}":true`)
  const [, name] = /"server_name":"([^"\\]+)"/.exec(greeting) ?? []
  const server = { kind: "nats", name, isSecure: says("tls_required") || says("tls_available") } as const
  if (/"(gateway|leafnode_urls|route_pool_size|info_on_connect)":/.test(greeting))
    return {
      ...server,
      unfit: "is a port on which NATS servers talk to each other; give the port for clients, usually 4222"
    }
  return says("jetstream")
    ? server
    : {
        ...server,
        unfit:
          "is NATS without JetStream, so it has no leaders to place; give a server that has JetStream enabled"
      }
}
