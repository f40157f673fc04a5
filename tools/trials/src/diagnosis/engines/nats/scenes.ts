/** The states of a NATS cluster that are recorded besides the trial's faults. */
import { execFileSync } from "node:child_process"
import { copyFileSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { retry } from "../../../harness/waiting.ts"
import type { Scene, Target, Way } from "../../Engine.ts"
import { largeValue } from "../../faults.ts"
import type { Server } from "../../Server.ts"
import { type Change, changes, optionalRights } from "./configuration.ts"
import { configure, request, stream } from "./requests.ts"

/** Longer than an election, and than the time after which a stream counts as idle. */
const settleMillis = 15_000

type Arrange = (target: Target, folder: string) => Promise<unknown>

const loginOf = (folder: string, user: string, systemUser?: string): Way => {
  const file = join(folder, "password")
  const system = systemUser === undefined ? [] : ["--system-username", systemUser, "--system-password-file", file]
  return { login: ["--username", user, "--password-file", file, ...system] }
}

const asUser = (name: string, user: string, systemUser?: string): Scene => ({
  name,
  arrange: (_, folder) => Promise.resolve(loginOf(folder, user, systemUser))
})

const scene = (name: string, arrange: Arrange): Scene => ({
  name,
  arrange: (target, folder) => arrange(target, folder).then(() => pause(settleMillis, {}))
})

const withEitherLogin = (name: string, arrange: Arrange): ReadonlyArray<Scene> => [
  scene(name, arrange),
  {
    name: `${name}, without the system account`,
    arrange: (target, folder) => arrange(target, folder).then(() => pause(settleMillis, loginOf(folder, "coterie")))
  }
]

const restart = (server: Server, change: Change) => {
  changes.set(server, change)
  return server.start()
}

const withoutJetStream = ({ servers }: Target) =>
  Promise.all(
    servers.map((server) => {
      changes.set(server, ({ accounts }) => ({
        accounts: { ...accounts, APP: { users: accounts.APP.users } }
      }))
      return server.start({ hasJetStream: false })
    })
  )

/** How a server's certificate for routes differs from a right one. */
interface RouteCertificate {
  readonly host?: string
  readonly usage?: string
}

/** Restarts all servers with TLS on their routes, and certificates from one CA. */
const withRouteTls =
  (oddOf: (server: Server) => RouteCertificate | "none" | undefined): Arrange =>
  ({ servers }, folder) => {
    const issue = (name: string, ...more: ReadonlyArray<string>) => {
      const cert_file = join(folder, `${name}.crt`)
      const key_file = join(folder, `${name}.key`)
      const words = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 -subj /CN=${name}`
      execFileSync("openssl", [...words.split(" "), "-out", cert_file, "-keyout", key_file, ...more], {
        stdio: "ignore"
      })
      return { cert_file, key_file }
    }
    const ca = issue("routes")
    return Promise.all(
      servers.map((server) => {
        const odd = oddOf(server)
        if (odd === "none") return server.start()
        const { host = server.host, usage = "serverAuth,clientAuth" } = odd ?? {}
        const extensions = [`subjectAltName=IP:${host}`, `extendedKeyUsage=${usage}`, "basicConstraints=CA:FALSE"]
        const signed = ["-CA", ca.cert_file, "-CAkey", ca.key_file, ...extensions.flatMap((one) => ["-addext", one])]
        const tls = { ...issue(server.name, ...signed), ca_file: ca.cert_file }
        const pid_file = join(folder, `${server.name}.pid`)
        return restart(server, ({ cluster }) => ({ cluster: { ...cluster, tls }, pid_file }))
      })
    )
  }

const consume = (via: Server, of: string, config: { readonly durable_name: string; [key: string]: unknown }) =>
  request(via, `$JS.API.CONSUMER.CREATE.${of}.${config.durable_name}`, {
    stream_name: of,
    config: { ack_policy: "explicit", ...config }
  })

const healthy: ReadonlyArray<Scene> = [
  asUser("healthy without the system account", "coterie"),
  ...Object.keys(optionalRights.SYS).map((key) =>
    asUser(`healthy without the right to ${key}`, "coterie", `no-${key}`)
  ),
  ...Object.keys(optionalRights.APP).map((key) => asUser(`healthy without the right to ${key}`, `no-${key}`, "sys")),
  scene("healthy single server", async ({ servers: [first, ...others] }) => {
    await Promise.all([first.start({ isStranger: true }), ...others.map((server) => server.kill())])
    await retry(() => configure(first, "CREATE", stream("ORDERS", 1)))
  }),
  scene("healthy with streams in memory", async ({ leader }) => {
    const cache = { ...stream("CACHE", 1), storage: "memory" }
    await configure(leader, "CREATE", cache)
    await consume(leader, "CACHE", { durable_name: "reader" })
    await consume(leader, "ORDERS", { durable_name: "preview", mem_storage: true })
  }),
  scene(
    "healthy with TLS on routes",
    withRouteTls(() => undefined)
  ),
  ...withEitherLogin("healthy without JetStream", withoutJetStream)
]

const unlike: ReadonlyArray<Scene> = [
  scene("other settings on one server", ({ servers }) =>
    restart(servers[1], ({ jetstream }) => ({
      max_payload: 65_536,
      max_connections: 1000,
      jetstream: { ...jetstream, sync_interval: "always" }
    }))
  ),
  scene("max_payload below a stream's messages", async ({ leader, servers }) => {
    await configure(leader, "CREATE", stream("LARGE", 3))
    await request(leader, "LARGE", largeValue)
    await restart(servers[1], () => ({ max_payload: 65_536 }))
  }),
  scene("account's limit used up on one server", async ({ leader, servers }) => {
    await request(leader, "LOGS", largeValue)
    await restart(servers[1], ({ accounts }) => ({
      accounts: { ...accounts, APP: { ...accounts.APP, jetstream: { max_file: 1e5 } } }
    }))
  }),
  scene("new account on one server", ({ servers }) =>
    restart(servers[1], ({ accounts }) => ({ accounts: { ...accounts, NEW: { jetstream: "enabled" } } }))
  ),
  scene("account without JetStream on one server", ({ servers }) =>
    restart(servers[1], ({ accounts }) => ({ accounts: { ...accounts, APP: { users: accounts.APP.users } } }))
  ),
  scene("other domain on one server", ({ servers }) =>
    restart(servers[1], ({ jetstream }) => ({ jetstream: { ...jetstream, domain: "edge" } }))
  ),
  scene(
    "routes without TLS on one server",
    withRouteTls(({ name }) => (name === "n2" ? "none" : undefined))
  ),
  scene(
    "route certificate copied to one server",
    withRouteTls(({ name }) => (name === "n2" ? { host: "127.0.1.1" } : undefined))
  ),
  scene(
    "route certificate copied to all servers",
    withRouteTls(() => ({ host: "127.0.1.1" }))
  ),
  scene("route certificate copied to all servers, and reloaded", async (target, folder) => {
    await withRouteTls(() => undefined)(target, folder)
    await retry(() => request(target.leader, "ORDERS", "order"))
    await pause(settleMillis)
    for (const { name } of target.servers.slice(1)) {
      for (const type of ["crt", "key"]) copyFileSync(join(folder, `n1.${type}`), join(folder, `${name}.${type}`))
      process.kill(Number(readFileSync(join(folder, `${name}.pid`), "utf8")), "SIGHUP")
    }
  }),
  scene(
    "route certificate only for servers",
    withRouteTls(({ name }) => (name === "n2" ? { usage: "serverAuth" } : undefined))
  )
]

const faulty: ReadonlyArray<Scene> = [
  scene("server killed, without JetStream", (target) => withoutJetStream(target).then(() => target.servers[2].kill())),
  ...withEitherLogin("disk of every server full", async ({ leader, servers }) => {
    for (const server of servers) server.fillDisk()
    for (let count = 0; count < 4; count++) await request(leader, "ORDERS", largeValue).catch(() => undefined)
  }),
  scene("server renamed", ({ servers }) => restart(servers[1], () => ({ server_name: "n9" }))),
  scene("two servers with one name", ({ servers }) => restart(servers[1], () => ({ server_name: "n3" }))),
  scene("leaf node remote down", ({ servers }) =>
    restart(servers[1], () => ({
      leafnodes: { remotes: [{ url: "nats://leaf:secret@127.0.1.6:7099", account: "APP" }] }
    }))
  ),
  scene("streams and consumers at their limits", async ({ leader }) => {
    const create = (name: string, more: object, verb: "CREATE" | "UPDATE" = "CREATE") =>
      configure(leader, verb, { ...stream(name, 1), ...more })
    await create("ARCHIVE", {})
    await create("ARCHIVE", { sealed: true }, "UPDATE")
    await create("JOBS", { max_msgs: 20, discard: "new", max_consumers: 2, max_bytes: 15e6 })
    for (let count = 0; count < 19; count++) await request(leader, "JOBS", "job")
    await create("COPY", { subjects: [], mirror: { name: "GONE" } })
    await consume(leader, "JOBS", { durable_name: "later", pause_until: "2100-01-01T00:00:00Z" })
    await consume(leader, "JOBS", { durable_name: "worker", max_ack_pending: 1, ack_wait: 3600e9 })
    // The reply is the message, which is no JSON.
    await request(leader, "$JS.API.CONSUMER.MSG.NEXT.JOBS.worker").catch(() => undefined)
  })
]

/** Healthy setups, servers that differ, and faults whose repair the trial does not know. */
export const scenes: ReadonlyArray<Scene> = [...healthy, ...unlike, ...faulty]
