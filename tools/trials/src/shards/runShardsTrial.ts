/** One run of the trial: a cluster goes through the faults of a seed, and the checker reads its history. */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { stalledChannel } from "@coterie/tools-simulator/promises/shards/channelRules"
import { checkHistory } from "@coterie/tools-simulator/promises/shards/checkHistory"
import { type Coverage, coverageOf, gapsIn } from "@coterie/tools-simulator/promises/shards/coverage"
import { eventsOf, type History } from "@coterie/tools-simulator/promises/shards/History"
import { Effect } from "effect"

import { now } from "../harness/now.ts"
import { waitFor } from "../harness/waiting.ts"
import { badDayOptions, goThroughBadDays } from "./badDays.ts"
import { injectFault } from "./injectFault.ts"
import { readLedger } from "./ledger.ts"
import { type Fault, planFaults, planStandbys } from "./planFaults.ts"
import { shardOptions } from "./protocol.ts"
import { allHosts, type Cluster, type ClusterOptions, recover, startCluster } from "./startCluster.ts"

/** What to run. */
export interface ShardsTrialOptions extends ClusterOptions {
  /** Seconds after the recovery from the last fault at which every shard must still be running. Default 0. */
  readonly calmSeconds?: number
  /** Whether long outages of the store and a broken release take the place of the usual faults. Needs a store. */
  readonly badDays?: boolean
  /** Keeps only these kinds of the seed's faults. Such a run need not reach the usual counts. Default: all kinds. */
  readonly kinds?: ReadonlyArray<Fault["kind"]>
}

/** How a run went. */
export interface ShardsTrialResult {
  readonly coverage: Coverage
  readonly seconds: number
  /**
   * Empty when the run passed. Otherwise its faults and violations in order, and the folder with its histories and
   * logs.
   */
  readonly failure: ReadonlyArray<string>
}

/** Runs the trial. Fails only when the machine cannot: a server or network namespaces are missing. */
export const runShardsTrial = Effect.fnUntraced(function* (options: ShardsTrialOptions) {
  const { badDays = false, kinds, place, seed } = options
  const startedAt = now()
  const folder = mkdtempSync(join(tmpdir(), `coterie-trial-shards-${seed}-${place}-`))
  const cluster = yield* startCluster({ ...options, timing: badDays ? badDayOptions : undefined }, folder)
  const stuck = yield* (badDays ? goThroughBadDays(cluster, seed) : goThroughFaults(cluster, options)).pipe(
    Effect.as([]),
    Effect.catchTag("Stuck", ({ message }) => Effect.succeed([`STUCK: ${message}`]))
  )
  // All at once: the last process has nobody to hand over to.
  yield* Effect.promise(() => Promise.all(allHosts.map((host) => cluster.hosts.terminate(host))))
  const stored = new Set((yield* cluster.postgres.query(readLedger)).split("\n"))
  const hasState = planStandbys(seed, place) !== undefined
  const history = { shards: shardOptions.shards, hasState, events: cluster.hosts.events(), stored }
  const coverage = coverageOf(history)
  const violations = describeViolations(history)
  const gaps = (badDays || kinds !== undefined ? [] : gapsIn(coverage)).map((gap) => `TOO LITTLE HAPPENED: ${gap}`)
  const hasPassed = violations.length + stuck.length + gaps.length === 0
  if (hasPassed) rmSync(folder, { recursive: true })
  const faults = eventsOf(history.events, "Fault").map(({ at, description }) => ({ at, text: description }))
  const timeline = [...faults, ...violations]
    .toSorted((left, right) => left.at - right.at)
    .map(({ at, text }) => `${at.toFixed(0)} ${text}`)
  const failure = hasPassed ? [] : [...timeline, ...stuck, ...gaps, `histories and logs: ${folder}`]
  return { coverage, seconds: (now() - startedAt) / 1000, failure } satisfies ShardsTrialResult
}, Effect.scoped)

const goThroughFaults = Effect.fnUntraced(function* (
  cluster: Cluster,
  { calmSeconds = 0, kinds, place, seed }: ShardsTrialOptions
) {
  yield* recover(cluster)
  yield* cluster.store?.backUp ?? Effect.void
  for (const fault of planFaults(seed, place)) {
    if (kinds?.includes(fault.kind) === false) continue
    if (fault.awaitsRecovery) yield* recover(cluster)
    yield* injectFault(cluster, fault)
  }
  yield* recover(cluster)
  yield* Effect.sleep(calmSeconds * 1000)
  yield* sendCalmBurst(cluster)
  yield* recover(cluster)
})

const sendCalmBurst = ({ hosts }: Cluster) => {
  const prefix = "calm"
  const count = 1000
  const { at } = hosts.record({ _tag: "CalmBurst", prefix })
  hosts.send(0, { _tag: "Burst", prefix, count, kinds: ["read"], timeoutMillis: 20_000 })
  return waitFor(() => {
    const open = count - eventsOf(hosts.events(), "Returned").filter(({ id }) => id.startsWith(prefix)).length
    return open === 0
      ? stalledChannel(hosts.events(), { at, processes: hosts.names })
      : `${open} calls of a burst are open`
  })
}

/** The first violation of each rule, with the number of the others. */
const describeViolations = (history: History) =>
  [...Map.groupBy(checkHistory(history), ({ rule }) => rule).values()].flatMap((found) =>
    found.slice(0, 1).map(({ at, detail, rule }) => ({
      at,
      text: `VIOLATION ${rule} (${found.length} in all): ${detail}`
    }))
  )
