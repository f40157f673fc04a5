/** rqlite, beside its `/readyz` and `/nodes`. */
import { writeFileSync } from "node:fs"

import { demand } from "../../harness/waiting.ts"
import { type Engine, requestMillis } from "../Engine.ts"
import { commonFaults, diskFull, largeValue, raftLayouts, unknownName, wrongPassword } from "../faults.ts"
import type { Server } from "../Server.ts"
import { askServer, sql } from "./askServer.ts"
import { rqliteScenes } from "./rqliteScenes.ts"

const insertLarge = (via: Server) => sql(via, "execute", "INSERT INTO large VALUES (?)", largeValue)
const raftAddress = ({ host, peerPort }: Server) => `${host}:${peerPort}`

const nodesOf = async (via: Server) =>
  Object.entries(
    JSON.parse(await askServer(via, "/nodes?nonvoters&timeout=2s", 3 * requestMillis)) as Record<
      string,
      { readonly leader: boolean; readonly reachable: boolean; readonly error?: string }
    >
  )

/** rqlite, where Coterie's user has the permissions that the manual lists. */
export const rqlite: Engine = {
  kind: "rqlite",
  schemes: ["http", "https"],
  login: "user",
  hasZones: false,
  ...raftLayouts,
  faults: [
    ...commonFaults,
    wrongPassword,
    unknownName,
    diskFull("follower", insertLarge),
    diskFull("every member", insertLarge)
  ],
  scenes: rqliteScenes,
  serverArguments: (server, { announcedHost, data, flags = [], isStranger, name, password, port, tls }, all) => {
    const users = [
      { username: "*", perms: ["execute", "query", "join", "remove"] },
      { username: "coterie", password, perms: ["status", "ready", "leader-ops"] }
    ]
    writeFileSync(`${data}.json`, JSON.stringify(users))
    const join = [`-bootstrap-expect=${all.length}`, `-join=${all.map(raftAddress).join()}`, "-join-interval=300ms"]
    return [
      `-node-id=${name}`,
      `-http-addr=${server.host}:${port}`,
      `-http-adv-addr=${announcedHost}:${server.port}`,
      `-raft-addr=${raftAddress(server)}`,
      `-auth=${data}.json`,
      ...(isStranger ? [] : join),
      ...(tls === undefined ? [] : [`-http-cert=${tls.certificate}`, `-http-key=${tls.key}`]),
      ...flags,
      data
    ]
  },
  prepare: async ([first]) => {
    await sql(first, "execute", "CREATE TABLE IF NOT EXISTS large (value)")
    await sql(first, "execute", "CREATE TABLE IF NOT EXISTS data (id INTEGER PRIMARY KEY, value)")
  },
  settle: (servers) => Promise.all(servers.map((server) => askServer(server, "/readyz?sync&timeout=1s"))),
  roles: async (servers) => {
    const [id] = (await nodesOf(servers[0])).find(([, node]) => node.leader) ?? []
    const leader = servers.find(({ name }) => name === id) ?? servers[0]
    return { leader, followers: servers.filter((server) => server !== leader).toReversed() }
  },
  data: [
    async (via, value) => {
      await sql(via, "execute", "REPLACE INTO data VALUES (1, ?)", value)
      const rows = await sql(via, "query?level=strong", "SELECT value FROM data")
      demand(rows.includes(value), `the table has ${rows.join()}`)
    }
  ],
  complaints: async (servers, entry) => {
    const unready = servers.map((server) =>
      askServer(server, "/readyz?sync&timeout=1s").then(
        () => [],
        (error: unknown) => [`${server.name}: ${String(error)}`]
      )
    )
    const unreachable = nodesOf(entry).then(
      (nodes) => nodes.filter(([, node]) => !node.reachable).map(([id, node]) => `${id}: ${node.error}`),
      (error: unknown) => [String(error)]
    )
    return (await Promise.all([...unready, unreachable])).flat()
  }
}
