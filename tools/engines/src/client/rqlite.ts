import type { Ask } from "./Ask.ts"
import type { RaftClient } from "./EngineClient.ts"

/** SQL, or SQL with its parameters. */
type Statement = string | readonly [sql: string, ...parameters: ReadonlyArray<number | string>]

/** A client of rqlite. The set is the table `w`. */
export interface RqliteClient extends RaftClient {
  /** Posts to a route below `/db/`, such as `query?level=none`. Returns the cells of the first statement's rows. */
  readonly sql: <Cell = string>(
    url: string,
    route: string,
    ...statements: ReadonlyArray<Statement>
  ) => Promise<ReadonlyArray<Cell>>
}

interface Store {
  readonly node_id: string
  readonly leader: { readonly node_id: string }
  readonly raft: { readonly state: string; readonly term: number }
  readonly nodes: ReadonlyArray<{ readonly id: string; readonly addr: string; readonly suffrage: string }>
}

/** A client that sends its requests in this way. */
export const rqliteClient = (ask: Ask): RqliteClient => {
  const storeAt = async (url: string) => (await ask<{ store: Store }>(`${url}/status`)).store
  const sql = async <Cell = string>(url: string, route: string, ...statements: ReadonlyArray<Statement>) => {
    type Reply = { error?: string; results?: ReadonlyArray<{ error?: string; values?: Array<Array<Cell>> }> }
    const { error, results = [] } = await ask<Reply>(`${url}/db/${route}`, statements)
    // rqlite reports a failed statement with status 200.
    const failure = error ?? results.find((result) => result.error !== undefined)?.error
    if (failure !== undefined || results.length < statements.length) throw new Error(`${url}/db/${route}: ${failure}`)
    return results[0]?.values?.flat() ?? []
  }
  return {
    sql,
    status: async (url) => {
      const { leader, node_id: id, raft } = await storeAt(url)
      return { id, leader: leader.node_id || undefined, term: raft.term }
    },
    leads: async ({ url }) => (await storeAt(url)).raft.state === "Leader",
    members: async (url) =>
      (await storeAt(url)).nodes.map(({ addr, id, suffrage }) => ({
        id,
        name: id,
        peerAddress: addr,
        isVoter: /^voter$/i.test(suffrage)
      })),
    transfer: (url, id) => ask(`${url}/leader?wait`, { id }),
    prepare: (url) => sql(url, "execute", "CREATE TABLE IF NOT EXISTS w (value TEXT)"),
    write: (url, value) => sql(url, "execute", `INSERT INTO w (value) VALUES ('${value}')`),
    read: (url) => sql(url, "query?level=strong", "SELECT value FROM w"),
    readLocal: (url) => sql(url, "query?level=none", "SELECT value FROM w")
  }
}
