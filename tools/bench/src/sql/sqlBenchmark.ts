/** What the SQL console costs: the program as it ships, with an agent beside a Valkey Cluster. */
import { type ChildProcessByStdio, execFile, spawn } from "node:child_process"
import { once } from "node:events"
import { readFileSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import type { Readable } from "node:stream"
import { promisify } from "node:util"

import { freePorts, pollUntil, startValkeyCluster } from "@coterie/tools-engines"
import { bundleAgent } from "@coterie/tools-trials/harness/bundleAgent"
import { markdownTable } from "@coterie/tools-trials/harness/table"
import { Effect } from "effect"
import { Client } from "pg"

import type { BenchmarkReport } from "../harness/BenchmarkReport.ts"
import { nodeAloneMillis } from "../harness/targets.ts"

/** After its first use, `coterie sql -c` may take this many times as long as Node alone. */
const timesNodeMax = 75

const slotsQuery = "SELECT count(owner) FROM slots"

const residentMb = (pid: number | string | undefined): number =>
  Math.round(Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) * 1024e-6)

/** Times `rounds` runs of each query, and reads the memory of a listener with one connection. */
export const sqlBenchmark = (rounds: number): Promise<BenchmarkReport> =>
  Effect.runPromise(Effect.scoped(measure(rounds)))

const measure = Effect.fnUntraced(function* (rounds: number) {
  const program = yield* bundleAgent
  const { primaries } = yield* startValkeyCluster()
  const [port, peerPort] = yield* Effect.promise(() => freePorts(2))
  const env = { COTERIE_ENDPOINT: `127.0.0.1:${port}`, XDG_CACHE_HOME: dirname(program) }
  const start = (...args: ReadonlyArray<string>) =>
    Effect.acquireRelease(
      Effect.sync(() => spawn(process.execPath, [program, ...args], { env, stdio: ["ignore", "pipe", "ignore"] })),
      (child) => Effect.sync(() => child.kill("SIGKILL"))
    )
  const coterie = (...args: ReadonlyArray<string>) =>
    promisify(execFile)(process.execPath, [program, ...args], { env, maxBuffer: 1e8 })
  const secondsOf = async (query: string) => {
    const begun = performance.now()
    await coterie("sql", "-c", query)
    return (performance.now() - begun) / 1000
  }
  const file = writeConfig(dirname(program), [port, peerPort, primaries[0]?.ports["client"]])
  const agent = yield* start("agent", "-c", file)
  const { agentBefore, first, medians } = yield* Effect.promise(async () => {
    await pollUntil(() => coterie("engine").then(() => undefined, String), { timeoutMillis: 60_000 })
    const found = {
      agentBefore: residentMb(agent.pid),
      first: await secondsOf("SELECT 1"),
      medians: new Map<string, number>()
    }
    for (const query of ["SELECT * FROM members", slotsQuery, "SELECT * FROM slots"]) {
      const times = []
      for (let round = 0; round < rounds; round += 1) times.push(await secondsOf(query))
      found.medians.set(query, times.toSorted((a, b) => a - b)[Math.floor(rounds / 2)] ?? Number.NaN)
    }
    return found
  })
  const nodeMillis = yield* Effect.promise(nodeAloneMillis)
  const listener = yield* start("sql", "--listen=127.0.0.1:0")
  const { engine, slots } = yield* Effect.promise(() => connectOnce(listener))
  const rows = [
    ["first use", `${first.toFixed(1)} s`],
    ...[...medians].map(([query, seconds]) => [`\`-c "${query}"\`, median of ${rounds}`, `${seconds.toFixed(1)} s`]),
    ["Node alone", `${nodeMillis.toFixed(0)} ms`],
    ["memory of the command or listener", `${residentMb(listener.pid)} MB`],
    ["memory of each connection's process", `${engine} MB`],
    ["memory of the agent before, and after", `${agentBefore} MB, ${residentMb(agent.pid)} MB`]
  ]
  const slow = [...medians].flatMap(([query, seconds]) =>
    1000 * seconds > timesNodeMax * nodeMillis ? [`${query} took over ${timesNodeMax} times as long as Node alone`] : []
  )
  return {
    tables: [markdownTable(["what", "figure"], rows)],
    data: { rows },
    broken: [...slow, ...(slots === "16384" ? [] : [`${slots} slots have an owner`])]
  }
})

/** Returns the path of the agent's configuration. */
const writeConfig = (folder: string, [api, peer, valkey]: ReadonlyArray<number | undefined>): string => {
  const file = join(folder, "coterie.yaml")
  const configuration = {
    cluster: "bench",
    node: { id: "n1", stateFolder: "state" },
    api: { ops: `127.0.0.1:${api}` },
    peer: { listen: `127.0.0.1:${peer}` },
    backend: { kind: "valkey", url: `valkey://127.0.0.1:${valkey}` }
  }
  writeFileSync(file, JSON.stringify(configuration), { mode: 0o600 })
  return file
}

/** Counts the slots through the listener, and reads the memory of the connection's process in MB. */
const connectOnce = async ({ pid, stdout }: ChildProcessByStdio<null, Readable, null>) => {
  const client = new Client(String((await once(stdout, "data"))[0]).trim())
  await client.connect()
  const { rows } = await client.query<{ count: string }>(slotsQuery)
  const [first] = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ")
  const found = { slots: rows[0]?.count, engine: residentMb(first) }
  await client.end()
  return found
}
