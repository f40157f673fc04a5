/** The packed packages on Bun, on Deno, and on Node for Windows under Wine. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import {
  freePorts,
  requireCommands,
  requireEngine,
  requireKubernetes,
  startEtcdCluster,
  startKubernetes,
  startPostgres,
  startRedisSetup,
  startRqliteCluster
} from "@coterie/tools-engines"
import { Effect, Exit, Scope } from "effect"
import { afterAll, assert, beforeAll, describe, it } from "vitest"

import { examplesOf } from "../src/pageExamples.ts"
import { packageFolders } from "../src/release/Packages.ts"
import { compile } from "../src/UserFolder.ts"
import { installBun, installDeno, installPacked, installWindows, start } from "./support/Runtime.ts"

const suite = "other runtimes"
const hasEngines =
  requireKubernetes(suite).available &&
  (["rqlite", "postgres", "redis"] as const).every((engine) => requireEngine(engine, suite).available)

/** Windows has no SIGTERM, so there the file `stop-NAME` asks for the handover. */
const leader = `
import { existsSync } from "node:fs"
import { lead } from "@coterie/election/lead"

const options = JSON.parse(process.env.OPTIONS)
const stop = new AbortController()
if (process.platform === "win32") {
  options.signal = stop.signal
  setInterval(() => existsSync("stop-" + options.self) && stop.abort(), 50).unref()
}
const leading = lead(options, async ({ signal, token }) => {
  console.log("leads with " + token)
  await new Promise((done) => signal.addEventListener("abort", done))
  console.log("has stopped")
})
console.log("campaigns")
await leading`

/** Both processes call all keys, with a value that JSON cannot hold. */
const rooms = `
import { runShards } from "@coterie/rebalancer/runShards"

const self = process.argv[2]
const run = (_, { answer }) => void answer(async ({ question }) => new Map([[question, self]]))
const rooms = await runShards({ name: "rooms", shards: 12, self, store: process.env.STORE, run })
await rooms.ready()
for (const owners = new Set(); owners.size < 2; await new Promise((next) => setTimeout(next, 200)))
  for (const call of await Promise.all([..."abcdefghijklmnop"].map((key) => rooms.tryCall(key, 7n))))
    if (call.outcome === "answered") owners.add(call.answer.get(7n))
    else console.log(call.message)
console.log("both answer")`

/** By a host name, so that the runtime's lookups are used too. */
const byName = (url: string) => url.replace("127.0.0.1", "localhost")
const firstOf = ({ nodes }) => byName(nodes[0].url)

const startStores = Effect.gen(function* () {
  const { account } = yield* startKubernetes()
  const { url, ...login } = yield* Effect.promise(() => account("apps"))
  return {
    SQLite: "sqlite:coterie.db",
    etcd: `etcd:${firstOf(yield* startEtcdCluster({ nodes: 1 }))}`,
    rqlite: `rqlite:${firstOf(yield* startRqliteCluster({ voters: 1 }))}`,
    PostgreSQL: (yield* startPostgres()).url,
    Redis: byName((yield* startRedisSetup({ engine: "redis", topology: "single" })).url),
    Kubernetes: `kubernetes:${url}?${new URLSearchParams(login).toString()}`
  }
})

const tokenOf = async (program) => Number((await program.says(/leads with (\d+)/))[1])

describe.skipIf(!hasEngines)("the packed packages", () => {
  const scope = Scope.makeUnsafe()
  const readmeExamples = packageFolders.flatMap((name) => examplesOf(`packages/${name}/README.md`))
  let home, project, stores, election, entities, agent, examples
  const emptyFolder = () => mkdtempSync(join(project, "run-"))

  beforeAll(async () => {
    home = mkdtempSync(join(tmpdir(), "coterie-runtimes-"))
    project = await installPacked(home)
    const sources = [...examplesOf("README.md"), ...readmeExamples].map(({ source }) => source)
    ;[election, entities, agent, ...examples] = compile(project, sources)
    writeFileSync(join(project, "leader.js"), leader)
    writeFileSync(join(project, "rooms.js"), rooms)
    stores = await Effect.runPromise(Scope.provide(startStores, scope))
  }, 900_000)
  afterAll(async () => {
    await Effect.runPromise(Scope.close(scope, Exit.void))
    rmSync(home, { recursive: true, force: true })
  })

  for (const [name, install] of Object.entries({ Bun: installBun, Deno: installDeno, Windows: installWindows })) {
    const isWindows = name === "Windows"
    describe.skipIf(isWindows && !requireCommands(["wine"], suite).available)(`on ${name}`, () => {
      let runtime
      beforeAll(() => void (runtime = install(home)), 600_000)

      const campaign = (folder: string, options: object) =>
        start(runtime, ["../leader.js"], folder, { OPTIONS: JSON.stringify(options) })
      const stop = async (program, folder: string, self: string) => {
        if (runtime.isWine === true) writeFileSync(join(folder, `stop-${self}`), "")
        else program.child.kill("SIGTERM")
        assert.include(await program.ends(isWindows ? 0 : "SIGTERM"), "has stopped")
      }

      it("run the README's election", async () => {
        assert.isOk(await start(runtime, [election], emptyFolder()).says(/I lead/))
      })

      it("run the README's entities", async () => {
        assert.match(await start(runtime, [entities], emptyFolder()).ends(), /^5\s*$/m)
      })

      it("run the README's agent, and its command line", async () => {
        const folder = emptyFolder()
        const daemon = start(runtime, [agent, "agent"], folder, {
          COTERIE_CLUSTER: "demo",
          COTERIE_NODE__ID: "n1",
          COTERIE_NODE__STATE_FOLDER: "new/state",
          COTERIE_API__OPS: "127.0.0.1:0",
          COTERIE_PEER__LISTEN: "127.0.0.1:0",
          COTERIE_DRAIN__READINESS_DELAY: "0s"
        })
        await daemon.says(/I lead/)
        const [, endpoint] = await daemon.says(/"api":"(.*?)"/)
        assert.include(await start(runtime, [agent, "status", "--endpoint", endpoint], folder).ends(), "n1")
        if (isWindows) return
        daemon.child.kill("SIGTERM")
        await daemon.ends()
      })

      it.for(readmeExamples.map((example, index) => [example.name, index]))("run %s", async ([, index]) => {
        assert.isNotEmpty(await start(runtime, [examples[index]], emptyFolder()).ends())
      })

      // The lease outlasts the test, so only a handover lets the second process lead.
      it.for(["SQLite", "etcd", "rqlite", "PostgreSQL", "Redis", "Kubernetes"])("hand over on %s", async (store) => {
        const folder = emptyFolder()
        const options = { store: stores[store], name: name.toLowerCase(), lease: "90 seconds" }
        const first = campaign(folder, { ...options, self: "a" })
        const token = await tokenOf(first)
        const second = campaign(folder, { ...options, self: "b" })
        await second.says(/campaigns/)
        await stop(first, folder, "a")
        assert.isAbove(await tokenOf(second), token)
      })

      it("hand over among three peers, which store their votes in new directories", async () => {
        const folder = emptyFolder()
        const ids = ["a", "b", "c"]
        const ports = await freePorts(3)
        const peers = Object.fromEntries(ids.map((id, index) => [id, `http://localhost:${ports[index]}`]))
        const all = ids.map((self) =>
          campaign(folder, { self, peers, secret: "sixteen characters", stateFile: `${self}/state/votes.json` })
        )
        const [index, token] = await Promise.any(all.map(async (one, index) => [index, await tokenOf(one)]))
        await stop(all[index], folder, ids[index])
        assert.isAbove(await Promise.any(all.toSpliced(index, 1).map(tokenOf)), token)
      })

      it("call shards in another process", async () => {
        const folder = emptyFolder()
        const both = ["a", "b"].map((self) => start(runtime, ["../rooms.js", self], folder, { STORE: stores.SQLite }))
        for (const program of both) assert.isNotNull(await program.says(/both answer/))
      })
    })
  }
})
