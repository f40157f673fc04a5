import { assert, it } from "@effect/vitest"
import { Duration, Effect } from "effect"
import { TestClock } from "effect/testing"

import { versionLabel } from "../../../src/peers/memberLabels.ts"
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
    copies: [{ member: "n1", canLead: true, state: "current" }],
    ...changes[name]
  }))
})

/** Returns a background check after so many seconds. It gives the groups whose inspection from the start is too old. */
const startChecks = Effect.fnUntraced(function* (besideLeader = "a", findings = []) {
  let due = []
  let seconds = 0
  const readRecent = (maxAge) =>
    Effect.sync(() => {
      due = names.filter((name) => Duration.toSeconds(maxAge(name)) <= seconds - 1)
      return { ...readingOf(), findings }
    })
  const read = makeReadChanges(new Map([["etcd", { read: undefined, readRecent }]]), "a")
  const agents = new Map([["n1", [besideLeader]]])
  yield* read([{ agents, reading: readingOf() }], [])
  return Effect.fnUntraced(function* (pause: number, changes = {}, state = "alive") {
    seconds += pause
    yield* TestClock.adjust(Duration.seconds(pause))
    yield* read(
      [{ agents, reading: readingOf(changes) }],
      [{ id: besideLeader, state, metadata: { [versionLabel]: "1" } }]
    )
    return due
  })
})

it.effect("a change in one group outdates the inspection of that group alone", () =>
  Effect.gen(function* () {
    const check = yield* startChecks()
    assert.isEmpty(yield* check(5))
    const changes = { t3: { leader: "n2" }, t7: { copies: [{ member: "n1", canLead: true, state: "down" }] } }
    assert.deepStrictEqual(yield* check(5, changes), ["t3", "t7"])
    // A check that overlaps with the last one must not use an older inspection either.
    assert.deepStrictEqual(yield* check(1, changes), ["t3", "t7"])
  })
)

const beside = (other) => ({
  t7: {
    copies: [
      { member: "n1", canLead: true, state: "current" },
      { member: "n4", ...other }
    ]
  }
})

it.effect("a move outdates the inspection of its group only once the members have settled", () =>
  Effect.gen(function* () {
    const check = yield* startChecks("b")
    assert.isEmpty(yield* check(5, beside({ canLead: false, state: "down" })))
    assert.isEmpty(yield* check(10, beside({ canLead: false, state: "current" })))
    assert.isEmpty(yield* check(10, beside({ canLead: true, state: "current" })))
    assert.deepStrictEqual(yield* check(15, beside({ canLead: true, state: "current" })), ["t7"])
  })
)

it.effect("40 groups at rest fall due between 50 and 150 s after their inspection, and not all at once", () =>
  Effect.gen(function* () {
    const check = yield* startChecks()
    assert.isEmpty(yield* check(50))
    assert.includeMembers([...names.keys()].slice(1), [(yield* check(51)).length])
    assert.deepStrictEqual(yield* check(50), names)
  })
)

it.effect("an idle group is left to the agent beside its leader, until it changes or that agent dies", () =>
  Effect.gen(function* () {
    const check = yield* startChecks("b")
    assert.isEmpty(yield* check(1000))
    assert.deepStrictEqual(yield* check(1, { t7: { copies: [{ member: "n1", canLead: true, state: "down" }] } }), [
      "t7"
    ])
    assert.deepStrictEqual(yield* check(1, {}, "dead"), names)
  })
)

it.effect("a group with a note is inspected again after five minutes, also away from its leader", () =>
  Effect.gen(function* () {
    const check = yield* startChecks("b", [{ level: "note", subject: "group t7: n1" }])
    assert.isEmpty(yield* check(200))
    assert.deepStrictEqual(yield* check(101), ["t7"])
  })
)
