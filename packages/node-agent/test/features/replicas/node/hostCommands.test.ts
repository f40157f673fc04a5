/** A node's defences against requests that are late, repeated or from a deposed coordinator. */
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { assert, it } from "@effect/vitest"
import { Duration, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"

import { checkedHost } from "../../../../src/features/replicas/node/checkedHost.ts"
import { makeCommandHandler } from "../../../../src/features/replicas/node/hostCommands.ts"
import { keepSettings } from "../../../../src/features/replicas/node/keepSettings.ts"
import { openReplicaStore } from "../../../../src/features/replicas/node/ReplicaStore.ts"
import { temporaryFolder } from "../../../temporaryFolder.ts"
import { makeMemoryPlatform } from "../memoryPlatform.ts"

const name = "n4.0000000a"
const settings = () => ({ hostTimeout: Duration.seconds(30) })

const makeNode = Effect.gen(function* () {
  const platform = makeMemoryPlatform("learner")
  platform.create("t1", ["n1", "n2", "n4"])
  const path = join(yield* temporaryFolder, "replicas.json")
  const host = checkedHost(platform.hostOf("n4"), settings)
  /** Starts the agent. Returns a function that sends it an order, and gives the failure or "ok". */
  const boot = Effect.gen(function* () {
    const node = { host, settings, marks: { current: () => new Map() }, store: yield* openReplicaStore(path) }
    const handle = yield* makeCommandHandler(node, {
      list: host.list,
      noteStart: () => Effect.void,
      planStart: keepSettings(node).planStart
    })
    return (_tag: string, { token = 1, launch, ...more } = {}) =>
      Effect.match(
        handle({ token, group: "t1", command: [], launch, order: { _tag, name, cause: "balance", ...more } }),
        {
          onSuccess: () => "ok",
          onFailure: ({ message }) => message
        }
      )
  })
  return { ...platform, path, boot }
})

it.effect("refuses a deposed coordinator, also after a restart", () =>
  Effect.gen(function* () {
    const { boot, steps } = yield* makeNode
    yield* (yield* boot)("Retire", { name: "n4", token: 5 })
    const order = yield* boot
    assert.match(yield* order("Destroy", { name: "n4", token: 4 }), /has seen the fencing token 5/)
    assert.deepStrictEqual(steps(), ["t1: stop n4"])
    yield* order("Destroy", { name: "n4", token: 5 })
    assert.deepStrictEqual(steps(), ["t1: stop n4", "t1: destroy n4"])
  })
)

it.effect("ignores orders that do not fit the stage of the move", () =>
  Effect.gen(function* () {
    const { boot, steps } = yield* makeNode
    const order = yield* boot
    const learner = order("Start", { role: "learner" })
    const voter = order("Start", { role: "voter" })
    const tombstone = [order("Retire"), order("Destroy")]
    yield* Effect.all([order("Destroy", { name: "n4" }), learner, order("Prepare"), voter, ...tombstone])
    yield* Effect.all([learner, order("StopLearner"), learner, ...tombstone, voter, order("StopLearner")])
    yield* Effect.all([order("Prepare"), order("Finish"), voter, order("Destroy")])
    assert.deepStrictEqual(steps(), ["t1: prepare n4'", "t1: start learner n4'", "t1: stop n4'", "t1: start voter n4'"])
  })
)

it.effect("runs nothing else for a group while a call that has timed out is still at work", () =>
  Effect.gen(function* () {
    const { boot, state, steps } = yield* makeNode
    const order = yield* boot
    const called = Promise.withResolvers<void>()
    state.faults.n4 = { stop: () => new Promise(() => called.resolve()) }
    const retiring = yield* Effect.forkChild(order("Retire", { name: "n4" }))
    yield* Effect.promise(() => called.promise)
    yield* TestClock.adjust("30 seconds")
    assert.strictEqual(yield* Fiber.join(retiring), "stop() did not return within 30s")
    assert.match(yield* order("Prepare"), /an earlier call for group t1 has not returned/)
    assert.deepStrictEqual(steps(), [])
  })
)

it.effect("calls no host when it cannot write its record, and does not start on a damaged one", () =>
  Effect.gen(function* () {
    const { boot, path, steps } = yield* makeNode
    const order = yield* boot
    mkdirSync(join(path, "in the way"), { recursive: true })
    assert.match(yield* order("Prepare"), /^cannot write .*replicas\.json/)
    assert.deepStrictEqual(steps(), [])

    writeFileSync(`${path}.damaged`, "{")
    assert.match((yield* Effect.flip(openReplicaStore(`${path}.damaged`))).message, /cannot read .*damaged/)
  })
)

it.effect("does not begin a move again when its first order arrives after the move has ended", () =>
  Effect.gen(function* () {
    const { boot, steps } = yield* makeNode
    const order = yield* boot
    yield* Effect.forEach(["Prepare", "Cancel", "Retire", "Destroy", "Prepare"], (tag) => order(tag))
    assert.deepStrictEqual(steps(), ["t1: prepare n4'", "t1: stop n4'", "t1: destroy n4'"])
  })
)

it.effect("stops no replica when its move is cancelled, because it may have just got its vote", () =>
  Effect.gen(function* () {
    const stopsAfter = Effect.fnUntraced(function* (role: string) {
      const { boot, steps } = yield* makeNode
      const order = yield* boot
      yield* order("Prepare")
      for (const step of role === "voter" ? ["learner", "voter"] : [role]) yield* order("Start", { role: step })
      const before = steps().length
      assert.strictEqual(yield* order("Cancel"), "ok")
      return steps().slice(before)
    })
    assert.deepStrictEqual(yield* stopsAfter("learner"), [])
    assert.deepStrictEqual(yield* stopsAfter("voter"), [])
  })
)

it.effect("does not blame the flags when the order to start a running replica arrives again and again", () =>
  Effect.gen(function* () {
    const { boot, path } = yield* makeNode
    const order = yield* boot
    const flags = [{ name: "--count", argument: "--count=5", kind: "other", isForVoters: false }]
    const launch = { command: ["engine", "learner"], flags, listeners: [] }
    yield* order("Prepare")
    for (let count = 0; count < 5; count++) yield* order("Start", { role: "learner", launch })
    assert.deepStrictEqual((yield* openReplicaStore(path)).starts()[0].refused, [])
  })
)
