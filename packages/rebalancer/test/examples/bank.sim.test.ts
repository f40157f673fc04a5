/** The guide's bank under seeded crashes, partitions and deploys, on a database that is slow and loses replies. */
// @effect-diagnostics effectFnImplicitAny:off
import { TestCluster } from "@coterie/election/testing"
import { assert, it } from "@effect/vitest"
import { Effect, Exit, Layer, Logger, Random, Schedule } from "effect"

import { Ledger } from "../../../../examples/bank/Ledger.ts"
import { memoryLedger } from "../../../../examples/bank/memoryLedger.ts"
import { Accounts, bank, patiently, Transfers } from "../../../../examples/bank/service.ts"
import { withoutRealTime } from "../support/withoutRealTime.ts"

const names = ["ann", "bob", "cat", "dan", "eve"]
const nodes = ["a", "b", "c"]
const pick = (items) => Effect.map(Random.nextIntBetween(0, items.length - 1), (index) => items[index])

/** A write takes its time at the server, whatever happens to its sender. Some fail at once, and commit much later. */
const unreliable = Effect.fnUntraced(function* (ledger, weather) {
  const atServer = Effect.runForkWith(yield* Effect.context())
  const sent =
    (write) =>
    (...args) =>
      Effect.gen(function* () {
        const isLost = weather.isBad && (yield* Random.next) < 0.03
        const fiber = atServer(Effect.delay(write(...args), yield* Random.nextBetween(0, isLost ? 3000 : 40)))
        if (isLost) return yield* Effect.die(new Error("the connection was lost"))
        return yield* Effect.flatten(
          Effect.callback((resume) => void fiber.addObserver((exit) => resume(Effect.succeed(exit))))
        )
      })
  return { ...ledger, append: sent(ledger.append), begin: sent(ledger.begin), finish: sent(ledger.finish) }
})

withoutRealTime()

const seeds = process.env["COTERIE_TIER"] === "nightly" ? 5 : 1

it.effect.each(Array.from({ length: seeds }, (_, index) => index + 1))(
  "the bank keeps its money, and books each transfer as it was acknowledged (run %i)",
  () =>
    Effect.gen(function* () {
      const ledger = yield* Ledger
      const weather = { isBad: false }
      const shared = Layer.succeed(Ledger, yield* unreliable(ledger, weather))
      const cluster = yield* TestCluster.make({ layer: () => Layer.provide(bank, shared), seed: yield* Random.nextInt })
      for (const name of names)
        yield* cluster.run("a", Accounts.client(name, patiently).Deposit({ id: "start", amount: 100 }))

      const sent = []
      const send = Effect.gen(function* () {
        const isRepeat = sent.length > 0 && (yield* Random.next) < 0.2
        const transfer = isRepeat
          ? yield* pick(sent)
          : {
              id: `t${sent.length}`,
              from: yield* pick(names),
              to: yield* pick(names),
              amount: yield* pick([5, 30, 90]),
              results: new Set()
            }
        if (!isRepeat) sent.push(transfer)
        const { amount, from, id, results, to } = transfer
        yield* Effect.match(Transfers.client(id, patiently).Send({ from, to, amount }), {
          onSuccess: () => results.add("done"),
          onFailure: ({ _tag }) => _tag === "Insufficient" && results.add("refused")
        })
      })
      const load = Effect.repeat(Effect.forkScoped(send), {
        schedule: Schedule.spaced(300),
        while: () => weather.isBad
      })
      const startLoad = (node) => cluster.run(node, Effect.forkScoped(load))

      weather.isBad = true
      yield* Effect.forEach(nodes, startLoad)
      for (const fault of yield* Random.shuffle(["crash", "partition", "deploy", "crash", "partition"])) {
        yield* cluster.advance(yield* Random.nextBetween(3000, 9000))
        const victims = fault === "deploy" ? nodes : [yield* pick(nodes)]
        for (const node of victims) {
          yield* fault === "partition"
            ? cluster.partition([node])
            : fault === "crash"
              ? cluster.crash(node)
              : cluster.stop(node)
          if (fault !== "deploy") yield* cluster.advance(yield* Random.nextBetween(500, 15_000))
          yield* fault === "partition" ? cluster.heal : Effect.andThen(cluster.start(node), startLoad(node))
        }
      }
      weather.isBad = false
      yield* cluster.advance("25 seconds")
      yield* cluster.until(Effect.map(ledger.unfinished, ({ length }) => length === 0))

      const accounts = yield* Effect.forEach(names, (name) => ledger.entries(name))
      const booked = new Map(accounts.flat().map(({ amount, id }) => [id, amount]))
      const balances = accounts.map((entries) =>
        entries.reduce((balance, { amount }) => (assert.isAtLeast(balance + amount, 0), balance + amount), 0)
      )
      assert.strictEqual(
        balances.reduce((sum, balance) => sum + balance),
        100 * names.length
      )
      assert.strictEqual(booked.size, accounts.flat().length - names.length + 1, "an id was booked twice")
      for (const { amount, id, results } of sent) {
        if (results.has("done")) assert.strictEqual(booked.get(`in:${id}`), amount, id)
        if (results.has("refused")) assert.strictEqual(booked.get(`out:${id}`), 0, id)
      }
      assert.isAbove(sent.filter(({ results }) => results.has("done")).length, 30)
      // An entity that a late write has overtaken notices that at its next write.
      for (const [index, name] of names.entries()) {
        const account = Accounts.client(name, patiently)
        yield* cluster.run("a", Effect.retry(account.Deposit({ id: "end", amount: 1 }), { times: 1 }))
        assert.deepStrictEqual(
          yield* Effect.exit(cluster.run("a", account.Balance())),
          Exit.succeed(balances[index] + 1)
        )
      }
    }).pipe(Effect.scoped, Effect.provide([memoryLedger, Logger.layer([])]))
)
