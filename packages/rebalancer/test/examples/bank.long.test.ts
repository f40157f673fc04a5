import { TestCluster } from "@coterie/election/testing"
import { EntityStore } from "@coterie/rebalancer"
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"

import { memoryLedger } from "../../../../examples/bank/memoryLedger.ts"
import { Accounts, bank, Insufficient, patiently, Transfers } from "../../../../examples/bank/service.ts"

const annToBob = { from: "ann", to: "bob" }
const send = (id: string, amount: number) => Transfers.client(id, patiently).Send({ ...annToBob, amount })
const balances = Effect.forEach(["ann", "bob"], (name) => Accounts.client(name, patiently).Balance())

it.effect("a transfer happens once, through a crash and a partition", () =>
  Effect.gen(function* () {
    const cluster = yield* TestCluster.make({ layer: () => bank }) // nodes a, b and c
    yield* cluster.run("a", Accounts.client("ann", patiently).Deposit({ id: "d1", amount: 100 }))
    yield* cluster.run("a", send("t1", 30))

    yield* cluster.crash("a")
    yield* cluster.advance("15 seconds")
    yield* cluster.run("b", send("t1", 30)) // a repeat
    yield* cluster.start("a")
    yield* cluster.advance("15 seconds")

    yield* cluster.partition(["b"])
    yield* cluster.advance("15 seconds")
    yield* cluster.run("c", send("t2", 30))
    assert.instanceOf(yield* cluster.run("c", Effect.flip(send("t3", 50))), Insufficient)
    yield* cluster.heal
    assert.deepStrictEqual(yield* cluster.run("b", balances), [40, 60])
  }).pipe(Effect.provide(memoryLedger))
)

// Each write takes 2 s to reach the database. Like a statement that has been sent, it cannot be interrupted.
const slowStore = Layer.effect(
  EntityStore,
  EntityStore.useSync((store) =>
    EntityStore.of({
      ...store,
      fenced: (owner, write) => Effect.uninterruptible(Effect.delay(store.fenced(owner, write), "2 seconds"))
    })
  )
).pipe(Layer.provideMerge(memoryLedger))

const deposit = (id: string) => Accounts.client("ann", patiently).Deposit({ id, amount: 10 })

it.effect("a paused owner's late deposit is refused", () =>
  Effect.gen(function* () {
    const cluster = yield* TestCluster.make({ layer: () => bank })
    yield* cluster.run("a", balances)
    const found = yield* cluster.run(
      "a",
      Accounts.use((accounts) => accounts.ownerOf("ann"))
    )
    const owner = found?.owner ?? ""
    const other = owner === "a" ? "b" : "a"
    yield* cluster.run(owner, Effect.forkScoped(deposit("late")))
    yield* cluster.advance("1 second")
    yield* cluster.pause(owner) // in the middle of the write
    yield* cluster.advance("30 seconds") // the shard gets a new owner
    yield* cluster.partition([owner]) // so that the shard does not move back
    yield* cluster.resume(owner)
    yield* cluster.advance("5 seconds")

    yield* cluster.run(other, deposit("d1"))
    assert.deepStrictEqual(yield* cluster.run(other, balances), [10, 0])
  }).pipe(Effect.provide(slowStore))
)
