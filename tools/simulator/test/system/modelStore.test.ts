import { LeaseStore } from "@coterie/election"
import { leaseStoreContract } from "@coterie/election/testing"
import { Effect, Exit } from "effect"
import { assert, describe, it } from "vitest"

import { modelStore } from "../../src/system/entries/modelStore.ts"
import { World } from "../../src/system/world/World.ts"

/** Runs an effect in a process of a new world. */
const inWorld = async <A, E>(use: (world: World) => Effect.Effect<A, E, LeaseStore>) => {
  const world = new World(1)
  const client = world.spawn(world.addHost("a"), ({ handles }) => {
    handles.add({ description: "the test", hasRef: () => true })
  })
  const store = modelStore(world.store.connect(client))
  const fiber = Effect.runFork(Effect.provideService(use(world), LeaseStore, store))
  await world.timeline.runUntil(() => fiber.pollUnsafe() !== undefined)
  return Effect.runPromise(fiber.pollUnsafe() ?? Effect.never)
}

describe("the model store", () => {
  it.each(leaseStoreContract)("$name", async ({ run }) => {
    assert.deepStrictEqual(await inWorld(() => Effect.exit(Effect.asVoid(Effect.scoped(run)))), Exit.void)
  })

  it("has shown a lease only to a read that had not timed out", () =>
    inWorld((world) =>
      Effect.gen(function* () {
        const store = yield* LeaseStore
        const epoch = yield* store.takeOver("app", { from: undefined, holder: "b", ttlMillis: 1000, epochMin: 1 })
        const read = world.store.connect(world.processes[0])
        yield* Effect.promise(() => read((data) => data.read("app"), AbortSignal.abort()))
        assert.isFalse(world.store.hasShown("a1", epoch))
        yield* store.read("app")
        assert.isTrue(world.store.hasShown("a1", epoch))
      })
    ))

  it("applies a change whose client has given up, once it no longer hangs", () =>
    inWorld((world) =>
      Effect.gen(function* () {
        const store = yield* LeaseStore
        world.store.server.suffer("hangs", 7000)
        const claim = { from: undefined, holder: "a", ttlMillis: 1000, epochMin: 1 }
        yield* Effect.flip(store.takeOver("app", claim))
        assert.isUndefined(world.store.peek((data) => data.read("app")))
        assert.strictEqual((yield* store.read("app"))?.holder, "a")
      })
    ))
})
