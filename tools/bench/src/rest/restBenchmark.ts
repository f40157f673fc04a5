/** What an agent costs at rest: the program as it ships, beside a node of rqlite, with many peers that are agents too. */
import { type ChildProcess, execFileSync, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout as delay } from "node:timers/promises"
import { fileURLToPath } from "node:url"

import { freePorts, httpAnswer, pollUntil, startRqliteCluster } from "@coterie/tools-engines"
import { boundToUs } from "@coterie/tools-trials/harness/boundToUs"
import { markdownTable } from "@coterie/tools-trials/harness/table"
import { Effect } from "effect"

import { processCost } from "../failover/processCost.ts"
import { fleetSettings, type Membership } from "./fleet.ts"

/** What a process costs while nothing happens. */
export interface RestRow {
  readonly what: string
  readonly residentBytes: number
  /** Objects in V8's heap, garbage included. */
  readonly heapBytes: number
  /** Share of a core in %. */
  readonly cpuPercent: number
  /** The same while it came to rest. */
  readonly startCpuPercent?: number
  /** The share of the replica beside an agent, in the same seconds. */
  readonly replicaCpuPercent?: number
  /** The memory of an agent of the same age that has neither peers nor an engine. */
  readonly loneResidentBytes?: number
  readonly messagesPerSecond: number
}

const nodeAgent = fileURLToPath(new URL("../../../../packages/node-agent", import.meta.url))
/** Not `dist`: a type-check writes its own program there, of many files. */
const bundle = join(nodeAgent, ".cache/rest")
const peersProgram = fileURLToPath(new URL("peers.ts", import.meta.url))

/** Its peers and its engine may take as much memory as the agent itself. */
const timesLoneMax = 2

const peersPerProcess = 25
const startMillis = 120_000
/** For its first five minutes an agent measures its links more often, and V8 still compiles. */
const settleSeconds = 300

/** Has a process say what its heap holds when it gets SIGUSR2. */
const heapTeller = `data:text/javascript,process.on("SIGUSR2",()=>console.error("heap",process.memoryUsage().heapUsed))`

/** A process, and the latest of what it wrote to its error output. */
interface Watched {
  readonly child: ChildProcess
  readonly lastWords: () => string
}

const start = (args: ReadonlyArray<string>) =>
  Effect.acquireRelease(
    Effect.sync((): Watched => {
      const [command = "", ...words] = [...boundToUs, process.execPath, ...args]
      const child = spawn(command, words, { stdio: ["ignore", "ignore", "pipe"] })
      let last = ""
      child.stderr.on("data", (text: Buffer) => (last = `${last}${text.toString()}`.slice(-2000)))
      return { child, lastWords: () => last }
    }),
    ({ child }) =>
      Effect.promise(async () => {
        if (child.exitCode === null && child.kill("SIGKILL")) await once(child, "exit")
      })
  )

/** Measures a process that has come to rest. */
const measure = async (what: string, { child, lastWords }: Watched, seconds: number): Promise<RestRow> => {
  const { pid = 0 } = child
  const cost = await processCost([pid], seconds)
  const residentKilobytes = /^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]
  const heap = () => /heap (\d+)\n/.exec(lastWords())?.[1]
  child.kill("SIGUSR2")
  await pollUntil(async () => (heap() === undefined ? `no heap in: ${lastWords()}` : undefined), {
    timeoutMillis: 10_000
  })
  return {
    what,
    residentBytes: Number(residentKilobytes) * 1024,
    heapBytes: Number(heap()),
    cpuPercent: cost.cpuMillis / cost.seconds / 10,
    messagesPerSecond: cost.messages / cost.seconds
  }
}

const startAgent = Effect.fnUntraced(function* (settings: object | undefined, file: string) {
  const [port = 0] = yield* Effect.promise(() => freePorts(1))
  writeFileSync(file, JSON.stringify({ ...settings, api: { ops: `127.0.0.1:${port}` } }), { mode: 0o600 })
  return { agent: yield* start([`--import=${heapTeller}`, join(bundle, "bin.js"), "agent", "-c", file]), port }
})

/** One agent among `peers` others. */
const agentAtRest = Effect.fnUntraced(function* (membership: Membership, peers: number, seconds: number) {
  const folder = yield* Effect.acquireRelease(
    Effect.sync(() => mkdtempSync(join(tmpdir(), "coterie-rest-"))),
    (path) => Effect.sync(() => rmSync(path, { recursive: true, force: true }))
  )
  const { nodes } = yield* startRqliteCluster()
  return yield* Effect.gen(function* () {
    const urls = nodes.map(({ url }) => url)
    const [watched, ...others] = yield* Effect.promise(() => fleetSettings(membership, peers + 1, { folder, urls }))
    for (let first = 0; first < others.length; first += peersPerProcess) {
      const some = JSON.stringify(others.slice(first, first + peersPerProcess))
      yield* start(["--conditions=@coterie/source", peersProgram, some])
    }
    const { agent, port } = yield* startAgent(watched, join(folder, "coterie.yaml"))
    const [alone] = yield* Effect.promise(() =>
      fleetSettings(membership, 1, { folder: join(folder, "lone"), urls: [] })
    )
    const { agent: loneAgent } = yield* startAgent(alone, join(folder, "lone.yaml"))
    return yield* Effect.promise(async () => {
      await pollUntil(() => notYetWhole(port, peers + 1), {
        timeoutMillis: startMillis,
        intervalMillis: 1000
      }).catch((cause: unknown) => {
        throw new Error(`the agent says: ${agent.lastWords()}`, { cause })
      })
      const { cpuMillis } = await processCost([agent.child.pid ?? 0], settleSeconds)
      const [rest, replica, lone] = await Promise.all([
        measure(`agent, ${membership}, ${peers} peers`, agent, seconds),
        processCost([nodes[0]?.pid ?? 0], seconds),
        measure("lone agent", loneAgent, seconds)
      ])
      return {
        ...rest,
        startCpuPercent: cpuMillis / settleSeconds / 10,
        replicaCpuPercent: replica.cpuMillis / replica.seconds / 10,
        loneResidentBytes: lone.residentBytes
      }
    })
  })
}, Effect.scoped)

/** Why the agent at this port does not see all agents alive. */
const notYetWhole = async (port: number, count: number): Promise<string | undefined> => {
  const { body, status } = await httpAnswer(`http://127.0.0.1:${port}/v1/members`)
  const alive = body.split(`"state":"alive"`).length - 1
  return status === 200 && alive === count ? undefined : `${alive} of ${count} agents are alive`
}

const nodeAtRest = Effect.fnUntraced(function* (seconds: number) {
  const node = yield* start([`--import=${heapTeller}`, "--eval", "setInterval(() => {}, 1000)"])
  return yield* Effect.promise(async () => {
    await delay(1000)
    return measure("Node alone", node, seconds)
  })
}, Effect.scoped)

/** Measures Node alone, and the agent with each kind of membership. */
export const restBenchmark = async (
  { peers, seconds }: { readonly peers: number; readonly seconds: number },
  say: (line: string) => void
): Promise<ReadonlyArray<RestRow>> => {
  execFileSync("npm", ["run", "bundle", "--", "--dir", bundle], { cwd: nodeAgent, stdio: "ignore" })
  const kinds: ReadonlyArray<Membership> = ["heartbeat", "swim"]
  return Effect.runPromise(
    Effect.gen(function* () {
      const rows = [yield* nodeAtRest(Math.min(seconds, 10))]
      for (const membership of kinds) {
        say(`an agent and ${peers} peers, ${membership}: ${settleSeconds} s to settle, at rest for ${seconds} s`)
        rows.push(yield* agentAtRest(membership, peers, seconds))
      }
      return rows
    })
  )
}

/** The targets that the agents miss. */
export const brokenAtRest = (rows: ReadonlyArray<RestRow>): ReadonlyArray<string> =>
  rows.flatMap(({ cpuPercent, loneResidentBytes = Infinity, replicaCpuPercent = Infinity, residentBytes, what }) => {
    const timesLone = residentBytes / loneResidentBytes
    const timesReplica = cpuPercent / replicaCpuPercent
    return [
      ...(timesLone > timesLoneMax
        ? [`${what} took ${timesLone.toFixed(2)} times the memory of a lone agent; the target is ${timesLoneMax}`]
        : []),
      ...(timesReplica > 1
        ? [`${what} took ${timesReplica.toFixed(2)} times its replica's processor time; the target is 1`]
        : [])
    ]
  })

const megabytes = (bytes: number | undefined): string => (bytes === undefined ? "" : `${(bytes / 1e6).toFixed(0)} MB`)
const percent = (share: number | undefined): string => (share === undefined ? "" : `${share.toFixed(2)} %`)

/** The rows for people. */
export const restTable = (rows: ReadonlyArray<RestRow>): string =>
  markdownTable(
    [
      "at rest",
      "resident memory",
      "of a lone agent",
      "heap",
      "CPU",
      "CPU, first 5 min",
      "CPU of its replica",
      "messages sent over TCP"
    ],
    rows.map((row) => [
      row.what,
      ...[row.residentBytes, row.loneResidentBytes, row.heapBytes].map(megabytes),
      `${percent(row.cpuPercent)} of a core`,
      percent(row.startCpuPercent),
      percent(row.replicaCpuPercent),
      `${row.messagesPerSecond.toFixed(0)}/s`
    ])
  )
