/** Tells a Valkey or Redis server by its answers. */
import type { Recognized } from "../../EngineAddress.ts"
import type { EngineProblem } from "../../EngineSession.ts"

/** Such a server answers a request of HTTP with an error. */
export const recognize = (answer: string, isSecure: boolean): Recognized | undefined =>
  /^-(ERR|NOAUTH|NOPERM|DENIED|LOADING|BUSY) /.test(answer) ? { isSecure } : undefined

/** Why Coterie cannot work with the server at this address, if its failure says so. */
export const explain = ({ detail }: EngineProblem, address: string): string | undefined => {
  if (/cluster support disabled|unknown command/i.test(detail))
    return `${address} is not a server of a Valkey or Redis Cluster; for a single server, a primary with replicas or a Sentinel, backend.kind is sentinel`
  if (/unknown subcommand/i.test(detail))
    return `${address} is older than Redis 7, which is the first version that Coterie can read`
  if (detail.includes("max number of clients"))
    return `${address} has reached maxclients, and refuses new connections; close idle ones, and meanwhile check another server`
  // A missing or wrong password gets the usual advice about logins.
  return detail.includes(" refuses ") && !/NOAUTH|WRONGPASS/.test(detail) ? detail : undefined
}
