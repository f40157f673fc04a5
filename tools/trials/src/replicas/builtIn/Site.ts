/** The certificates, credentials and configuration of one seed, and clients that hold them. */
import { execFileSync } from "node:child_process"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import fs from "node:fs"
import { Agent } from "node:https"
import { join } from "node:path"
import { connect, createSecureContext, type PeerCertificate, type SecureContext } from "node:tls"

import { type Ask, keptConnections, rqliteClient } from "@coterie/tools-engines"

import { agentVoters, type EngineName, replaceAfterMs } from "../core/planSeed.ts"
import { askThrough, enginesThrough } from "../engines.ts"
import { isUnattended, type Plan } from "./core/planSteps.ts"
import { addressOf, type Machine } from "./Machine.ts"
import { createSchema, tenantEnginesThrough } from "./schemas.ts"

/** What the process of one seed is told. */
export interface SeedJob {
  readonly plan: Plan
  /** The command that runs `coterie`. */
  readonly coterie: readonly [string, ...ReadonlyArray<string>]
  readonly folder: string
}

/** One name for all machines. */
export const platformName = "platform.example"

const password = randomBytes(12).toString("hex")
const basicAuthorization = `Basic ${btoa(`root:${password}`)}`
const ca = "/etc/coterie/ca.pem"
const cert = "/etc/coterie/node.pem"
const key = "/etc/coterie/node.key"

/** Clients and peers need a certificate. */
const flags: Record<EngineName, ReadonlyArray<string>> = {
  etcd: [
    ...["--", "--peer-"].flatMap((of) => [
      `${of}cert-file=${cert}`,
      `${of}key-file=${key}`,
      `${of}trusted-ca-file=${ca}`,
      `${of}client-cert-auth`
    ]),
    "--bcrypt-cost=4",
    "--auto-compaction-retention=1h",
    "--quota-backend-bytes=8000000000"
  ],
  rqlite: [
    ...["-http", "-node"].flatMap((of) => [
      `${of}-cert=${cert}`,
      `${of}-key=${key}`,
      `${of}-ca-cert=${ca}`,
      `${of}-verify-client`
    ]),
    "-auth=/etc/coterie/users.json",
    "-join-as=root"
  ]
}

/** A power cut then always comes soon after a snapshot, and a new replica gets one. */
const frequentSnapshots: Record<EngineName, ReadonlyArray<string>> = {
  etcd: ["--snapshot-count=16"],
  rqlite: ["-raft-snap=16", "-raft-snap-int=2s"]
}

/** The host syncs a replica at each backup, which would hide what a power cut does to the engine's own snapshots. */
const backupTimesOf = ({ hasPowerCuts }: Plan) =>
  hasPowerCuts === true ? { every: "12h", keep: "3d" } : { every: "15s", keep: "5m" }

/** The host points them at its copies of the certificates, and at a file with the group's CA. */
const rewrittenFlags = /^(-http-ca-cert|--trusted-ca-file)=|\/node\.(pem|key)$/

/** Every request to an engine or an agent needs TLS and credentials. */
export class Site {
  /** Every replica must run with them. */
  readonly flags: ReadonlyArray<string>
  readonly askAgent: Ask
  readonly askEngine: Ask
  readonly #engine: EngineName
  /** Holds the files that all machines get. */
  readonly #shared: string
  readonly #plan: Plan
  readonly #folder: string
  readonly #connections: Agent

  constructor({ coterie: [program, ...words], folder, plan }: SeedJob) {
    this.#engine = plan.engine
    this.flags = flags[plan.engine].filter((flag) => plan.isConfined !== true || !rewrittenFlags.test(flag))
    this.#plan = plan
    this.#folder = folder
    this.#shared = join(folder, "shared")
    fs.mkdirSync(this.#shared)
    const write = (name: string, text: string) => fs.writeFileSync(join(this.#shared, name), text, { mode: 0o600 })
    const create = ["token", "create", "trial", "--role", "operator", "--file", join(this.#shared, "tokens")]
    const token = execFileSync(program, [...words, ...create], { encoding: "utf8", stdio: "pipe" }).trim()
    write("token", token)
    write("keys", randomBytes(32).toString("base64"))
    write("password", password)
    write("users.json", JSON.stringify([{ username: "root", password, perms: ["all"] }]))
    this.#openssl("-subj /CN=ca -out shared/ca.pem -keyout ca.key")
    this.#issue("judge", addressOf("n254"))
    for (let serial = 1; plan.isConfined === true && serial <= plan.groups; serial++) {
      const name = `t${serial}-ca`
      this.#openssl(`-subj /CN=${name} -out shared/${name}.pem -keyout ${name}.key`)
      this.#issue(`t${serial}`, addressOf("n254"), name)
    }
    this.#connections = new Agent({ keepAlive: true, secureContext: this.#contextOf("judge") })
    this.askAgent = askThrough(this.#connections, `Bearer ${token}`)
    this.askEngine = plan.engine === "etcd" ? this.#askEtcd() : askThrough(this.#connections, basicAuthorization)
  }

  get engine(): ReturnType<(typeof enginesThrough)[EngineName]> {
    return (this.#plan.hasTenants === true ? tenantEnginesThrough : enginesThrough)[this.#engine](this.askEngine)
  }

  createCommand(group: string): string {
    const settings = ` --client-ca /etc/coterie/${group}-ca.pem --max-size 4GB`
    return `group create ${group}${this.#plan.isConfined === true ? settings : ""}`
  }

  /** Opens a new connection with a certificate from this group's own CA. */
  askAs(group: string): Ask {
    return askThrough(new Agent({ secureContext: this.#contextOf(group) }), basicAuthorization)
  }

  /** In a history, the machines go to three zones in turn. */
  zoneOf({ id }: Pick<Machine, "id">): string | undefined {
    return this.#plan.isHistory === true ? `z${Number(id.slice(1)) % 3}` : undefined
  }

  /** The one that a new connection gets. */
  async certificateAt(url: string): Promise<PeerCertificate> {
    const { hostname: host, port } = new URL(url)
    const { secureContext } = this.#connections.options
    const socket = connect({ host, port: Number(port), secureContext })
    try {
      await once(socket, "secureConnect", { signal: AbortSignal.timeout(5000) })
      return socket.getPeerCertificate()
    } finally {
      socket.destroy()
    }
  }

  /** Writes the machine's /etc/coterie. `voters` are those that the agents have now. */
  install({ etc, id }: Machine, voters: ReadonlyArray<string>): void {
    fs.cpSync(this.#shared, etc, { recursive: true })
    this.#issue(join(etc, "node"), addressOf(id))
    // `coterie init` chooses heartbeats.
    const [mode, scheme] = this.#plan.hasThreeMachines === true ? ["heartbeat", "http://"] : ["swim", ""]
    const config = {
      cluster: "trial",
      node: { id, zone: this.zoneOf({ id }), stateFolder: "/var/lib/coterie/state" },
      api: { ops: `${addressOf(id)}:7480`, tls: { cert, key }, tokens_file: "tokens" },
      peer: { listen: `${addressOf(id)}:7481` },
      membership: {
        mode,
        keys_file: "keys",
        peers: voters.map((voter) => ({ id: voter, address: `${scheme}${addressOf(voter)}:7481` }))
      },
      election: { voters: agentVoters },
      backend: { kind: this.#engine, username: "root", password_file: "password", tls: { ca, cert, key } },
      decommission: { enabled: true },
      replicas: {
        mode: "act",
        interval: "2s",
        // All machines share the processors.
        backpressureCpu: "100%",
        replaceAfter: `${replaceAfterMs}ms`,
        // The judge must see at once what the host deletes.
        host: { directory: "/var/lib/coterie/replicas", ports: "20000-29999", keepRemoved: "1s" },
        profiles: {
          default: {
            program: this.#engine === "etcd" ? "etcd" : "rqlited",
            flags: [
              ...flags[this.#engine],
              ...(this.#plan.hasPowerCuts === true ? frequentSnapshots[this.#engine] : [])
            ],
            ...(this.#plan.isConfined === true && { confine: true }),
            ...(isUnattended(this.#plan) && {
              backup: {
                directory: "/var/lib/coterie/backups",
                ...backupTimesOf(this.#plan)
              }
            }),
            ...(this.#engine === "etcd" && { defragment: true })
          }
        }
      }
    }
    fs.writeFileSync(join(etc, "coterie.yaml"), JSON.stringify(config, undefined, 2))
  }

  /** A new etcd has no users, so its operator adds them. It may be repeated. rqlite's users come from the profile. */
  async addUsers(url: string): Promise<void> {
    if (this.#engine !== "etcd") return
    const call = (path: string, body: object) =>
      askThrough(this.#connections)(`${url}/v3/auth/${path}`, body).catch(() => undefined)
    await call("user/add", { name: "root", password })
    await call("role/add", { name: "root" })
    await call("user/grant", { user: "root", role: "root" })
    await call("enable", {})
    await this.engine.confirm(url)
  }

  /** It may be repeated. */
  async addSchema(url: string, group: string): Promise<void> {
    if (this.#engine === "rqlite" && this.#plan.hasTenants === true)
      await createSchema(this.askEngine, url, this.#plan.seed + Number(group.slice(1)))
  }

  /** Writes a megabyte that cannot be compressed, and that the audit ignores. */
  writeMegabyte(url: string, serial: number): Promise<unknown> {
    const bytes = randomBytes(1_000_000)
    return this.#engine === "etcd"
      ? this.askEngine(`${url}/v3/kv/put`, { key: btoa(`large/${serial}`), value: bytes.toString("base64") })
      : rqliteClient(this.askEngine).sql(
          url,
          "execute",
          "CREATE TABLE IF NOT EXISTS large (serial PRIMARY KEY, value)",
          `REPLACE INTO large VALUES (${serial}, x'${bytes.toString("hex")}')`
        )
  }

  /** Keeps a token for each replica. */
  #askEtcd(): Ask {
    const authenticate = (origin: string) =>
      askThrough(this.#connections)<{ token: string }>(`${origin}/v3/auth/authenticate`, {
        name: "root",
        password
      })
    const withToken = keptConnections(authenticate, () => undefined)
    return (url, body, method) =>
      withToken(new URL(url).origin, ({ token }) => askThrough(this.#connections, token)(url, body, method))
  }

  #contextOf(client: string): SecureContext {
    const read = (name: string) => fs.readFileSync(join(this.#folder, name))
    return createSecureContext({
      ca: read("shared/ca.pem"),
      cert: read(`${client}.pem`),
      key: read(`${client}.key`)
    })
  }

  /** With authentication on, etcd's gateway refuses a CommonName. */
  #issue(path: string, address: string, issuer: string = "ca"): void {
    const signed = `-CA shared/${issuer}.pem -CAkey ${issuer}.key -addext basicConstraints=CA:FALSE`
    this.#openssl(
      `-subj /O=trial ${signed} -addext subjectAltName=IP:${address},DNS:${platformName} -out ${path}.pem -keyout ${path}.key`
    )
  }

  #openssl(line: string): void {
    const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 ${line}`
    execFileSync("openssl", request.split(" "), { cwd: this.#folder, stdio: "ignore" })
  }
}
