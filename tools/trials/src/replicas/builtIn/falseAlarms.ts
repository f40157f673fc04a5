/** What looks like damage, but singles out no replica. The agents must mark none, and delete none. */
import { spawn } from "node:child_process"
import { writeFile } from "node:fs/promises"
import { availableParallelism } from "node:os"
import { setTimeout as pause } from "node:timers/promises"

import type { Ask } from "@coterie/tools-engines"

import type { Plan } from "./core/planSteps.ts"
import { type Fleet, itemOf } from "./Fleet.ts"
import { witness } from "./witness.ts"

type Request = (ask: Ask, url: string, turn: number) => Promise<unknown>

const failingStatements = [
  "INSERT INTO w (rowid) VALUES (1)",
  "INSERT INTO missing VALUES (1)",
  // A user's text must not pass for the engine's.
  'INSERT INTO "database disk image is malformed" VALUES (1)',
  'INSERT INTO "database or disk is full" VALUES (1)',
  "INSERT INTO w VALUES (1, abs(-9223372036854775808))"
]

const routes = ["execute", "execute?transaction", "request", "request?transaction"]

const endlessQuery =
  "WITH RECURSIVE c(i) AS (SELECT count(*) FROM w UNION ALL SELECT i + 1 FROM c) SELECT count(*) FROM c"

/** A failing write enters the log, and fails on every replica. */
const requests: Record<Plan["engine"], Record<"failingWrite" | "longRead", Request>> = {
  etcd: {
    failingWrite: (ask, url) => ask(`${url}/v3/kv/put`, { key: btoa("leased"), lease: 1 }),
    longRead: (ask, url) => ask(`${url}/v3/kv/range`, { key: btoa("\0"), range_end: btoa("\0") })
  },
  rqlite: {
    failingWrite: (ask, url, turn) => ask(`${url}/db/${itemOf(routes, turn)}`, [itemOf(failingStatements, turn)]),
    longRead: (ask, url) => ask(`${url}/db/query?level=none&db_timeout=12s`, [endlessQuery])
  }
}

/**
 * Sends to the replicas in turn, and ignores the responses. Returns a function that stops, and gives the number of
 * requests.
 */
const keepSending = ({ running, site }: Fleet, everyMs: number, request: Request): (() => number) => {
  let turn = 0
  const send = () => request(site.askEngine, itemOf(running, turn).url, turn++).catch(() => undefined)
  const timer = setInterval(() => void send(), everyMs)
  return () => {
    clearInterval(timer)
    return turn
  }
}

const forceElection = async (fleet: Fleet, group: string): Promise<void> => {
  const { name, pid } = itemOf(await fleet.replicasOf(group, itemOf(fleet.machines, 0)), 0)
  fleet.timeline.note(`the leader ${name} stalls`)
  process.kill(pid, "SIGSTOP")
  await pause(4000)
  process.kill(pid, "SIGCONT")
}

/** A new flag makes every replica outdated. */
const restartInTurn = async (fleet: Fleet, round: number): Promise<void> => {
  const before = fleet.running
  const flag = itemOf(fleet.engine.flagsOf(round), 1)
  for (const machine of fleet.machines) await machine.reconfigure((text) => text.replace('"flags": [', `$&"${flag}",`))
  const isLeft = () => fleet.running.some(({ pid }) => before.some((one) => one.pid === pid))
  // On busy processors, a restart takes minutes, and may lose its coordinator. The next command resumes it.
  for (let attempt = 0; attempt < 4; attempt++) {
    const { code, output } = await itemOf(fleet.machines, round).coterie("restart", 300_000)
    fleet.timeline.note(`coterie restart exits with ${String(code)}\n${output}`)
    if (code === 0 && !isLeft()) return
  }
  throw new Error("the rolling restart did not end")
}

/** Writes fail and reads take long on busy processors, while elections and rolling restarts take turns. */
export const makeNoise = (fleet: Fleet, { engine, noiseMinutes = 10 }: Plan): Promise<void> =>
  witness(fleet, { story: "noise" }, async () => {
    const spinners = Array.from({ length: availableParallelism() }, () =>
      spawn("nice", ["-n", "15", "sh", "-c", "while :; do :; done"])
    )
    const stopWrites = keepSending(fleet, 330, requests[engine].failingWrite)
    const stopReads = keepSending(fleet, 40_000, requests[engine].longRead)
    let rounds = 0
    for (const endMs = fleet.timeline.now() + noiseMinutes * 60_000; fleet.timeline.now() < endMs; rounds++) {
      await forceElection(fleet, itemOf([...fleet.groups.keys()], rounds))
      await pause(20_000)
      await restartInTurn(fleet, rounds)
      await pause(20_000)
      await fleet.settle()
    }
    for (const spinner of spinners) spinner.kill()
    const story = `${stopWrites()} failing writes, ${stopReads()} long reads, and ${rounds} elections and rolling restarts`
    return { story }
  })

/** The device of a leader takes writes only once a second. No agent may take that for a hang. */
export const slowDown = (fleet: Fleet, { noiseMinutes = 10 }: Plan): Promise<void> =>
  witness(fleet, { story: "a slow disk" }, async () => {
    const group = itemOf([...fleet.groups.keys()], 0)
    const { name, url } = itemOf(await fleet.replicasOf(group, itemOf(fleet.machines, 0)), 0)
    const machine = fleet.machineOf(name)
    const termBefore = (await fleet.engine.status(url)).term
    const endMs = fleet.timeline.now() + noiseMinutes * 60_000
    const syncs: Array<number> = []
    const measure = async () => {
      while (fleet.timeline.now() < endMs) {
        const startMs = fleet.timeline.now()
        await writeFile(`${machine.dataDisk.path}/timed`, "x", { flush: true })
        syncs.push(fleet.timeline.now() - startMs)
        await pause(50)
      }
    }
    const measuring = measure()
    while (fleet.timeline.now() < endMs) {
      await pause(1000).finally(machine.dataDisk.stall())
      await pause(20)
    }
    await measuring
    const elections = (await fleet.engine.status(url)).term - termBefore
    const sorted = syncs.toSorted((one, other) => one - other)
    const [median, longest] = [itemOf(sorted, sorted.length >> 1), Math.max(...sorted)].map(Math.round)
    const story = `${noiseMinutes} min of a slow disk (a sync took ${median} ms, and ${longest} ms at most) with ${elections} elections`
    if (machine.logged("replicas.suspend").length > 0) throw new Error(`${name} was suspended in ${story}`)
    return { story }
  })
