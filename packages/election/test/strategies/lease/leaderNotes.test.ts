import { assert, it } from "@effect/vitest"
import { Duration, Effect } from "effect"

import { LeaseStore } from "../../../src/stores/LeaseStore.ts"
import { drawSmallTerm, readGrants, recordGrants } from "../../../src/strategies/lease/leaderNotes.ts"

const by = { holder: "a", epoch: 1 }

/** What a successor finds after a leader has recorded these holders, and then `next` has run. */
const found = (holders, traits = {}, next = () => Effect.void) =>
  Effect.gen(function* () {
    const store = { ...(yield* LeaseStore), ...traits }
    yield* store.takeOver("app", { from: undefined, holder: "a", ttlMillis: 1000, epochMin: 1 })
    const smallTerm = yield* drawSmallTerm(store, "app", by, 0)
    assert.isTrue(yield* recordGrants(store, "app", by, { smallTerm, lasting: Duration.seconds(7), holders }))
    yield* next(store)
    return (yield* readGrants(store, "app", 2000)).holders
  }).pipe(Effect.provide(LeaseStore.layerMemory))

/** It records how long its leases last, but no holders. */
const leaderOfTwo = (store) =>
  Effect.flatMap(drawSmallTerm(store, "app", by, 0), (term) =>
    store.notes.write("app", "grants", { by, from: 1, text: `${term} 7000` })
  )

it.effect.each([
  ["as they were recorded", found("a b"), "a b"],
  ["empty in a SQLite file", found("", { system: "sqlite" }), ""],
  ["unknown if they were", found(undefined), undefined],
  ["unknown if they are too many", found("a".repeat(40_000)), undefined],
  ["unknown if there are none, as in a backup", found(""), undefined],
  ["unknown where a failover may lose a write", found("a b", { mayLoseWrites: true }), undefined],
  ["unknown after a leader of 2.0", found("a b", {}, leaderOfTwo), undefined]
])("the holders are %s", ([, finding, expected]) =>
  Effect.map(finding, (holders) => assert.strictEqual(holders, expected))
)
