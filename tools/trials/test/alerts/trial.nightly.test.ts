/** The quick part of `npm run trial:alerts`: what holds however slow the machine is. */
import { pollUntil, requireCapability, requireEngine } from "@coterie/tools-engines"
import { Effect } from "effect"
import { assert, it } from "vitest"

import { type Monitor, startMonitor } from "../../src/alerts/Monitor.ts"
import { awaitAlerts, awaitQuiet, clusters } from "../../src/alerts/runAlertsTrial.ts"
import type { Cluster } from "../../src/alerts/Scenario.ts"
import { panelQueries } from "../../src/alerts/shipped.ts"
import { bundleAgent } from "../../src/harness/bundleAgent.ts"

const suite = "the shipped alerts and dashboard"
const gates = [
  ...(["prometheus", "rqlite", "valkey"] as const).map((engine) => requireEngine(engine, suite)),
  requireCapability("network-namespaces", suite)
]

/** Only the whole trial drains a node and moves slots. */
const needsAnEvent = /^(Work left on drained nodes|Jobs that moved slots|Pause of clients)/

const together = { concurrency: "unbounded" } as const

const watch = ({ faults, targets }: Cluster) =>
  Effect.map(startMonitor(targets, { divisor: 60, secondsMax: 5 }), (monitor) => ({
    monitor,
    quick: faults.filter(({ isQuick }) => isQuick === true)
  }))

/** Undefined when every panel has data in one of the clusters. */
const emptyPanels = async (monitors: ReadonlyArray<Monitor>) => {
  const filled = new Set((await Promise.all(monitors.map(({ panelsWithData }) => panelsWithData()))).flat())
  const empty = panelQueries.map(({ name }) => name).filter((name) => !filled.has(name) && !needsAnEvent.test(name))
  return empty.length === 0 ? undefined : `no data for ${empty.join(", ")}`
}

it.skipIf(!gates.every(({ available }) => available))(
  "the agents fill the panels, and the alerts are quiet for healthy clusters and fire for a fault of each job",
  { timeout: 600_000 },
  () =>
    Effect.gen(function* () {
      const bin = yield* bundleAgent
      const running = yield* Effect.forEach(Object.values(clusters), (start) => start(bin), together)
      const watched = yield* Effect.forEach(running, watch, together)
      yield* Effect.promise(() =>
        pollUntil(() => emptyPanels(watched.map(({ monitor }) => monitor)), {
          timeoutMillis: 300_000,
          intervalMillis: 2000
        })
      )
      yield* Effect.forEach(watched, ({ monitor }) => awaitQuiet(monitor))

      const faults = watched.flatMap(({ monitor, quick }) =>
        quick.map((fault) => Effect.andThen(fault.cause, awaitAlerts(monitor, fault)))
      )
      assert.lengthOf(faults, 3)
      yield* Effect.all(faults, together)
    }).pipe(Effect.scoped, Effect.runPromise)
)
