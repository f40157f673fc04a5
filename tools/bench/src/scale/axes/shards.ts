/**
 * Shards on three processes: they start and rest, the coordinator is killed, a process joins, and the next coordinator
 * is stopped.
 */
import { mkdtempDisposableSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { Effect, Option, Schedule } from "effect"

import { forkProgram, type Program } from "../../harness/forkProgram.ts"
import type { Axis, Phase } from "../Axis.ts"
import type { Cost } from "../costMeter.ts"
import type { ShardsRequest, ShardsState } from "./shardsProcess.ts"

type Host = Program<ShardsRequest>

const phaseLimit = "90 seconds"
/** Half as long again as the default `handOver`. */
const handoverSecondsMax = 1.5 * 10

const askAll = <A>(hosts: ReadonlyArray<Host>, request: ShardsRequest["for"]) =>
  Effect.forEach(hosts, ({ ask }) => ask<A>({ for: request }), { concurrency: "unbounded" })

const sum = (amounts: ReadonlyArray<number>): number => amounts.reduce((total, amount) => total + amount, 0)

/** Waits until these hosts are ready and run all shards. Returns the targets that were missed. */
const untilAllRun = (hosts: ReadonlyArray<Host>, size: number) =>
  askAll<ShardsState>(hosts, "state").pipe(
    Effect.repeat({
      schedule: Schedule.spaced("200 millis"),
      until: (states) => states.every(({ isReady }) => isReady) && sum(states.map(({ running }) => running)) === size
    }),
    Effect.timeoutOption(phaseLimit),
    Effect.map((ended) => (Option.isSome(ended) ? [] : [`some shards did not run after ${phaseLimit}`]))
  )

/** What the hosts have cost since the phase before. */
const endPhase = Effect.fnUntraced(function* (
  name: string,
  hosts: ReadonlyArray<Host>,
  missed: ReadonlyArray<string> = []
) {
  const costs = yield* askAll<Cost>(hosts, "cost")
  const expired = sum((yield* askAll<ShardsState>(hosts, "state")).map((state) => state.expired))
  return {
    name,
    seconds: Math.max(...costs.map(({ seconds }) => seconds)),
    cpuMillis: sum(costs.map(({ cpuMillis }) => cpuMillis)),
    memoryBytes: Math.max(...costs.map(({ memoryBytes }) => memoryBytes)),
    stallMillis: Math.max(...costs.map(({ stallMillis }) => stallMillis)),
    missed: expired === 0 ? missed : [...missed, `the leases of ${expired} shards have expired so far`]
  } satisfies Phase
})

/** Sends the signal to the host that coordinates, and returns the others. */
const signalCoordinator = Effect.fnUntraced(function* (hosts: ReadonlyArray<Host>, signal: NodeJS.Signals) {
  const index = (yield* askAll<ShardsState>(hosts, "state")).findIndex(({ coordinates }) => coordinates)
  const coordinator = hosts[index]
  if (coordinator === undefined) return yield* Effect.die("no process coordinates")
  coordinator.child.kill(signal)
  return hosts.filter((host) => host !== coordinator)
})

export const shards: Axis = {
  unit: "shards",
  sizes: [1000, 10_000, 100_000],
  runsOn: "three processes with runShards, a SQLite store and the default lease",
  run: Effect.fnUntraced(function* ({ restSeconds, size }) {
    const directory = yield* Effect.acquireRelease(
      Effect.sync(() => mkdtempDisposableSync(join(tmpdir(), "coterie-scale-"))),
      (made) => Effect.sync(() => made.remove())
    )
    const startHost = forkProgram<ShardsRequest>(new URL("shardsProcess.ts", import.meta.url), {
      shards: size,
      store: `sqlite:${join(directory.path, "lease.db")}`
    })
    const first = yield* Effect.replicateEffect(startHost, 3, { concurrency: 3 })
    const start = yield* endPhase("start", first, yield* untilAllRun(first, size))

    yield* Effect.sleep(restSeconds * 1000)
    const rest = yield* endPhase("rest", first)
    // One at a time, and with the meters reset afterwards: these collections are no part of any phase.
    const heaps = yield* Effect.forEach(first, ({ ask }) => ask<number>({ for: "heap" }))
    yield* askAll(first, "cost")

    const survivors = yield* signalCoordinator(first, "SIGKILL")
    const crash = yield* endPhase("crash", survivors, yield* untilAllRun(survivors, size))

    const second = [...survivors, yield* startHost]
    const joined = yield* endPhase("join", second, yield* untilAllRun(second, size))

    const others = yield* signalCoordinator(second, "SIGTERM")
    const stop = yield* endPhase("stop", second, yield* untilAllRun(others, size))
    const late = stop.seconds > handoverSecondsMax ? [`the handover took over ${handoverSecondsMax} s`] : []
    return [
      start,
      { ...rest, note: `${(sum(heaps) / size / 1000).toFixed(1)} kB of heap for each shard` },
      { ...crash, note: "kill -9 of the coordinator" },
      { ...joined, note: "a third of the shards move" },
      { ...stop, note: "SIGTERM to the coordinator", missed: [...stop.missed, ...late] }
    ]
  })
}
