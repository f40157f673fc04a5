/** Setups of rqlite that are only recorded. */
import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { retry } from "../../harness/waiting.ts"
import type { Scene, Servers, Target } from "../Engine.ts"
import { password, type Server } from "../Server.ts"
import { askServer, sql } from "./askServer.ts"
import { issuePeerCertificates, startAnew, threeHosts } from "./raftScenes.ts"

const allReady = async (servers: ReadonlyArray<Server>) => {
  await retry(() => Promise.all(servers.map((server) => askServer(server, "/readyz?sync&timeout=1s"))))
  return {}
}

const withPermissions = async (servers: Servers, folder: string, perms: ReadonlyArray<string>) => {
  const file = join(folder, "users.json")
  writeFileSync(
    file,
    JSON.stringify([
      { username: "*", perms: ["join", "ready"] },
      { username: "coterie", password, perms }
    ])
  )
  await startAnew(servers, folder, () => [`-auth=${file}`])
  return allReady(servers)
}

const withPeerTls = async (servers: Servers, folder: string) => {
  const { authority, copy, filesOf } = issuePeerCertificates(servers, folder)
  const flagsOf = (server: Server) => [
    `-node-cert=${filesOf(server).certificate}`,
    `-node-key=${filesOf(server).key}`,
    `-node-ca-cert=${authority}`
  ]
  await startAnew(servers, folder, flagsOf)
  await allReady(servers)
  return copy
}

const restartWith = async ({ follower, servers }: Target, ...flags: ReadonlyArray<string>) => {
  await follower.start({ flags })
  return allReady(servers)
}

const scenes: ReadonlyArray<Scene> = [
  {
    name: "healthy single node",
    arrange: async ({ servers: [first, ...others] }) => {
      await Promise.all(others.map((server) => server.kill()))
      await first.start({ isStranger: true })
      return allReady([first])
    }
  },
  {
    name: "healthy without the permission query",
    arrange: ({ servers }, folder) => withPermissions(servers, folder, ["status"])
  },
  {
    name: "healthy with peer TLS",
    arrange: ({ servers }, folder) => withPeerTls(servers, folder).then(() => ({}))
  },
  {
    name: "copied peer certificate",
    arrange: async ({ servers }, folder) => {
      ;(await withPeerTls(servers, folder))(servers[0], servers[2])
      return {}
    }
  },
  { name: "foreign keys on one node", arrange: (target) => restartWith(target, "-fk") },
  {
    name: "other settings on one node",
    arrange: (target) => restartWith(target, "-raft-reap-node-timeout=1h")
  },
  {
    name: "open transaction",
    arrange: ({ leader }) => sql(leader, "execute", "BEGIN").then(() => ({}))
  }
]

/** Healthy setups, and faults that no client notices. */
export const rqliteScenes = scenes.map((scene): Scene => Object.assign({ layout: threeHosts }, scene))
