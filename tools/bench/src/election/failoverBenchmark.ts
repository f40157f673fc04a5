/**
 * Failover of our elections beside etcd's own Raft: three processes each on loopback, equal timing, one after the
 * other.
 */
import { type Exit, startContenders } from "@coterie/tools-trials/election/contenderCluster"
import { failoverTiming } from "@coterie/tools-trials/election/settings"
import { percentile } from "@coterie/tools-trials/harness/latencies"
import { markdownTable } from "@coterie/tools-trials/harness/table"
import { Effect } from "effect"

import { etcdFailovers } from "./etcdFailover.ts"
import type { ElectionSystem } from "./systems.ts"

/** Failovers of one kind on one side. */
export interface FailoverRow {
  readonly exit: Exit
  readonly system: string
  readonly rounds: number
  readonly p50Millis: number
  readonly p99Millis: number
  /** Rounds in which nobody else led within ten seconds; not in the percentiles. */
  readonly notFollowed: number
}

const exits: ReadonlyArray<Exit> = ["kill", "stop", "resign"]

const ours = Effect.fnUntraced(function* (
  system: Exclude<ElectionSystem, { readonly kind: "etcd" }>,
  exit: Exit,
  rounds: number
) {
  const store = system.kind === "lease" ? (yield* system.store.start(failoverTiming)).place : undefined
  const cluster = yield* startContenders({
    timing: failoverTiming,
    ...(store === undefined ? {} : { store })
  })
  return yield* Effect.replicateEffect(
    Effect.promise(() => cluster.failover(exit)),
    rounds
  )
}, Effect.scoped)

const failovers = (system: ElectionSystem, exit: Exit, rounds: number) =>
  system.kind === "etcd"
    ? etcdFailovers(
        failoverTiming,
        Array.from({ length: rounds }, () => exit)
      )
    : ours(system, exit, rounds)

const row = (system: ElectionSystem, exit: Exit, rounds: number) =>
  Effect.map(failovers(system, exit, rounds), (times): FailoverRow => {
    const followed = times.filter((time) => time !== undefined)
    return {
      exit,
      system: system.name,
      rounds,
      p50Millis: percentile(followed, 0.5),
      p99Millis: percentile(followed, 0.99),
      notFollowed: times.length - followed.length
    }
  })

/** Runs `rounds` failovers of each kind on each side, and says each row as it comes. */
export const failoverBenchmark = (
  systems: ReadonlyArray<ElectionSystem>,
  rounds: number,
  say: (line: string) => void
): Promise<ReadonlyArray<FailoverRow>> => {
  const cases = exits.flatMap((exit) => systems.map((system) => ({ exit, system })))
  return Effect.runPromise(
    Effect.forEach(cases, ({ exit, system }) =>
      Effect.tap(row(system, exit, rounds), ({ p50Millis, p99Millis }) =>
        Effect.sync(() => say(`${exit} ${system.name}: p50 ${p50Millis.toFixed(0)}, p99 ${p99Millis.toFixed(0)} ms`))
      )
    )
  )
}

/** The rows for people. */
export const failoverTable = (rows: ReadonlyArray<FailoverRow>): string =>
  markdownTable(
    ["the leader is", "system", "p50", "p99", "rounds", "not followed in 10 s"],
    rows.map(({ exit, notFollowed, p50Millis, p99Millis, rounds, system }) => [
      { kill: "killed", stop: "stopped", resign: "asked to hand over" }[exit],
      system,
      `${p50Millis.toFixed(0)} ms`,
      `${p99Millis.toFixed(0)} ms`,
      String(rounds),
      String(notFollowed)
    ])
  )
