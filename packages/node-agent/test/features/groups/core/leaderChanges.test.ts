import { assert, describe, it } from "@effect/vitest"

import {
  causeOf,
  leaderChanges,
  leaderNews,
  type Leaders,
  leadersOf
} from "../../../../src/features/groups/core/leaderChanges.ts"
import type { HandOver } from "../../../../src/features/groups/history/LeaderChange.ts"

const led = (leaders: Readonly<Record<string, string | undefined>>) =>
  Object.entries(leaders).map(([name, leader]) => ({ name, leader }))

const news = (before: Leaders, groups, handOvers: ReadonlyArray<HandOver> = []) =>
  leaderNews(leaderChanges(before, groups, handOvers))

describe("the cause of a change", () => {
  const cause = { kind: "operator" }

  it("is no handover that led to another term", () => {
    const asked = [{ group: "a", to: "n2", term: 3, cause }]
    assert.strictEqual(causeOf({ group: "a", to: "n2", term: 3 }, asked), cause)
    assert.isUndefined(causeOf({ group: "a", to: "n2", term: 6 }, asked))
    assert.strictEqual(causeOf({ group: "a", to: "n2" }, asked), cause, "an engine without terms")
  })

  it("is a handover with an unknown outcome only for the next leader", () => {
    const asked = [{ to: "n2", fromTerm: 3, cause }]
    assert.strictEqual(causeOf({ to: "n2", term: 4 }, asked), cause)
    assert.isUndefined(causeOf({ to: "n2", term: 6 }, asked))
    assert.strictEqual(causeOf({ to: "n2", term: 6, fromTerm: 3 }, asked), cause, "terms may jump")
  })
})

describe("news of the store's leaders", () => {
  it("are none at the first poll, nor while nothing changes", () => {
    assert.deepStrictEqual(news(leadersOf([]), led({ a: "n1" })), [])
    assert.deepStrictEqual(news(leadersOf(led({ a: "n1" })), led({ a: "n1" })), [])
  })

  it("name the next leader once, also when nobody led in between", () => {
    const first = leadersOf(led({ a: "n1" }))
    assert.deepStrictEqual(news(first, led({ a: undefined })), [])
    const between = leadersOf(led({ a: undefined }), first)
    assert.deepStrictEqual(news(between, led({ a: "n1" })), [])
    assert.deepStrictEqual(news(between, led({ a: "n2" })), ["n2 leads group a, which n1 led before: elected"])
  })

  it("are one for all groups that went the same way", () => {
    const names = ["a", "b", "c", "d", "e"]
    const by = (leader: string) => led(Object.fromEntries(names.map((name) => [name, leader])))
    assert.deepStrictEqual(news(leadersOf(by("n1")), by("n2")), [
      "n2 leads groups a, b, c and 2 more, which n1 led before: elected"
    ])
  })

  it("name who asked for it, and why, unless it went elsewhere", () => {
    const before = leadersOf(led({ a: "n1", b: "n1" }))
    const asked: ReadonlyArray<HandOver> = [
      { group: "a", to: "n2", cause: { kind: "operator", who: "alice@127.0.0.1", reason: "disk swap" } },
      { group: "b", to: "n2", cause: { kind: "locality" } }
    ]
    assert.deepStrictEqual(news(before, led({ a: "n2", b: "n2" }), asked), [
      "n2 leads group a, which n1 led before: alice@127.0.0.1 requested it (disk swap)",
      "n2 leads group b, which n1 led before: an agent found a better place"
    ])
    assert.deepStrictEqual(news(before, led({ a: "n3", b: "n1" }), asked), [
      "n3 leads group a, which n1 led before: elected"
    ])
    assert.deepStrictEqual(news(before, led({ a: "n3" }), [{ group: "a", cause: { kind: "drain" } }]), [
      "n3 leads group a, which n1 led before: n1 is draining"
    ])
  })
})

describe("news after two changes between two observations", () => {
  const before = leadersOf(led({ a: "r3" }))
  const now = [{ name: "a", leader: "r1", term: 4 }]
  const byHand = { group: "a", from: "r3", to: "r2", term: 3, cause: { kind: "operator", who: "ann" } }
  const byDrain = { group: "a", from: "r2", to: "r1", term: 4, cause: { kind: "drain" } }
  const first = "r2 leads group a, which r3 led before: ann requested it"
  const second = "r1 leads group a, which r2 led before: r2 is draining"

  it("name the leader in between, and the node that really drains", () => {
    assert.deepStrictEqual(news(before, now, [byDrain, byHand]), [first, second])
    assert.deepStrictEqual(news(before, now, [byDrain]), [second])
    assert.deepStrictEqual(news(before, now, [byHand]), [first, "r1 leads group a, which r2 led before: elected"])
  })

  it("repeat no change that was seen", () => {
    assert.deepStrictEqual(news(leadersOf(led({ a: "r2" })), now, [byHand, byDrain]), [second])
  })
})
