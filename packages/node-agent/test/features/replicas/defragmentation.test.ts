import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect } from "effect"
import { TestClock } from "effect/testing"

import { storageState } from "../../../src/features/replicas/node/core/fragmentation.ts"
import { watchStorage } from "../../../src/features/replicas/node/watchStorage.ts"
import { selectReclaims } from "../../../src/features/replicas/scheduler/core/selectReclaims.ts"

const database = (size: number, used: number, more = {}) => ({
  sizeBytes: size * 2 ** 20,
  usedBytes: used * 2 ** 20,
  quotaBytes: 1000 * 2 ** 20,
  hasAlarm: false,
  ...more
})
const full = (compactedKeys: number) => database(1000, 999, { hasAlarm: true, compactedKeys })

it.each([
  ["gains 200 MiB", database(300, 100), undefined, "fragmented"],
  ["gains less", database(300, 101), undefined, undefined],
  ["gains 32 MiB near its quota", database(800, 768), undefined, "fragmented"],
  ["gains a tenth of a small quota", database(9, 7, { quotaBytes: 10 * 2 ** 20 }), undefined, "fragmented"],
  ["kept that free space last time", database(800, 760), database(800, 765), undefined],
  ["has raised the alarm", full(5), undefined, "fragmented"],
  ["is really full", full(5), full(5), undefined],
  ["was full, and has compacted keys since", full(9), full(5), "fragmented"],
  ["is well below its quota during an alarm", database(700, 100, { hasAlarm: true }), undefined, "roomy"],
  [
    "has an unknown quota during an alarm",
    database(9, 9, { hasAlarm: true, quotaBytes: undefined }),
    undefined,
    undefined
  ]
])("judges a database that %s", (_, now, last, state) => {
  assert.strictEqual(storageState(now, last), state)
})

const replica = { group: "t1", name: "a" }

/** The readings follow one another, and the last one stays. */
const watching = (...readings) => {
  const read = () => Effect.sync(() => (readings.length > 1 ? readings.shift() : readings[0]))
  const engine = { members: Effect.succeed({ storage: { read } }) }
  const host = { disk: Effect.undefined }
  return watchStorage({ engine, host }, {})
}

it.effect.each([
  ["defragment", "gained nothing", full(5), full(5), undefined],
  ["defragment", "held up a compaction during the alarm", full(5), full(9), "fragmented"],
  ["defragment", "held up a compaction", database(900, 600), database(600, 100), "fragmented"],
  ["clearAlarm", "left free space", database(700, 100, { hasAlarm: true }), database(700, 100), "fragmented"]
])("still sees the gain that an order has left (%#)", ([action, , before, after, state]) =>
  Effect.gen(function* () {
    const { attempt, stateOf } = yield* watching(before, after)
    yield* stateOf(replica)
    yield* attempt({ ...replica, action }, Effect.succeed(true))
    assert.strictEqual(yield* stateOf(replica), state)
  })
)

it.effect("soon repeats a failed attempt while the group refuses writes", () =>
  Effect.gen(function* () {
    const { attempt, stateOf } = yield* watching(full(5))
    yield* Effect.ignore(
      attempt({ ...replica, action: "defragment" }, Effect.fail({ _tag: "Failed", message: "no leader" }))
    )
    assert.strictEqual(yield* stateOf(replica), "failing")
    yield* TestClock.adjust(Duration.seconds(31))
    assert.strictEqual(yield* stateOf(replica), "fragmented")
  })
)

it.effect("reads a database at each poll from the start of its group's alarm to the end, and the others seldom", () =>
  Effect.gen(function* () {
    let hasAlarm = false
    let poll = Effect.void
    const asked = []
    const read = (group) => Effect.sync(() => (asked.push(group), database(20, 20, { hasAlarm })))
    const { reported } = yield* watchStorage(
      { engine: { members: Effect.succeed({ storage: { read } }) }, host: { canFound: true } },
      {
        last: () => ["t1", "t2"].map((group) => ({ group, name: "a", defragment: true, isRunning: true })),
        hasAlarm: (group) => hasAlarm && group === "t1",
        afterEachPoll: (work) => Effect.sync(() => (poll = work))
      }
    )
    hasAlarm = true
    yield* poll
    assert.deepStrictEqual(reported(), { storage: [{ ...replica, state: "roomy" }] })
    hasAlarm = false
    yield* poll
    assert.isUndefined(reported())
    yield* Effect.replicateEffect(poll, 4)
    assert.deepStrictEqual(asked, ["t1", "t1", "t1", "t2"])
  })
)

const ids = ["a", "b", "c"]

/** Each group has the states of its replicas on a, b and c. a leads. */
const selected = (
  states: Record<string, Array<string | undefined>>,
  { group = {}, node = {}, policy = {}, busy = [] } = {}
) => {
  const storageAt = (index: number) =>
    Object.entries(states).flatMap(([name, all]) =>
      all[index] === undefined ? [] : { group: name, name: ids[index], state: all[index] }
    )
  const voters = ids.map((id) => ({ name: id, node: id }))
  const cluster = {
    nodes: new Map(ids.map((id, index) => [id, { id, isDrained: false, storage: storageAt(index), ...node }])),
    groups: new Map(
      Object.keys(states).map((name) => [name, { group: name, leader: "a", voters, isSettled: true, ...group }])
    )
  }
  return selectReclaims(
    { cluster, policy: { mode: "act", ...policy } },
    { groups: new Set(busy), nodes: new Set() }
  ).map((one) => `${one.action} ${one.group} ${one.node}`)
}

describe("the coordinator", () => {
  const all = ["fragmented", "fragmented", "fragmented"]

  it("takes one replica of a group and of a node at a time, and the leader last", () => {
    assert.deepStrictEqual(selected({ t1: all, t2: all, t3: all }), ["defragment t1 b", "defragment t2 c"])
    assert.deepStrictEqual(selected({ t1: ["fragmented"] }), ["defragment t1 a"])
  })

  it("waits for what an earlier coordinator has begun", () => {
    assert.deepStrictEqual(selected({ t1: all.with(1, "running"), t2: all }), ["defragment t2 c"])
  })

  it("clears an alarm only when every voter has room", () => {
    assert.isEmpty(selected({ t1: ["roomy", "roomy", undefined] }))
    assert.deepStrictEqual(selected({ t1: ["roomy", "roomy", "roomy"] }), ["clearAlarm t1 a"])
  })

  it.each([
    { policy: { isPaused: true } },
    { policy: { mode: "advise" } },
    { node: { hasTurn: true } },
    { node: { founding: ["t1"] } },
    { node: { founding: ["t2"] } },
    { group: { isSettled: false } },
    { busy: ["t1"] }
  ])("does nothing with %j", (obstacle) => assert.isEmpty(selected({ t1: all }, obstacle)))
})
