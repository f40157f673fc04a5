/** `election.strategy: store` on each store that is a server, with the program as it ships. */
import { chmod, mkdir, writeFile } from "node:fs/promises"
import { dirname, join } from "node:path"

import {
  requireEngine,
  requireKubernetes,
  startKubernetes,
  startEtcdCluster,
  startPostgres,
  startRedisSetup,
  startRqliteCluster
} from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { newSwimKey } from "../../src/config/sections/swimKey.ts"
import { LeaderReport } from "../../src/runtime/election/responses.ts"
import { configFile, eventually, freePorts, run, type RunningAgent, startAgent } from "./AgentProcess.ts"

const stores = {
  postgres: Effect.map(startPostgres(), ({ url }) => url),
  etcd: Effect.map(startEtcdCluster({ nodes: 1 }), ({ nodes }) => `etcd:${nodes[0]?.url}`),
  rqlite: Effect.map(startRqliteCluster({ voters: 1 }), ({ nodes }) => `rqlite:${nodes[0]?.url}`)
}

/** Months ahead of the clock, as after `recover-quorum`. */
const formerTerm = Math.floor(Date.now() / 1000) + 20_000_000

const leading = (agent: RunningAgent, id: string) =>
  eventually(
    () => agent.read(LeaderReport, "/leader"),
    ({ leader }) => leader === id
  )

const saying = ({ url }: { url: string }, words: ReadonlyArray<string>, text: string) =>
  eventually(
    () => run([...words, "--endpoint", url]),
    ({ stdout }) => stdout.includes(text)
  )

const failOver = async (store: string, beforeCrash?: (follower: RunningAgent) => Promise<void>) => {
  const keys = await configFile(`${newSwimKey()}\n`)
  const storeFile = await configFile(`${store}\n`)
  const ports = await freePorts(2)
  const start = (index: number) =>
    startAgent(`
cluster: e2e
node: { id: n${index}, stateFolder: "${dirname(keys)}" }
api: { ops: "127.0.0.1:0" }
peer: { listen: "127.0.0.1:${ports[index]}" }
membership: { mode: swim, keys_file: "${keys}", seeds: ["127.0.0.1:${ports[0]}"] }
election: { strategy: store, ${index === 0 ? `store: "${store}"` : `store_file: "${storeFile}"`}, lease: 3s }`)
  // As a voter leaves it.
  const folder = join(dirname(keys), "e2e", "n0")
  await mkdir(folder, { recursive: true })
  await writeFile(join(folder, "promise.json"), JSON.stringify({ promised: formerTerm }))

  const first = await start(0)
  await saying(first, ["pause", "--for", "1h"], "paused")
  const { term } = await leading(first, "n0")
  assert.isAbove(term, formerTerm)
  const second = await start(1)
  await beforeCrash?.(second)
  first.child.kill("SIGKILL")
  assert.isAbove((await leading(second, "n1")).term, term)
  await saying(second, ["drain"], "paused until")
}

for (const engine of ["postgres", "etcd", "rqlite"] as const) {
  it.live.skipIf(!requireEngine(engine, "the agents' lease").available)(
    `${engine}: terms go on above the voters' last, and the next leader finds the operators' decisions`,
    () => Effect.flatMap(stores[engine], (store) => Effect.promise(() => failOver(store)))
  )
}

it.live.skipIf(!requireEngine("valkey", "the agents' lease").available)(
  "valkey: the next leader finds the operators' decisions also after FLUSHALL",
  () =>
    Effect.flatMap(startRedisSetup({ engine: "valkey", topology: "single" }), ({ servers, url }) =>
      Effect.promise(() =>
        failOver(url, async (follower) => {
          await leading(follower, "n0")
          await Effect.runPromise(servers[0].command("FLUSHALL"))
        })
      )
    )
)

it.live.skipIf(!requireKubernetes("the agents' lease").available)(
  "kubernetes: terms go on above the voters' last",
  () =>
    Effect.flatMap(startKubernetes(), (server) =>
      Effect.promise(async () => {
        const { url, ...options } = await server.account("agents")
        await failOver(`kubernetes:${url}?${new URLSearchParams(options).toString()}`)
      })
    )
)

const checkShared = async (store: string) => {
  const file = await configFile(`{ cluster: e2e, election: { strategy: store, store: "${store}" } }`)
  await chmod(file, 0o644)
  return run(["config", "check", "-c", file])
}

it("a file that others may read can name the store, but not its password", async () => {
  assert.strictEqual((await checkShared("etcd:http://127.0.0.1:2379")).code, 0)
  for (const store of ["postgres://u:p@127.0.0.1/db", "postgres://127.0.0.1/db?password=p"])
    assert.include((await checkShared(store)).stderr, "use store_file")
})
