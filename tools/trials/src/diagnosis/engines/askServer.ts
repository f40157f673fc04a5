/** HTTP requests to a server of rqlite or etcd. */
import { httpAnswer } from "@coterie/tools-engines"

import { demand, requestMillis } from "../Engine.ts"
import { password, type Server } from "../Server.ts"

/** The scheme of the server's port for clients. */
export const schemeOf = ({ tls }: Server): string => (tls === undefined ? "http" : "https")

/** Posts the JSON if it is given. Rejects unless the answer is a 200. Only rqlite has a login. */
export const askServer = async (server: Server, path: string, json?: unknown): Promise<string> => {
  const { body, status } = await httpAnswer(`${schemeOf(server)}://${server.address}${path}`, {
    timeoutMillis: path.startsWith("/nodes") ? 3 * requestMillis : requestMillis,
    ...(!path.startsWith("/v3/") && { user: { username: "coterie", password } }),
    ...(server.tls !== undefined && { tls: server.tls }),
    ...(json !== undefined && { method: "POST", body: JSON.stringify(json) })
  })
  demand(status === 200, `${path} answered ${status} ${body.slice(0, 200)}`)
  return body
}
