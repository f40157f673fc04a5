/**
 * `coterie lead` beside `etcdctl lock`, on one etcd, around a shell script that starts children. Needs root, for the
 * cut.
 */
import { readFileSync } from "node:fs"

import { locate, startEtcdCluster } from "@coterie/tools-engines"
import { bundleAgent } from "@coterie/tools-trials/harness/bundleAgent"
import { startChild } from "@coterie/tools-trials/harness/children"
import { markdownTable, seconds } from "@coterie/tools-trials/harness/table"
import { waitUntil } from "@coterie/tools-trials/harness/waiting"
import { startWan, type Wan } from "@coterie/tools-wan"
import { Effect } from "effect"

import { median } from "../harness/median.ts"

/** Prints itself and its two children. */
const script = ["sh", "-c", 'sleep 1000 & one=$!; sleep 1000 & echo "runs $$ $one $!"; wait']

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
const startWrapper = (command: ReadonlyArray<string>) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const onLine = (line: string) => {
        const pids = /runs (.*)/.exec(line)?.[1]?.split(" ").map(Number) ?? []
        if (pids.length > 0) Object.assign(run, { startedAt: performance.now(), pids })
      }
      const child = startChild([...command, "--", ...script], { stdio: ["ignore", "pipe", "ignore"], onLine })
      const run = { child, startedAt: Number.NaN, pids: [] as Array<number> }
      return run
    }),
    ({ child, pids }) =>
      Effect.sync(() => {
        for (const pid of pids.filter(isRunning)) process.kill(pid, "SIGKILL")
        child.kill("SIGKILL")
      })
  )

const untilStarted = (run: { readonly pids: ReadonlyArray<number> }) =>
  waitUntil("the start of the script", () => run.pids.length > 0)

interface Place {
  readonly program: string
  readonly wan: Wan
  readonly etcd: string
  readonly leaseSeconds: number
}

/**
 * Hurts the wrapper of the running script in both systems at once, and watches until one lease after the next scripts
 * have started.
 */
const runRound = Effect.fnUntraced(function* (
  { etcd, leaseSeconds, program, wan }: Place,
  fault: (typeof faults)[number],
  name: string
) {
  const commands = [
    [process.execPath, program, "lead", `--store=etcd:${etcd}`, `--name=${name}`, `--lease=${leaseSeconds}s`],
    [locate("etcdctl") ?? "etcdctl", `--endpoints=${etcd}`, "lock", `--ttl=${leaseSeconds}`, name]
  ]
  const startOn = (node: number) =>
    Effect.forEach(commands, (words) => startWrapper([...wan.node(node).execPrefix, ...words]))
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

/** Runs each fault `rounds` times. */
export const leadBenchmark = (
  { leaseSeconds, rounds }: { readonly rounds: number; readonly leaseSeconds: number },
  say: (line: string) => void
) =>
  Effect.gen(function* () {
    const program = yield* bundleAgent
    const wan = yield* startWan({ nodes: 3, rttMillis: 0 })
    const { address: host, namespace, underlayAddress: controlHost } = wan.node(2)
    const [etcd] = (yield* startEtcdCluster({ placements: [{ host, controlHost, namespace }] })).nodes
    const plan = faults.flatMap((fault) => Array.from({ length: rounds }, () => fault))
    const results = (yield* Effect.forEach(plan, (fault, index) => {
      say(`round ${index + 1} of ${plan.length}: ${fault}`)
      return runRound({ program, wan, etcd: etcd?.clientUrl ?? "", leaseSeconds }, fault, `round-${index}`)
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
      )
    ]
    const broken = results
      .filter(({ system, twoMillis }) => system === "coterie lead" && twoMillis > 0)
      .map(({ fault }) => `two scripts ran after ${fault}`)
    return { tables, data: { results }, broken }
  }).pipe(Effect.scoped, Effect.runPromise)
