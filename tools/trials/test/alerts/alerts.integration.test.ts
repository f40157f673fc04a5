/** The quick part of `npm run trial:alerts`: what holds however slow the machine is. */
import { spawnSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"

import {
  freePorts,
  locateCompanion,
  pollUntil,
  requireCapability,
  requireEngine
} from "@coterie/tools-engines"
import { Effect, Exit, Scope } from "effect"
import { afterAll, assert, beforeAll, describe, it } from "vitest"

import { type Monitor, startMonitor } from "../../src/alerts/Monitor.ts"
import { awaitAlerts, awaitQuiet, clusters } from "../../src/alerts/runAlertsTrial.ts"
import type { Cluster } from "../../src/alerts/Scenario.ts"
import { alertNames, panelQueries } from "../../src/alerts/shipped.ts"
import { bundleAgent } from "../../src/harness/bundleAgent.ts"

const suite = "the shipped alerts and dashboard"
const folder = join(import.meta.dirname, "../../../../deploy/prometheus")
const platform = join(folder, "../../examples/platform.ts")
const rules = readFileSync(join(folder, "alerts.yml"), "utf8")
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
  const empty = panelQueries
    .map(({ name }) => name)
    .filter((name) => !filled.has(name) && !needsAnEvent.test(name))
  return empty.length === 0 ? undefined : `no data for ${empty.join(", ")}`
}

describe.skipIf(!gates.every(({ available }) => available))("the shipped alerts and dashboard", () => {
  const scope = Scope.makeUnsafe()
  let bin = ""
  beforeAll(async () => void (bin = await Effect.runPromise(Scope.provide(bundleAgent, scope))))
  afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

  it("pass promtool test rules", () => {
    const promtool = locateCompanion("prometheus", "promtool") ?? ""
    const { status, stderr, stdout } = spawnSync(
      promtool,
      ["test", "rules", join(folder, "alerts.test.yml")],
      { encoding: "utf8" }
    )
    assert.strictEqual(status, 0, `${stdout}${stderr}`)
  })

  it("name a command for each alert, which coterie understands", async () => {
    const commands = [...rules.matchAll(/ command: "?(.*?)"?$/gm)].map(([, command = ""]) => command)
    assert.lengthOf(commands, alertNames.length)
    const [port] = await freePorts(1)
    for (const command of new Set(commands.filter((each) => each.startsWith("coterie ")))) {
      const [, ...words] = command
        .replace(/ --endpoint .*/, "")
        .replaceAll(/{{.*?}}/g, "name")
        .split(" ")
      // Only a program with the replicas feature has that feature's commands and metrics.
      const program = words.includes("replicas") ? ["--conditions=@coterie/source", platform] : [bin]
      const { status } = spawnSync(process.execPath, [
        ...program,
        ...words,
        "--endpoint",
        `127.0.0.1:${port}`
      ])
      assert.strictEqual(status, 3, `${command} should get as far as asking the agent`)
    }
  })

  it(
    "fill the panels, are quiet for healthy clusters, and fire for a fault of each job",
    { timeout: 600_000 },
    () =>
      Effect.gen(function* () {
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
})
