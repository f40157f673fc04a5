/** HTTP requests to a server of rqlite or etcd. */
import { askText, askWith, type HttpQuestion, rqliteClient } from "@coterie/tools-engines"

import { requestMillis } from "../Engine.ts"
import { password, type Server } from "../Server.ts"

/** The scheme of the server's port for clients. */
export const schemeOf = ({ tls }: Server): string => (tls === undefined ? "http" : "https")

export const urlOf = (server: Server): string => `${schemeOf(server)}://${server.address}`

/** How to ask the server. Only rqlite has a login. */
export const questionTo = (
  { tls }: Server,
  hasLogin: boolean,
  timeoutMillis: number = requestMillis
): HttpQuestion => ({
  timeoutMillis,
  ...(hasLogin && { user: { username: "coterie", password } }),
  ...(tls !== undefined && { tls })
})

/** Returns the text at this path. Rejects unless the response is a success. */
export const askServer = (server: Server, path: string, timeoutMillis?: number): Promise<string> =>
  askText(urlOf(server) + path, questionTo(server, true, timeoutMillis))

/** Runs a statement on rqlite. */
export const sql = (server: Server, route: string, ...statement: [string, ...ReadonlyArray<string>]) =>
  rqliteClient(askWith(questionTo(server, true))).sql(urlOf(server), route, statement)
