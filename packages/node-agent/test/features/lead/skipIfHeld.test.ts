import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { watchForHolder } from "../../../src/features/lead/skipIfHeld.ts"

const at = (epoch: number, seq: number) => ({ holder: "other", epoch, seq, ttlMillis: 1000 })

it.effect.each([
  ["a lease that runs out", [at(3, 1), at(3, 1)], "runs"],
  ["a renewal", [at(3, 1), at(3, 2)], "skips"],
  ["a takeover", [undefined, at(1, 0)], "skips"],
  ["a lease that the store has lost", [at(3, 1), undefined], "runs"],
  ["a renewal that the store has lost", [at(3, 2), at(3, 1)], "runs"],
  ["a takeover after a loss", [at(3, 1), undefined, at(4, 0)], "skips"]
] as const)("--skip-if-held after %s", ([, leases, expected]) =>
  Effect.gen(function* () {
    const { held, wrap } = yield* watchForHolder
    const left = [...leases]
    const store = wrap({ keepsReleased: true, read: () => Effect.sync(() => left.shift()) } as never)
    const reads = Effect.forEach(leases, () => store.read("job"))
    assert.strictEqual(yield* Effect.raceFirst(Effect.as(reads, "runs"), Effect.as(held, "skips")), expected)
  })
)

it.effect.each([
  ["a lost race, where a release leaves no trace", false, [Effect.undefined], "skips"],
  ["a refused claim, where the next read shows why", true, [Effect.undefined], "runs"],
  ["a race against its own claim, whose answer was lost", false, [Effect.fail("timed out"), Effect.undefined], "runs"]
] as const)("--skip-if-held after %s", ([, keepsReleased, answers, expected]) =>
  Effect.gen(function* () {
    const { held, wrap } = yield* watchForHolder
    const left = [...answers]
    const store = wrap({ keepsReleased, takeOver: () => left.shift() } as never)
    const claims = Effect.forEach(answers, () => Effect.ignore(store.takeOver("job", { holder: "own" } as never)))
    assert.strictEqual(yield* Effect.raceFirst(Effect.as(claims, "runs"), Effect.as(held, "skips")), expected)
  })
)
