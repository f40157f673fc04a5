// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off missingEffectError:off
/** The keys that are failing, on the page of a program's port `ops`, in a real browser. */
import { ShardKind } from "@coterie/rebalancer"
import { ShardCluster } from "@coterie/rebalancer/ShardCluster"
import { assert, it, onTestFinished } from "@effect/vitest"
import { Effect, Layer, Logger, ManagedRuntime } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

import { freePorts } from "../e2e/AgentProcess.ts"
import { assertAccessible, hasBrowser, open, sees } from "./Browser.ts"

const Hooks = ShardKind.make({ name: "hooks", shards: 4, rpcs: RpcGroup.make(Rpc.make("Ping")) })
const markup = "<img src=x onerror=alert(1)>"

it.skipIf(!hasBrowser)("the page of shards shows a failing key as text, until it has healed", async () => {
  const due = new Set(["acme-orders", markup, `\u202e${"x".repeat(5000)}`])
  let isBroken = true
  const hook = (key) =>
    Effect.succeed(
      Hooks.of({
        Ping: () => Effect.void,
        alarmAt: () => (due.has(key) ? 1 : undefined),
        alarm: () => (isBroken ? Effect.die(new Error(`no row for ${key}`)) : Effect.sync(() => due.delete(key)))
      })
    )
  const alarms = () => Effect.sync(() => Array.from(due, (key) => ({ key, at: 1 })))
  const [ops] = await freePorts(1)
  const runtime = Hooks.layer({ expect: 1, run: () => Hooks.entities(hook, { alarms }) }).pipe(
    Layer.provide(ShardCluster.layer({ store: "sqlite::memory:", name: "app", ops })),
    Layer.provide(Logger.layer([])),
    ManagedRuntime.make
  )
  onTestFinished(() => runtime.dispose())
  await runtime.runPromise(Hooks.use(({ ready }) => ready))

  const page = await open(`http://127.0.0.1:${ops}/ui`)
  await sees(page, "0 stuck, 3 failing")
  await sees(page, "1 problem needs attention")
  await sees(page, `its alarm keeps failing: Error: no row for ${markup}`)
  assert.strictEqual(await page.locator("table img").count(), 0)
  assert.isTrue(await page.evaluate("document.documentElement.scrollWidth <= innerWidth"))
  await assertAccessible(page)
  isBroken = false
  await sees(page, "0 stuck, 0 failing")
})
