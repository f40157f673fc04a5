import { assert, describe, it } from "@effect/vitest"

import { type DatedChange, mergeChanges } from "../../../../src/features/groups/core/changeLog.ts"

const change = (to: string, atMillis: number, more: Partial<DatedChange> = {}): DatedChange => ({
  group: "default",
  to,
  term: 2,
  atMillis,
  ...more
})

describe("the history of leaders", () => {
  it("has what two agents saw once, since the first saw it, with the cause that one of them knows", () => {
    const cause = { kind: "operator", who: "alice" }
    assert.deepStrictEqual(
      mergeChanges([change("n2", 1500)], [change("n2", 1000, { from: "n1" }), change("n2", 1600, { cause })]),
      [change("n2", 1000, { from: "n1", cause })]
    )
  })

  it("keeps apart what differs in group, term or time", () => {
    const all = [
      change("n2", 1000),
      change("n2", 1100, { group: "orders" }),
      change("n2", 1200, { term: 4 }),
      change("n2", 500_000)
    ]
    assert.deepStrictEqual(mergeChanges(all.slice(2), all.slice(0, 2)), all)
  })

  it("has who leads already once, also when an agent that was away sees it hours later, or without the term", () => {
    const asked = change("n2", 1000, { from: "n1", cause: { kind: "operator" } })
    const { term: _term, ...late } = change("n2", 9_000_000)
    assert.deepStrictEqual(mergeChanges([asked], [late, change("n2", 9_500_000)]), [asked])
    const back = [
      asked,
      change("n1", 2_000_000, { term: 3, from: "n2" }),
      change("n2", 9_000_000, { term: 4, from: "n1" })
    ]
    assert.deepStrictEqual(mergeChanges(back, []), back)
  })

  it("names the leader of the term before, also when the agent that saw the change had missed it", () => {
    const short = change("n3", 1000, { from: "n1", term: 3 })
    const merged = mergeChanges([short], [change("n2", 2000, { from: "n1", term: 4 })])
    assert.deepStrictEqual(merged, [short, change("n2", 2000, { from: "n3", term: 4 })])
    const later = [short, change("n2", 2000, { from: "n1", term: 5 })]
    assert.deepStrictEqual(mergeChanges(later, []), later)
  })

  it("keeps the newest thousand", () => {
    const many = Array.from({ length: 1500 }, (_, index) => change("n2", index, { term: index }))
    const kept = mergeChanges(many, [])
    assert.deepStrictEqual([kept.length, kept[0]?.term, kept.at(-1)?.term], [1000, 500, 1499])
  })
})
