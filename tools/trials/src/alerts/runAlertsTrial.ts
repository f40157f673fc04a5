/** Takes one cluster through health, a rolling restart and its faults, under the eyes of a real Prometheus. */
import { Effect, type Scope } from "effect"

import { waitUntil } from "../harness/waiting.ts"
import { startLeaders } from "./leaders.ts"
import { type Monitor, startMonitor } from "./Monitor.ts"
import { type Cluster, type Fault, say } from "./Scenario.ts"
import { startShards } from "./shards.ts"
import { startSlots } from "./slots.ts"

/** The clusters, by the job that Coterie does in them. `bin` is the program `coterie`. */
export const clusters: Readonly<Record<string, (bin: string) => Effect.Effect<Cluster, Error, Scope.Scope>>> = {
  leaders: startLeaders,
  slots: startSlots,
  shards: () => startShards
}

/** A minute of the rules takes 6 s, and nothing takes more than a minute. */
const scale = { divisor: 10, secondsMax: 60 }

const firing = 'alertstate="firing"'

/** Waits until every target is scraped and no alert is pending or firing. */
export const awaitQuiet = ({ alerts, scrapesAll }: Monitor): Effect.Effect<void> =>
  waitUntil("no alert is left", async () => (await scrapesAll()) && (await alerts("")).length === 0)

/** Waits until the fault's alerts fire. */
export const awaitAlerts = ({ alerts }: Monitor, fault: Fault): Effect.Effect<void> =>
  Effect.forEach(
    fault.alerts,
    (name) => waitUntil(`${name} fires`, async () => (await alerts(firing)).includes(name)),
    {
      discard: true
    }
  )

/** Runs the steps whose names match `only`. An alert that does not fire, or does not end, is a defect. */
export const runAlertsTrial = Effect.fnUntraced(function* (cluster: Cluster, only: RegExp) {
  const monitor = yield* startMonitor(cluster.targets, scale)
  const broken: Array<string> = []
  const fired: Array<string> = []
  yield* awaitQuiet(monitor)

  const calmSteps = {
    "a healthy cluster": Effect.as(Effect.sleep(`${scale.secondsMax + 5} seconds`), []),
    "a rolling restart": cluster.rollingRestart
  }
  for (const [name, step] of Object.entries(calmSteps).filter(([each]) => only.test(each))) {
    const sinceMillis = Date.now()
    broken.push(...(yield* step))
    yield* awaitQuiet(monitor)
    const alerts = yield* Effect.promise(() => monitor.alerts(firing, sinceMillis))
    broken.push(...alerts.map((alert) => `${alert} fired for ${name}`))
    yield* say(`${name}: ${alerts.join(", ") || "no alert"}`)
  }

  for (const fault of cluster.faults.filter(({ name }) => only.test(name))) {
    const sinceMillis = Date.now()
    yield* Effect.scoped(Effect.andThen(fault.cause, awaitAlerts(monitor, fault)))
    yield* awaitQuiet(monitor)
    fired.push(...fault.alerts)
    const allowed = new Set([...fault.alerts, ...(fault.mayFire ?? [])])
    const critical = yield* Effect.promise(() => monitor.alerts(`${firing},severity="critical"`, sinceMillis))
    broken.push(...critical.filter((one) => !allowed.has(one)).map((one) => `${one} fired when ${fault.name}`))
    const alerts = yield* Effect.promise(() => monitor.alerts(firing, sinceMillis))
    yield* say(`${fault.name}: ${alerts.join(", ")} fired and ended`)
  }
  return { broken, fired, panels: yield* Effect.promise(monitor.panelsWithData) }
})
