/**
 * Failover of our elections beside etcd's own Raft: three processes each on loopback, equal timing, one after the
 * other.
 */
import { type Exit, startContenders } from "@coterie/tools-trials/election/contenderCluster"
import { failoverTiming } from "@coterie/tools-trials/election/settings"
import { percentile } from "@coterie/tools-trials/harness/latencies"
import { markdownTable } from "@coterie/tools-trials/harness/table"
import { Effect } from "effect"

import { provenFailovers, type Witness } from "./crashBenchmark.ts"
import { etcdFailovers } from "./etcdFailover.ts"
import type { ElectionSystem } from "./systems.ts"

/** How a leader goes. After `kill`, nothing on its machine proves the death. */
type Ending = Exit | Witness

/** Failovers of one kind on one side. */
export interface FailoverRow {
  readonly exit: Ending
  readonly system: string
  readonly rounds: number
  readonly p50Millis: number
  readonly p99Millis: number
  /** Rounds in which nobody else led within ten seconds; not in the percentiles. */
  readonly notFollowed: number
}

const exits: ReadonlyArray<Ending> = ["survivor", "restart", "kill", "stop", "resign"]

const ours = Effect.fnUntraced(function* (
  system: Exclude<ElectionSystem, { readonly kind: "etcd" }>,
  exit: Exit,
  rounds: number
) {
  const store = system.kind === "lease" ? (yield* system.store.start(failoverTiming)).place : undefined
  const cluster = yield* startContenders({
    timing: failoverTiming,
    areApart: true,
    ...(store === undefined ? {} : { store })
  })
  return yield* Effect.replicateEffect(
    Effect.promise(() => cluster.failover(exit)),
    rounds
  )
}, Effect.scoped)

const isProven = (exit: Ending): exit is Witness => exit === "survivor" || exit === "restart"

const failovers = (system: ElectionSystem, exit: Ending, rounds: number) => {
  if (isProven(exit)) return system.kind === "etcd" ? Effect.succeed([]) : provenFailovers(system, exit, rounds)
  return system.kind === "etcd"
    ? etcdFailovers(
        failoverTiming,
        Array.from({ length: rounds }, () => exit)
      )
    : ours(system, exit, rounds)
}

const row = (system: ElectionSystem, exit: Ending, rounds: number) =>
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
  const cases = exits.flatMap((exit) =>
    systems.flatMap((system) => (isProven(exit) && system.kind === "etcd" ? [] : { exit, system }))
  )
  return Effect.runPromise(
    Effect.forEach(cases, ({ exit, system }) =>
      Effect.tap(row(system, exit, rounds), ({ p50Millis, p99Millis }) =>
        Effect.sync(() => say(`${exit} ${system.name}: p50 ${p50Millis.toFixed(0)}, p99 ${p99Millis.toFixed(0)} ms`))
      )
    )
  )
}

const titles: Readonly<Record<Ending, string>> = {
  survivor: "killed beside another process",
  restart: "killed, and its restart has loaded",
  kill: "lost with its machine",
  stop: "stopped",
  resign: "asked to hand over"
}

/** The rows for people. */
export const failoverTable = (rows: ReadonlyArray<FailoverRow>): string =>
  markdownTable(
    ["the leader is", "system", "p50", "p99", "rounds", "not followed in 10 s"],
    rows.map(({ exit, notFollowed, p50Millis, p99Millis, rounds, system }) => [
      titles[exit],
      system,
      `${p50Millis.toFixed(0)} ms`,
      `${p99Millis.toFixed(0)} ms`,
      String(rounds),
      String(notFollowed)
    ])
  )
