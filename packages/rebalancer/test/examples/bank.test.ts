import { TestCluster } from "@coterie/election/testing"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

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
