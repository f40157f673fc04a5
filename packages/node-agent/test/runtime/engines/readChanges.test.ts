import { assert, it } from "@effect/vitest"
import { Duration, Effect } from "effect"
import { TestClock } from "effect/testing"

import { makeReadChanges } from "../../../src/runtime/engines/readChanges.ts"

const names = Array.from({ length: 40 }, (_, index) => `t${index}`)
const readingOf = (changes = {}) => ({
  members: [],
  findings: [],
  unchecked: [],
  groups: names.map((name) => ({
    kind: "group",
    name,
    leader: "n1",
    copies: [{ member: "n1", state: "current" }],
    ...changes[name]
  }))
})

/** Returns a background check after so many seconds. It gives the groups whose inspection from the start is too old. */
const startChecks = Effect.gen(function* () {
  let [due, seconds] = [[], 0]
  const readRecent = (maxAge) =>
    Effect.sync(() => {
      due = names.filter((name) => Duration.toSeconds(maxAge(name)) <= seconds - 1)
      return readingOf()
    })
  const read = makeReadChanges(new Map([["etcd", { read: undefined, readRecent }]]))
  yield* read([{ reading: readingOf() }])
  return Effect.fnUntraced(function* (pause: number, changes = {}) {
    seconds += pause
    yield* TestClock.adjust(Duration.seconds(pause))
    yield* read([{ reading: readingOf(changes) }])
    return due
  })
})

it.effect("a change in one group outdates the inspection of that group alone", () =>
  Effect.gen(function* () {
    const check = yield* startChecks
    assert.isEmpty(yield* check(5))
    const changes = { t3: { leader: "n2" }, t7: { copies: [{ member: "n1", state: "down" }] } }
    assert.deepStrictEqual(yield* check(5, changes), ["t3", "t7"])
    // A check that overlaps with the last one must not use an older inspection either.
    assert.deepStrictEqual(yield* check(1, changes), ["t3", "t7"])
  })
)

it.effect("40 groups at rest fall due between 50 and 150 s after their inspection, and not all at once", () =>
  Effect.gen(function* () {
    const check = yield* startChecks
    assert.isEmpty(yield* check(50))
    assert.includeMembers([...names.keys()].slice(1), [(yield* check(51)).length])
    assert.deepStrictEqual(yield* check(50), names)
  })
)
