/** A group's port beside a direct connection and HAProxy in TCP mode, in front of the same member of a real etcd. */
import { once } from "node:events"
import { readFileSync } from "node:fs"
import { Agent } from "node:http"
import { connect, type Socket } from "node:net"
import { setTimeout as pause } from "node:timers/promises"

import { startEtcdCluster, startHaproxy } from "@coterie/tools-engines"
import { markdownTable } from "@coterie/tools-trials/harness/table"
import { askThrough } from "@coterie/tools-trials/replicas/engines"
import { Effect } from "effect"

import { cpuMillisOf, processCost, processTree } from "../failover/processCost.ts"
import type { BenchmarkReport } from "../harness/BenchmarkReport.ts"
import { median } from "../harness/median.ts"
import { overReplicaShare } from "../harness/targets.ts"
import { type Forwarder, groups, startForwarder } from "./startForwarder.ts"

const writers = 32
const connectionsWanted = 10_000
const pair = { key: btoa("key"), value: btoa("v".repeat(256)) }

/** The duration of each request, in ms. */
const load = async (url: string, body: object, clients: number, seconds: number) => {
  const agent = new Agent({ keepAlive: true })
  const end = performance.now() + 1000 * seconds
  const durations = [] as Array<number>
  const client = async () => {
    for (let start = performance.now(); start < end; start = performance.now()) {
      await askThrough(agent)(url, body)
      durations.push(performance.now() - start)
    }
  }
  await Promise.all(Array.from({ length: clients }, client))
  agent.destroy()
  return durations
}

/** By name. `pid` is the process in between. */
type Paths = Readonly<Record<string, { readonly url: string; readonly pid?: number | undefined }>>

/** The paths take turns, and the first round only warms them up. */
const compare = async (paths: Paths, rounds: number, seconds: number) => {
  const samples = []
  for (let round = 0; round <= rounds; round++)
    for (const [path, { pid, url }] of Object.entries(paths)) {
      const cpuMillis = () => (pid === undefined ? 0 : cpuMillisOf(pid))
      const before = cpuMillis()
      const writes = await load(`${url}/v3/kv/put`, pair, writers, seconds)
      const cpuMicros = (1000 * (cpuMillis() - before)) / writes.length
      const reads = await load(`${url}/v3/kv/range`, { key: pair.key, serializable: true }, 1, seconds / 2)
      if (round > 0)
        samples.push({ path, cpuMicros, readMillis: median(reads), writesPerSecond: writes.length / seconds })
    }
  return [...Map.groupBy(samples, ({ path }) => path)].map(([path, own]) => ({
    path,
    cpuMicros: median(own.map(({ cpuMicros }) => cpuMicros)),
    readMillis: median(own.map(({ readMillis }) => readMillis)),
    writesPerSecond: median(own.map(({ writesPerSecond }) => writesPerSecond))
  }))
}

const numberIn = (pid: number, file: string, pattern: RegExp) =>
  Number(pattern.exec(readFileSync(`/proc/${pid}/${file}`, "utf8"))?.[1])

const megabytesOf = ({ pid }: Forwarder) => numberIn(pid, "status", /VmRSS:\s+(\d+)/) / 1024

const responds = (socket: Socket) => {
  socket.write("GET /version HTTP/1.1\r\nHost: etcd\r\n\r\n")
  return once(socket, "data", { signal: AbortSignal.timeout(5000) })
}

/** Each connection is used when it opens, and again when all are open. A low limit on open files allows fewer. */
const holdConnections = async (forwarder: Forwarder) => {
  const filesMax = numberIn(forwarder.pid, "limits", /open files\s+(\d+)/)
  const sockets: Array<Socket> = []
  while (sockets.length < Math.min(connectionsWanted, filesMax / 2 - 100)) {
    const socket = connect(forwarder.ports[sockets.length % groups] ?? 0, "127.0.0.1")
    sockets.push(socket)
    await responds(socket)
  }
  for (const socket of sockets) await responds(socket)
  const megabytes = megabytesOf(forwarder)
  for (const socket of sockets) socket.resetAndDestroy()
  return { count: sockets.length, filesMax, megabytes }
}

/**
 * The client asks for over a gigabyte, and reads none of it. Gives the memory once the kernel's buffers are full, and
 * later.
 */
const stall = async (forwarder: Forwarder, seconds: number) => {
  const socket = connect(forwarder.ports[0] ?? 0, "127.0.0.1")
  socket.write("GET /metrics HTTP/1.1\r\nHost: etcd\r\n\r\n".repeat(20_000))
  const first = await pause(2000).then(() => megabytesOf(forwarder))
  const last = await pause(1000 * seconds).then(() => megabytesOf(forwarder))
  socket.destroy()
  return { first, last }
}

const measure = async (
  { forwarder, memberPid }: { readonly forwarder: Forwarder; readonly memberPid: number },
  paths: Paths,
  rounds: number,
  seconds: number
) => {
  await pause(5000 * seconds)
  const percentOf = (pid: number) => processCost([pid], 10 * seconds).then((cost) => cost.cpuMillis / cost.seconds / 10)
  const [cpuPercent, memberCpuPercent] = await Promise.all([percentOf(forwarder.pid), percentOf(memberPid)])
  const rest = { megabytes: megabytesOf(forwarder), cpuPercent, memberCpuPercent }
  const stalled = await stall(forwarder, 4 * seconds)
  const rows = await compare(paths, rounds, seconds)
  return {
    rest,
    stalled,
    rows,
    loadedMegabytes: megabytesOf(forwarder),
    held: await holdConnections(forwarder)
  }
}

const reportOf = (data: Awaited<ReturnType<typeof measure>>): BenchmarkReport => {
  const { held, loadedMegabytes, rest, rows, stalled } = data
  const [direct, port, haproxy] = rows as [(typeof rows)[0], (typeof rows)[0], (typeof rows)[0]]
  const shareOf = ({ writesPerSecond }: typeof port) => (100 * writesPerSecond) / direct.writesPerSecond
  const speeds = rows.map((row) => [
    row.path,
    `${row.readMillis.toFixed(2)} ms`,
    `${row.writesPerSecond.toFixed(0)} (${shareOf(row).toFixed(0)} %)`,
    row === direct ? "" : `${row.cpuMicros.toFixed(0)} µs`
  ])
  const sizes = Object.entries({
    [`at rest with ${groups} groups, at ${rest.cpuPercent.toFixed(2)} % of a core`]: rest.megabytes,
    "when a client has stopped reading": stalled.first,
    "while it still does not read": stalled.last,
    "after the writes": loadedMegabytes,
    [`with ${held.count} connections, of ${held.filesMax} open files`]: held.megabytes
  }).map(([when, megabytes]) => [when, `${megabytes.toFixed(0)} MB`])
  const missed = {
    "a median request takes over 1.4 times as long": port.readMillis > 1.4 * direct.readMillis,
    "the rate of writes is below 90 % of HAProxy's": port.writesPerSecond < 0.9 * haproxy.writesPerSecond,
    "it takes over 60 MB at rest": rest.megabytes > 60,
    "it grows while a client does not read": stalled.last > stalled.first + 2
  }
  return {
    tables: [
      markdownTable(["path", "median read", `writes a second, ${writers} clients`, "its CPU for a write"], speeds),
      markdownTable(["the forwarder", "memory"], sizes)
    ],
    data,
    broken: [
      ...Object.entries(missed).flatMap(([target, isMissed]) => (isMissed ? target : [])),
      ...overReplicaShare("at rest, the forwarder", rest.cpuPercent, rest.memberCpuPercent)
    ]
  }
}

const isHaproxy = (pid: number) => readFileSync(`/proc/${pid}/comm`, "utf8") === "haproxy\n"

/** `seconds` is the length of one round of writes. */
export const portBenchmark = (rounds: number, seconds: number): Promise<BenchmarkReport> =>
  Effect.gen(function* () {
    const [member] = (yield* startEtcdCluster()).nodes
    const direct = new URL(member?.url ?? "")
    const forwarder = yield* startForwarder(Number(direct.port))
    const HAProxy = yield* startHaproxy(
      (address) => `listen etcd\n mode tcp\n bind ${address}\n server etcd ${direct.host}\n`
    )
    const paths = {
      direct: { url: direct.origin },
      "the group's port": { url: `http://127.0.0.1:${forwarder.ports[0]}`, pid: forwarder.pid },
      HAProxy: { url: HAProxy, pid: processTree(process.pid).find(isHaproxy) }
    }
    return reportOf(
      yield* Effect.promise(() => measure({ forwarder, memberPid: member?.pid ?? 0 }, paths, rounds, seconds))
    )
  }).pipe(Effect.scoped, Effect.runPromise)
