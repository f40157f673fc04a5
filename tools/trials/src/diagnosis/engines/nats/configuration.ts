/** The configuration file of a NATS server. */
import { writeFileSync } from "node:fs"

import type { Engine } from "../../Engine.ts"
import { password, type Server, type Setup } from "../../Server.ts"

/** The subjects that `check` can do without. Each account has a user `no-KEY` that may not publish to one of them. */
export const optionalRights = {
  SYS: {
    jsz: "$SYS.REQ.SERVER.PING.JSZ",
    varz: "$SYS.REQ.SERVER.PING.VARZ",
    healthz: "$SYS.REQ.SERVER.PING.HEALTHZ"
  },
  APP: {
    info: "$JS.API.INFO",
    statz: "$SYS.REQ.ACCOUNT.PING.STATZ"
  }
}

const restrictedUsers = (account: keyof typeof optionalRights) =>
  Object.entries(optionalRights[account]).map(([key, subject]) => ({
    user: `no-${key}`,
    password,
    permissions: { publish: { deny: [subject] } }
  }))

const tagsOf = ({ name, zone }: Server) => [
  name,
  `az:${zone}`,
  ...(name <= "n3" ? ["first-three"] : []),
  ...(["n1", "n2", "n4"].includes(name) ? ["crowded"] : [])
]

/** HOST:PORT of its HTTP monitoring. */
export const monitorOf = ({ host, port }: Server): string => `${host}:${port + 2}`

const configurationOf = (server: Server, setup: Setup, all: ReadonlyArray<Server>) => {
  const { announcedHost, data, hasJetStream, isStranger, name, port, tls } = setup
  const routes = all.map(({ host, peerPort }) => `nats://${host}:${peerPort}`)
  return {
    server_name: name,
    server_tags: tagsOf(server),
    listen: `${server.host}:${port}`,
    client_advertise: `${announcedHost}:${server.port}`,
    http: monitorOf(server),
    ...(hasJetStream && { jetstream: { store_dir: data, max_memory_store: 64e6, max_file_store: 512e6 } }),
    ...(!isStranger && { cluster: { name: "trial", listen: `${server.host}:${server.peerPort}`, routes } }),
    ...(tls !== undefined && { tls: { cert_file: tls.certificate, key_file: tls.key } }),
    accounts: {
      SYS: { users: [{ user: "sys", password: setup.password }, ...restrictedUsers("SYS")] },
      APP: {
        jetstream: { max_file: 16e6 },
        users: [{ user: "app", password }, { user: "coterie", password: setup.password }, ...restrictedUsers("APP")]
      }
    },
    system_account: "SYS",
    no_auth_user: "app"
  }
}

/** Gives the top-level keys that take the place of the usual ones. */
export type Change = (usual: ReturnType<typeof configurationOf>) => object

/** What a scene has changed in a server's configuration, from its next start on. */
export const changes = new Map<Server, Change>()

/** Writes the file. */
export const serverArguments: Engine["serverArguments"] = (server, setup, all) => {
  const usual = configurationOf(server, setup, all)
  const file = `${setup.data}.conf`
  writeFileSync(file, JSON.stringify({ ...usual, ...changes.get(server)?.(usual) }, undefined, 2))
  return ["-c", file]
}
