import { randomBytes } from "node:crypto"

import { PeerCalls } from "@coterie/membership"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Layer } from "effect"
import { TestClock } from "effect/testing"

import { Election, LeaderLease, LeaderNote, LeaseStore } from "../../src/index.ts"
import { leasesInNote } from "../../src/jobs/leasesInNote.ts"

const lease = { term: 1, token: 1, check: Effect.void, remaining: Effect.succeed(Duration.infinity) }

/** One node, which always leads. */
const store = Layer.effect(LeaseStore, Effect.tap(LeaderNote.use(leasesInNote), TestClock.adjust(1))).pipe(
  Layer.provide([
    LeaderNote.layerMemory,
    Layer.succeed(PeerCalls, { answer: () => Effect.void }),
    Layer.succeed(Election, {
      self: "a",
      isLeader: Effect.succeed(true),
      leadership: Effect.succeed({ leader: "a", term: 1 }),
      whileLeader: (work) => Effect.scoped(Effect.provideService(work, LeaderLease, lease))
    })
  ])
)

const test = (name, body) => it.effect(name, () => Effect.provide(LeaseStore.use(Effect.fnUntraced(body)), store))

const claim = (holder) => ({ from: undefined, holder, ttlMillis: 1000, epochMin: 1 })

const failure = (id) => {
  const error = randomBytes(150).toString("base64")
  return { id, atMillis: 0, endedAtMillis: 0, durationMillis: 0, outcome: "failed", error }
}

describe("leases in the leader's note", () => {
  test("only one of several claims wins", function* ({ takeOver }) {
    const epochs = yield* Effect.forEach(["a", "b", "c"], (holder) => takeOver("constructor", claim(holder)), {
      concurrency: 3
    })
    assert.deepStrictEqual(epochs.filter(Boolean), [1])
  })

  test("a note that is full of errors drops the jobs' earlier runs, and keeps their last", function* (leases) {
    const names = Array.from({ length: 40 }, (_, index) => `job${index}`)
    for (const name of names) {
      yield* leases.takeOver(name, claim("a"))
      const text = JSON.stringify({ version: 1, recent: ["1", "2", "3", "4", "5"].map(failure) })
      assert.isTrue(yield* leases.notes.write(name, "outcomes", { by: { holder: "a", epoch: 1 }, from: 0, text }))
    }
    const { recent } = JSON.parse((yield* leases.notes.read("job0", "outcomes")).text)
    assert.deepStrictEqual(
      recent.map(({ id }) => id),
      ["5"]
    )
  })

  test("a full note refuses more, until it may forget the leases that nothing has used for 32 days", function* (leases) {
    const fill = (name) =>
      Effect.andThen(
        leases.takeOver(name, claim("a")),
        leases.notes.write(name, "jobs", {
          by: { holder: "a", epoch: 1 },
          from: 0,
          text: randomBytes(15_000).toString("base64")
        })
      )
    assert.isTrue(yield* fill("old"))
    assert.include((yield* Effect.flip(fill("new"))).message, "the leader's note is full")
    yield* TestClock.adjust("33 days")
    assert.isTrue(yield* fill("new"))
    assert.isUndefined(yield* leases.read("old"))
  })
})
