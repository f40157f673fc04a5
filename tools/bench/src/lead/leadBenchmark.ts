/**
 * `coterie lead` beside `etcdctl lock`, on one etcd, around a shell script that starts children. Needs root, for the
 * cut.
 */
import { execFileSync, spawn } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"

import { locate, pollUntil, startEtcdCluster, startRedisSetup } from "@coterie/tools-engines"
import { boundToUs } from "@coterie/tools-trials/harness/boundToUs"
import { markdownTable } from "@coterie/tools-trials/harness/table"
import { startWan, type Wan } from "@coterie/tools-wan"
import { Effect } from "effect"

import { median } from "../harness/median.ts"
import { nodeAloneMillis } from "../harness/targets.ts"

const nodeAgent = join(import.meta.dirname, "../../../../packages/node-agent")
const bundle = join(nodeAgent, ".cache/lead")
const coterieLead = [process.execPath, join(bundle, "bin.js"), "lead"]

/** Prints its parent, itself and its two children. */
const script = ["sh", "-c", 'sleep 1000 & one=$!; sleep 1000 & echo "runs $PPID $$ $one $!"; wait']

/** A command may take this many times as long to start as Node alone takes. */
const timesNodeMax = 25

const faults = ["kill -9", "SIGSTOP", "cut"] as const
const systems = ["coterie lead", "etcdctl lock"] as const

const isRunning = (pid: number): boolean => {
  try {
    return !readFileSync(`/proc/${pid}/stat`, "utf8").includes(") Z ")
  } catch {
    return false
  }
}

/** Starts a wrapper. It and what is left of its script are killed with the scope. */
const startWrapper = ([program = "", ...words]: ReadonlyArray<string>) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const spawnedAt = performance.now()
      const child = spawn(program, [...words, "--", ...script], { stdio: ["ignore", "pipe", "ignore"] })
      const run = { child, spawnedAt, startedAt: Number.NaN, parent: 0, pids: [] as Array<number> }
      child.stdout.on("data", (text) => {
        const [parent = 0, ...pids] = /runs (.*)/.exec(String(text))?.[1]?.split(" ").map(Number) ?? []
        if (pids.length > 0) Object.assign(run, { startedAt: performance.now(), parent, pids })
      })
      return run
    }),
    ({ child, pids }) =>
      Effect.sync(() => {
        for (const pid of pids.filter(isRunning)) process.kill(pid, "SIGKILL")
        child.kill("SIGKILL")
      })
  )

const untilStarted = (run: { readonly pids: ReadonlyArray<number> }) =>
  Effect.promise(() =>
    pollUntil(() => (run.pids.length > 0 ? undefined : "the script has not started"), {
      timeoutMillis: 120_000
    })
  )

interface Place {
  readonly wan: Wan
  readonly etcd: string
  readonly leaseSeconds: number
}

/**
 * Hurts the wrapper of the running script in both systems at once, and watches until one lease after the next scripts
 * have started.
 */
const runRound = Effect.fnUntraced(function* (
  { etcd, leaseSeconds, wan }: Place,
  fault: (typeof faults)[number],
  name: string
) {
  const commands = [
    [...coterieLead, `--store=etcd:${etcd}`, `--name=${name}`, `--lease=${leaseSeconds}s`],
    [locate("etcdctl") ?? "etcdctl", `--endpoints=${etcd}`, "lock", `--ttl=${leaseSeconds}`, name]
  ]
  const startOn = (node: number) =>
    Effect.forEach(commands, (words) => startWrapper([...wan.node(node).execPrefix, ...boundToUs, ...words]))
  const first = yield* startOn(0)
  yield* Effect.forEach(first, untilStarted)
  const next = yield* startOn(1)
  yield* Effect.sleep(1500 + (Math.random() * leaseSeconds * 1000) / 3)
  if (fault === "cut") yield* wan.setNode(0, { partitioned: true })
  else for (const { child } of first) child.kill(fault === "kill -9" ? "SIGKILL" : "SIGSTOP")
  const struckAt = performance.now()
  const lastSeenAt = first.map(() => struckAt)
  const look = Effect.sync(() => {
    for (const [index, { pids }] of first.entries()) if (pids.some(isRunning)) lastSeenAt[index] = performance.now()
  })
  yield* Effect.raceFirst(
    Effect.forever(Effect.delay(look, 10)),
    Effect.andThen(Effect.forEach(next, untilStarted), Effect.sleep(leaseSeconds * 1000))
  )
  yield* wan.setNode(0, { partitioned: false })
  return next.map(({ startedAt }, index) => ({
    fault,
    system: systems[index] ?? "coterie lead",
    nextMillis: startedAt - struckAt,
    twoMillis: Math.max(0, (lastSeenAt[index] ?? 0) - startedAt),
    stillRuns: first[index]?.pids.some(isRunning) === true
  }))
}, Effect.scoped)

/** Resident memory, and the part of it that no other process shares, in MB. */
const memoryOf = (pid: number): string => {
  const status = readFileSync(`/proc/${pid}/status`, "utf8")
  const megabytes = (field: string) =>
    (Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)?.[1]) * 1024e-6).toFixed(0)
  return `${megabytes("VmRSS")} MB (${megabytes("RssAnon")} MB)`
}

/** Times the start on a free lease, and reads the memory of the last run after three leases. */
const measureCost = Effect.fnUntraced(function* (store: string, rounds: number, leaseSeconds: number) {
  const runs = yield* Effect.forEach(Array.from({ length: 2 * rounds + 1 }), (_, index) =>
    Effect.gen(function* () {
      const run = yield* startWrapper([...boundToUs, ...coterieLead, `--store=${store}`, `--name=free-${index}`])
      yield* untilStarted(run)
      if (index === 2 * rounds) yield* Effect.sleep(3000 * leaseSeconds)
      return { millis: run.startedAt - run.spawnedAt, memory: [run.child.pid ?? 0, run.parent].map(memoryOf) }
    }).pipe(Effect.scoped)
  )
  return {
    store: store.split(":")[0] ?? "",
    startMillis: median(runs.map(({ millis }) => millis)),
    memory: runs.at(-1)?.memory ?? []
  }
})

const seconds = (millis: number): string => `${(millis / 1000).toFixed(1)} s`

/** Runs each fault `rounds` times. */
export const leadBenchmark = (
  { leaseSeconds, rounds }: { readonly rounds: number; readonly leaseSeconds: number },
  say: (line: string) => void
) =>
  Effect.gen(function* () {
    execFileSync("npm", ["run", "bundle", "--", "--dir", bundle], { cwd: nodeAgent, stdio: "ignore" })
    const wan = yield* startWan({ nodes: 3, rttMillis: 0 })
    const { address: host, namespace, underlayAddress: controlHost } = wan.node(2)
    const [etcd] = (yield* startEtcdCluster({ placements: [{ host, controlHost, namespace }] })).nodes
    const redis = yield* startRedisSetup({ engine: "redis", topology: "single" })
    const costs = yield* Effect.forEach([redis.url, `etcd:${etcd?.url}`], (store) =>
      measureCost(store, rounds, leaseSeconds)
    )
    const nodeMillis = yield* Effect.promise(nodeAloneMillis)
    const plan = faults.flatMap((fault) => Array.from({ length: rounds }, () => fault))
    const results = (yield* Effect.forEach(plan, (fault, index) => {
      say(`round ${index + 1} of ${plan.length}: ${fault}`)
      return runRound({ wan, etcd: etcd?.clientUrl ?? "", leaseSeconds }, fault, `round-${index}`)
    })).flat()
    const rows = [...Map.groupBy(results, ({ fault, system }) => `${fault}\n${system}`)].map(([key, own]) =>
      key
        .split("\n")
        .concat(
          own.every(({ stillRuns }) => stillRuns)
            ? `still after ${leaseSeconds} s`
            : seconds(Math.max(...own.map(({ twoMillis }) => twoMillis))),
          seconds(median(own.map(({ nextMillis }) => nextMillis)))
        )
    )
    const tables = [
      markdownTable(
        ["fault of the wrapper", "wrapper", "two scripts ran, at most", "the next script started after"],
        rows
      ),
      markdownTable(
        ["store", "start of the command", "`coterie lead` at rest (not shared)", "its watchdog"],
        costs.map(({ memory, startMillis, store }) => [store, `${startMillis.toFixed(0)} ms`].concat(memory))
      )
    ]
    const broken = [
      ...results
        .filter(({ system, twoMillis }) => system === "coterie lead" && twoMillis > 0)
        .map(({ fault }) => `two scripts ran after ${fault}`),
      ...costs
        .filter(({ startMillis }) => startMillis > timesNodeMax * nodeMillis)
        .map(
          ({ store }) =>
            `the start on ${store} took over ${timesNodeMax} times the ${nodeMillis.toFixed(0)} ms of Node alone`
        )
    ]
    return { tables, data: { results, costs, nodeMillis }, broken }
  }).pipe(Effect.scoped, Effect.runPromise)
