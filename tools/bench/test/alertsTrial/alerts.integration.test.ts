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

import { startMonitor } from "../../src/alertsTrial/Monitor.ts"
import { bundleAgent } from "../../src/alertsTrial/Program.ts"
import { awaitAlerts, awaitQuiet, clusters } from "../../src/alertsTrial/runAlertsTrial.ts"
import { alertNames, panelQueries } from "../../src/alertsTrial/shipped.ts"

const suite = "the shipped alerts and dashboard"
const folder = join(import.meta.dirname, "../../../../deploy/prometheus")
const rules = readFileSync(join(folder, "alerts.yml"), "utf8")
const gates = [
  ...(["prometheus", "rqlite", "valkey"] as const).map((engine) => requireEngine(engine, suite)),
  requireCapability("network-namespaces", suite)
]

/** Only the whole trial drains a node and moves slots. */
const needsAnEvent = /^(Work left on drained nodes|Jobs that moved slots|Pause of clients)/

describe.skipIf(!gates.every(({ available }) => available))(suite, () => {
  const scope = Scope.makeUnsafe()
  let bin = ""
  beforeAll(async () => void (bin = await Effect.runPromise(Scope.provide(bundleAgent, scope))))
  afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

  it("pass promtool test rules", () => {
    const promtool = locateCompanion("prometheus", "promtool") ?? ""
    const { status, stderr, stdout } = spawnSync(promtool, ["test", "rules", join(folder, "alerts.test.yml")])
    assert.strictEqual(status, 0, `${stdout}${stderr}`)
  })

  it("name a command for each alert, which coterie understands", async () => {
    const commands = [...rules.matchAll(/ command: "?(.*?)"?$/gm)].map(([, command = ""]) => command)
    assert.lengthOf(commands, alertNames.length)
    const [port] = await freePorts(1)
    for (const command of new Set(commands.filter((each) => each.startsWith("coterie ")))) {
      const [, ...words] = command.replaceAll(/{{.*?}}/g, "name").split(" ")
      const { status } = spawnSync(process.execPath, [bin, ...words, "--endpoint", `127.0.0.1:${port}`])
      assert.strictEqual(status, 3, `${command} should get as far as asking the agent`)
    }
  })

  it(
    "are quiet for healthy clusters, fire for a fault of each job, and fill the panels",
    { timeout: 600_000 },
    async () => {
      const watch = Effect.fnUntraced(function* (start) {
        const { faults, targets } = yield* start(bin)
        const monitor = yield* startMonitor(targets, { divisor: 60, secondsMax: 5 })
        yield* awaitQuiet(monitor)
        return { monitor, fault: faults.find(({ isQuick }) => isQuick) }
      })
      await Effect.gen(function* () {
        const watched = yield* Effect.forEach(Object.values(clusters), watch, { concurrency: "unbounded" })
        const emptyPanels = async () => {
          const filled = (await Promise.all(watched.map(({ monitor }) => monitor.panelsWithData()))).flat()
          return panelQueries
            .map(({ name }) => name)
            .filter((name) => !filled.includes(name) && !needsAnEvent.test(name))
        }
        yield* Effect.promise(() =>
          pollUntil(async () => (await emptyPanels()).join(", ") || undefined, {
            timeoutMillis: 300_000,
            intervalMillis: 2000
          })
        )
        yield* Effect.forEach(
          watched,
          ({ fault, monitor }) => Effect.andThen(fault.cause, awaitAlerts(monitor, fault)),
          { concurrency: "unbounded" }
        )
      }).pipe(Effect.scoped, Effect.runPromise)
    }
  )
})
