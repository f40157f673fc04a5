/**
 * Real applications, each with the configuration that the guide "Connect an application" shows. They write all the
 * time.
 */
import fs from "node:fs"
import { Agent } from "node:https"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { EngineProcess } from "@coterie/tools-engines"
import { Pool } from "pg"

import { addressOf } from "../builtIn/Machine.ts"
import { askThrough } from "../engines.ts"
import type { ApplicationName, StepName } from "./core/judge.ts"

/** Takes the place of the guide's /etc/acme. Only the seed's namespace sees it. */
export const home = "/run/acme"

/** PostgreSQL refuses to run as root. */
export const nobody = { uid: 65_534, gid: 65_534 }

/** The paths of programs and modules. */
export type Installed = Readonly<Record<"apiServer" | "patroni" | "postgresBin" | "python" | "pythonPath", string>>

export interface Setting {
  /** From the guide, with the group's address. */
  readonly configuration: string
  readonly installed: Installed
  readonly password: string
  readonly logPath: string
  /** Gets the outcome of each write. */
  readonly report: (failure?: string) => void
}

export interface Application {
  readonly process: EngineProcess
  /** How often it has lost its lease or its primary. */
  readonly losses?: () => number
  /** Rejects if a part does not work that its writes don't show. */
  readonly check?: (step: StepName | undefined) => Promise<unknown>
}

const writeEveryMs = 100

/** One write at a time, so that one that hangs shows as a gap. */
const keepWriting = async (write: (serial: number) => Promise<unknown>, { report }: Setting): Promise<void> => {
  for (let serial = 0; ; await pause(writeEveryMs))
    await write(serial++).then(
      () => report(),
      (error: unknown) => report(String(error))
    )
}

const fileWith = (name: string, text: string): string => {
  fs.writeFileSync(join(home, name), text)
  return join(home, name)
}

const countIn = (logPath: string, pattern: RegExp) => (): number =>
  fs.readFileSync(logPath, "utf8").match(pattern)?.length ?? 0

/** For a program that writes by itself, and prints each outcome. */
const followWrites = ({ logPath, report }: Setting): void => {
  let seen = 0
  setInterval(() => {
    const lines = fs.readFileSync(logPath, "utf8").split("\n").slice(seen, -1)
    seen += lines.length
    for (const line of lines) if (/^(written|failed)/.test(line)) report(line === "written" ? undefined : line)
  }, 50)
}

const apiServer = (setting: Setting): Application => {
  const { configuration, installed, logPath, password } = setting
  const host = addressOf("n254")
  const key = `${home}/app.key`
  const flags = `${configuration} --bind-address=${host} --advertise-address=${host} --endpoint-reconciler-type=none
    --token-auth-file=${fileWith("tokens.csv", `${password},admin,1,system:masters\n`)}
    --tls-cert-file=${home}/app.pem --tls-private-key-file=${key} --service-cluster-ip-range=10.96.0.0/24
    --service-account-issuer=https://${host} --service-account-key-file=${home}/app.pem --service-account-signing-key-file=${key}`
  const ask = askThrough(new Agent({ keepAlive: true, ca: fs.readFileSync(`${home}/ca.pem`) }), `Bearer ${password}`)
  const maps = `https://${host}:6443/api/v1/namespaces/default/configmaps`
  void keepWriting((serial) => ask(`${maps}?timeout=2s`, { metadata: { name: `write-${serial}` } }), setting)
  return {
    process: new EngineProcess({
      id: "kube-apiserver",
      command: [installed.apiServer, ...flags.split(/\s+/)],
      logPath,
      stopSignal: "SIGKILL"
    }),
    // Version 0 is read from the cache, which a watch fills.
    check: async () => {
      type Created = { metadata: { name: string } }
      const { metadata } = await ask<Created>(maps, { metadata: { generateName: "check-" } })
      await pause(300)
      await ask(`${maps}/${metadata.name}?resourceVersion=0`)
    }
  }
}

const patroni = (setting: Setting): Application => {
  const { configuration, installed, logPath } = setting
  const host = addressOf("n254")
  const file = fileWith(
    "patroni.yaml",
    `${configuration}
scope: acme
name: one
restapi: { listen: "${host}:8008", connect_address: "${host}:8008" }
bootstrap: { dcs: {}, initdb: [no-sync, { locale: C }] }
postgresql:
  listen: 127.0.0.1:5432
  connect_address: ${host}:5432
  data_dir: ${home}/postgres
  bin_dir: ${installed.postgresBin}
  pgpass: ${home}/pgpass
  parameters: { unix_socket_directories: ${home}, dynamic_shared_memory_type: mmap }
  authentication: { superuser: { username: postgres }, replication: { username: replicator } }
`
  )
  const pool = new Pool({ host: "127.0.0.1", user: "postgres" }).on("error", () => {})
  void keepWriting(
    (serial) => pool.query(`CREATE TABLE IF NOT EXISTS writes (serial int); INSERT INTO writes VALUES (${serial})`),
    setting
  )
  return {
    process: new EngineProcess({
      id: "Patroni",
      command: [installed.patroni, file],
      logPath,
      user: nobody,
      directory: home
    }),
    losses: countIn(logPath, /demot/gi),
    // Patroni stores this in etcd.
    check: async () => {
      const body = JSON.stringify({ checkedAt: performance.now() })
      const response = await fetch(`http://${host}:8008/config`, { method: "PATCH", body })
      if (!response.ok) throw new Error(`Patroni responded with ${response.status}`)
    }
  }
}

const etcd3Program = `
const hold = () => {
  const lease = client.lease(10)
  lease.on("lost", (error) => (console.log("lost", error.message), setTimeout(hold, 1000)))
  lease.put("owner").value("me").exec().catch(() => {})
}
hold()
const watcher = await client.watch().key("serial").create()
watcher.on("put", () => console.log("seen")).on("error", (error) => console.log("watch:", error.message))
for (let serial = 0; ; serial++) {
  console.log(await client.put("serial").value(serial).exec().then(() => "written", (error) => "failed " + error.message))
  await new Promise((resolve) => setTimeout(resolve, ${writeEveryMs}))
}`

const etcd3 = (setting: Setting): Application => {
  const { configuration, logPath } = setting
  const command = [process.execPath, fileWith("etcd3.mjs", configuration + etcd3Program)] as const
  const events = countIn(logPath, /^seen/gm)
  followWrites(setting)
  return {
    process: new EngineProcess({ id: "etcd3", command, logPath }),
    losses: countIn(logPath, /^lost/gm),
    // The guide says that its watches don't resume after a recovery.
    check: async (step) => {
      const before = await pause(500, events())
      if (step !== "recovery" && events() === before) throw new Error("its watch gets no events")
    }
  }
}

const pyrqliteProgram = `
import itertools, time
for serial in itertools.count():
    try:
        connection.execute("CREATE TABLE IF NOT EXISTS writes (serial PRIMARY KEY)")
        connection.execute("INSERT OR REPLACE INTO writes VALUES (?)", (serial,))
        print("written", flush=True)
    except Exception as error:
        print("failed", error, flush=True)
    time.sleep(${writeEveryMs / 1000})`

const pyrqlite = (setting: Setting): Application => {
  const { configuration, installed, logPath, password } = setting
  const variables = [`PYTHONPATH=${installed.pythonPath}`, "DB_USER=root", `DB_PASSWORD=${password}`]
  const command = ["env", ...variables, installed.python, fileWith("app.py", configuration + pyrqliteProgram)] as const
  followWrites(setting)
  return { process: new EngineProcess({ id: "pyrqlite", command, logPath }) }
}

/** The caller starts the process. */
export const applications: Record<ApplicationName, (setting: Setting) => Application> = {
  "kube-apiserver": apiServer,
  Patroni: patroni,
  etcd3,
  pyrqlite
}
