import { setImmediate as nextTurn } from "node:timers/promises"

import { assert, it as effectIt } from "@effect/vitest"
import { Effect } from "effect"
import { expect, it, onTestFinished } from "vitest"

import type { ShardCall } from "../../../src/runShards.ts"
import { testShards } from "../../../src/testShards.ts"
import { bare, BareShards } from "../../support/BareShards.ts"
import { until } from "../../support/hostsHere.ts"

const start = async (handler: (call: ShardCall<number | string | null>, host: string) => unknown) => {
  const cluster = await testShards({
    shards: 1,
    hosts: 2,
    run: (_, { answer, host }) => answer((call) => handler(call, host), { oneAtATime: true })
  })
  onTestFinished(cluster.stop)
  return cluster
}

it("calls of a key run in order and alone, also after a failure, while other keys go on", async () => {
  const steps: Array<string> = []
  const other = Promise.withResolvers<void>()
  const { hosts } = await start(async ({ key, question }) => {
    if (key === "other") return other.resolve()
    steps.push(`${question} starts`)
    await other.promise
    await nextTurn()
    steps.push(`${question} ends`)
    if (question === 2) throw new Error("refused")
  })
  await Promise.all([...[1, 2, 3].map((number) => hosts[0].tryCall("key", number)), hosts[0].call("other", null)])
  expect(steps).toEqual([1, 2, 3].flatMap((number) => [`${number} starts`, `${number} ends`]))
})

it("a key stays held after its caller gave up; calls behind it are not run, or go to the next owner", async () => {
  const first = Promise.withResolvers<void>()
  const ran: Array<string> = []
  const cluster = await start(
    ({ question }, host) => (ran.push(`${question} at ${host}`), question === 1 && first.promise)
  )
  const [owner, caller] = cluster.hosts
  const impatient = new AbortController()
  const abandoned = caller.tryCall("key", 1, { signal: impatient.signal })
  await until(() => ran.length === 1)
  impatient.abort()
  await abandoned
  const patient = caller.call("key", 3, { timeout: "1 minute" })
  // After a stall of the machine, the caller's own deadline may pass before the owner's refusal arrives.
  await expect
    .poll(() => caller.tryCall("key", 2, { timeout: 1000 }), { timeout: 60_000 })
    .toMatchObject({ outcome: "notRun", code: "overloaded" })
  const drained = owner.drain()
  await nextTurn()
  first.resolve()
  await Promise.all([drained, patient])
  expect(ran).toEqual(["1 at host-1", "3 at host-2"])
})

it("a handler's call to its own key is refused, but not one that it leaves for later", async () => {
  let later: Promise<unknown>
  const { hosts } = await start(async ({ key, question }) => {
    if (question === "inner") return "ran"
    await nextTurn()
    const results: Array<unknown> = [(await hosts[0].tryCall(key, "inner")).code, await hosts[0].call("other", "inner")]
    later = nextTurn().then(() => hosts[0].call(key, "inner"))
    return results
  })
  expect(await hosts[0].call("key", "outer")).toEqual(["ownKey", "ran"])
  expect(await later).toBe("ran")
})

effectIt.live("an effect's call to its own key is refused too", () =>
  Effect.gen(function* () {
    let shards: BareShards["Service"]
    const callAgain = Effect.suspend(() => Effect.flip(shards.call("key", null))).pipe(Effect.delay(1), Effect.orDie)
    const run = () => bare.answer(() => Effect.map(callAgain, ({ code }) => code), { oneAtATime: true })
    const code = yield* BareShards.use((given) => (shards = given).call("key", null)).pipe(
      Effect.provide(BareShards.layerLocal({ name: "rooms", shards: 1, run }))
    )
    assert.strictEqual(code, "ownKey")
  })
)
