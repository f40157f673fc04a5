// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off missingEffectError:off
import { Election } from "@coterie/election"
import { Membership, PeerCalls } from "@coterie/membership"
import { ShardKind } from "@coterie/rebalancer"
import { ShardCluster } from "@coterie/rebalancer/ShardCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Exit, Layer, Logger, Schedule } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

import { withAgent } from "../../api/withAgent.ts"
import { AgentServices } from "../../builtInAgent.ts"
import { runCommand } from "../../cli/localityFleet.ts"
import { freePorts } from "../../e2e/AgentProcess.ts"

const Hooks = ShardKind.make({ name: "hooks", shards: 2, rpcs: RpcGroup.make(Rpc.make("Ping")) })
const oddKey = `\u001b[8m<b>${"x".repeat(300)}`
const schedule = Schedule.spaced("100 millis")

/** The alarms of two keys fail until `isBroken` is cleared. */
const failing = () => {
  const world = { isBroken: true }
  const due = new Set(["-acme & co", oddKey])
  const hook = (key) =>
    Effect.succeed(
      Hooks.of({
        Ping: () => Effect.void,
        alarmAt: () => (due.has(key) ? 1 : undefined),
        alarm: () => (world.isBroken ? Effect.die(new Error("a bad row")) : Effect.sync(() => due.delete(key)))
      })
    )
  const alarms = () => Effect.sync(() => Array.from(due, (key) => ({ key, at: 1 })))
  return Object.assign(world, { run: () => Hooks.entities(hook, { alarms }) })
}

/** What an operator does, wherever the commands are answered. */
const findAndHeal = Effect.fnUntraced(function* (url: string, world, whileBroken = Effect.void) {
  const coterie = (command, ...args) => runCommand([command, "--endpoint", url, ...args])
  yield* Hooks.client("busy", { timeout: "30 seconds" }).Ping()
  const listed = yield* Effect.repeat(coterie("entities"), { until: ({ out }) => out.includes("2 failing"), schedule })
  assert.match(listed.out, /\n-acme & co +\S+ +failing +0 +its alarm keeps failing: Error: a bad row/)
  assert.match(listed.out, /\n\\u001b\[8m<b>x{93}\.\.\. /)
  assert.match(listed.out, /BUSIEST.*\nbusy +\S+ +1 +0 /)
  const { kinds, schema } = JSON.parse((yield* coterie("entities", "hooks", "--json", "--limit", "1")).out)
  assert.deepStrictEqual([schema, kinds[0].troubled.map(({ key }) => key)], ["entities/v1", [oddKey]])
  assert.match(
    (yield* coterie("entity", "--", "-acme & co")).out,
    /last error +Error: a bad row \(.* ago, \d in a row\)/
  )
  assert.isTrue(Exit.isFailure((yield* coterie("entity", "busy", "--of", "hoks")).exit))
  yield* whileBroken

  const fromPage = { method: "POST", headers: { origin: "http://page.test" } }
  assert.strictEqual((yield* Effect.promise(() => fetch(`${url}/v1/entity/close?key=busy`, fromPage))).status, 403)
  assert.match((yield* coterie("entity", "busy")).out, /state +live/)
  assert.match((yield* coterie("entity", "busy", "--close")).out, /^closed busy of hooks/)
  world.isBroken = false
  for (const key of ["-acme & co", oddKey]) yield* coterie("entity", "--close", "--", key)
  yield* Effect.repeat(coterie("entities"), { until: ({ out }) => out.includes("0 failing"), schedule })
})

it.live("an operator finds and heals a failing key with an agent, whose status names it", () =>
  withAgent(
    (send, url) =>
      Effect.gen(function* () {
        const { config, election, membership, reachability } = yield* AgentServices
        const world = failing()
        const layer = Layer.provide(Hooks.layer({ interval: config.membership.interval, expect: 1, run: world.run }), [
          Layer.succeed(Election, election),
          Layer.succeed(Membership, membership),
          Layer.succeed(PeerCalls, reachability.calls)
        ])
        const status = Effect.map(send("/v1/status"), ({ body }) => JSON.stringify(body))
        const isNamed = Effect.map(status, (text) => assert.match(text, /entities\.failing.*-acme & co/))
        yield* Effect.provide(
          Effect.all([
            findAndHeal(url, world, isNamed),
            Effect.map(status, (text) => assert.notInclude(text, "entities."))
          ]),
          layer
        )
      }),
    { membership: { interval: "500ms", deadAfter: "3s" } }
  )
)

it.live("and on the port ops", () =>
  Effect.gen(function* () {
    const [ops] = yield* Effect.promise(() => freePorts(1))
    const world = failing()
    const cluster = ShardCluster.layer({ store: "sqlite::memory:", name: "app", ops })
    const layer = Layer.provide(Hooks.layer({ expect: 1, run: world.run }), cluster)
    yield* Effect.provide(findAndHeal(`http://127.0.0.1:${ops}`, world), Layer.provide(layer, Logger.layer([])))
  })
)
