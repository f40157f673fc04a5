import { assert, it } from "vitest"

import { channelRules, closingMillis, stalledChannel } from "../../../../src/system/promises/shards/channelRules.ts"
import type { HistoryEvent } from "../../../../src/system/promises/shards/History.ts"

const eventsIn = (steps: ReadonlyArray<object>) =>
  steps.map((step, at) => ({ at, id: "x", process: "a", awakeMillis: 0, shard: 0, ...step }) as HistoryEvent)
const broken = (...steps: ReadonlyArray<object>) =>
  Object.entries(channelRules).flatMap(([name, rule]) =>
    rule({ shards: 1, hasState: false, stored: new Set(), events: eventsIn(steps) }, []).length > 0 ? name : []
  )

const opening = (kind: string) => ({ _tag: "Opening", kind })
const items = (...numbers: Array<number>) => numbers.map((number) => ({ _tag: "Item", number }))
const reopened = { _tag: "Reopened" }
const echoed = (token: number, isOwner = true) => ({ _tag: "Echoed", token, isOwner })

it("accepts items in order, and a new beginning that the reader was told of", () => {
  assert.isEmpty(broken(opening("resuming"), ...items(7, 8, 9)))
  assert.isEmpty(broken(opening("plain"), ...items(1, 2), reopened, ...items(1)))
})

it.each([
  ["a gap", [opening("resuming"), ...items(7), reopened, ...items(9)]],
  ["an item twice", [opening("resuming"), ...items(7, 7)]],
  ["items out of order", [opening("socket"), ...items(2, 1)]],
  ["a reopening that was not told", [opening("plain"), ...items(1, 2, 1)]]
])("finds %s", (_, steps) => assert.deepStrictEqual(broken(...steps), ["wrongItem"]))

it("finds a stream that failed in place of reopening", () =>
  assert.deepStrictEqual(broken({ _tag: "Closed", code: "ownerLost" }), ["failedStream"]))

it("finds a connection at two owners, or at one that was replaced", () => {
  const replaced = { _tag: "Started", token: 2, isOwner: true }
  assert.deepStrictEqual(broken(echoed(1), echoed(2)), ["servedTwice"])
  assert.deepStrictEqual(broken(replaced, echoed(1)), ["servedTwice"])
  assert.isEmpty(broken(replaced, echoed(1, false)))
})

it.each([{ _tag: "Closed" }, { _tag: "Ended", token: 1 }])(
  "finds an owner's end that is open long after $_tag",
  (end) => {
    const begun = [opening("plain"), { _tag: "Serving", token: 1 }, end]
    const calm = [
      { _tag: "CalmBurst", at: 2 * closingMillis },
      { _tag: "Exiting", at: 3 * closingMillis }
    ]
    assert.deepStrictEqual(broken(...begun, ...calm), ["leftOpen"])
    assert.isEmpty(broken(...begun, { _tag: "Served", token: 1 }, ...calm))
  }
)

it("names a stream that gets no more items", () => {
  const events = eventsIn([opening("plain"), ...items(1)])
  assert.isUndefined(stalledChannel(events, { at: 0.5, processes: ["a"] }))
  assert.isDefined(stalledChannel(events, { at: 2, processes: ["a"] }))
})
