/** What every `EntityStore` does. Each case uses a kind of its own, so all can share one store, once. */
import { type ContractCase, expect } from "@coterie/membership/testing"
import { Deferred, Effect, Equal, Fiber } from "effect"

import { shardOfKey } from "../shards/core/shardOfKey.ts"
import type { Deadline, Ownership } from "../shards/stored/EntityRecords.ts"
import { EntityStore } from "../shards/stored/EntityStore.ts"

const same = (found: unknown, expected: unknown, what: string) => expect(Equal.equals(found, expected), what, found)

/** Claims a shard, by default the only one, and returns what its owner can do. */
const own = Effect.fnUntraced(function* (kind: string, token: number, rest: Partial<Ownership> = {}) {
  const store = yield* EntityStore
  const owner: Ownership = { kind, token, shard: 0, shards: 1, cluster: undefined, ...rest }
  const epoch = yield* store.claim(owner)
  return {
    owner,
    put: (key: string, expected: number, { alarmAt, state = "1" }: { alarmAt?: number; state?: string } = {}) =>
      store.write({ owner, epoch, key, expected, row: { state, version: expected + 1, alarmAt } }),
    remove: (key: string, expected: number) => store.write({ owner, epoch, key, expected, row: undefined }),
    read: (key: string) => store.read(kind, key),
    deadlines: Effect.fnUntraced(function* (until: number) {
      const all: Array<Deadline> = []
      for (;;) {
        const page = yield* store.deadlines(owner, { until, after: all.at(-1), limit: 2 })
        yield* expect(page.length <= 2, "at most 2 deadlines in a page", page)
        if (page.length === 0) return all
        all.push(...page)
      }
    })
  }
})

const refusalOf = <E extends { readonly _tag: string }, R>(effect: Effect.Effect<unknown, E, R>) =>
  Effect.match(effect, { onSuccess: () => "accepted", onFailure: ({ _tag }) => _tag })

const token = 2 ** 52

const shortKeys = ["", " ", "ann", "Ann", "a\0b", "a\0c", "\ud800", "\ud801", "\ufffd", "😀", "'; --", "?1", "sha256:0"]

const oddKeys = [
  ...shortKeys,
  ...[500, 501, 1024 * 1024].map((length) =>
    Array.from({ length }, (_, index) => String.fromCharCode(0x4e00 + ((index * 7919) % 20_000))).join("")
  )
]

/** The contract of `EntityStore`. */
export const entityStoreContract: ReadonlyArray<ContractCase<EntityStore>> = [
  {
    name: "stores, replaces and deletes a row, each only at the version that the write names",
    run: Effect.gen(function* () {
      const { put, read, remove } = yield* own("rows", token)
      yield* same([yield* read("ann"), yield* put("ann", 1)], [undefined, "conflict"], "no row to replace")
      yield* same([yield* put("ann", 0), yield* put("ann", 0)], ["stored", "conflict"], "one insert")
      const replace = put("ann", 1, { state: '{"b": 1, "a":2}', alarmAt: 8.64e15 })
      yield* same([yield* replace, yield* put("ann", 1)], ["stored", "conflict"], "one replacement")
      yield* same(yield* read("ann"), { state: '{"b": 1, "a":2}', version: 2, alarmAt: 8.64e15 }, "the row as written")
      yield* same([yield* remove("ann", 1), yield* remove("ann", 2)], ["conflict", "stored"], "a delete at version 2")
      yield* same([yield* put("ann", 2), yield* read("ann")], ["conflict", undefined], "no row")
    })
  },
  {
    name: "stores one of several simultaneous writes of a key, and those of all other keys",
    run: Effect.gen(function* () {
      const { put } = yield* own("together", token)
      const keys = Array.from({ length: 600 }, (_, index) => `k${Math.floor(index / 2)}`)
      for (const expected of [0, 1]) {
        const results = yield* Effect.forEach(keys, (key) => put(key, expected), { concurrency: "unbounded" })
        const stored = keys.filter((_, index) => results[index] === "stored")
        yield* same(stored, [...new Set(keys)], "one stored write for each key")
      }
    })
  },
  {
    name: "refuses a former owner, also for a key without a row and after a delete",
    run: Effect.gen(function* () {
      const former = yield* own("owners", token)
      yield* Effect.all([former.put("kept", 0), former.put("deleted", 0)])
      const next = yield* own("owners", token + 1)
      yield* next.remove("deleted", 1)
      const late = [former.put("kept", 1), former.remove("kept", 1), former.put("new", 0), former.put("deleted", 0)]
      yield* same(yield* Effect.all(late), ["fenced", "fenced", "fenced", "fenced"], "four refusals")
      yield* same(yield* refusalOf(own("owners", token)), "ShardLost", "no claim of the former owner")
      yield* same(yield* next.put("kept", 1), "stored", "a write of the next owner")
    })
  },
  {
    name: "refuses what an owner has sent before it claimed again",
    run: Effect.gen(function* () {
      const before = yield* own("epochs", token)
      const after = yield* own("epochs", token)
      yield* same([yield* before.put("ann", 0), yield* after.put("ann", 0)], ["fenced", "stored"], "the later write")
    })
  },
  {
    name: "keeps kinds and shards apart",
    run: Effect.gen(function* () {
      const low = yield* own("apart", 1, { shards: 2 })
      yield* own("apart", token, { shards: 2, shard: 1 })
      const other = yield* own("apart-too", token)
      yield* same(yield* low.put("ann", 0, { alarmAt: 1 }), "stored", "a write with the shard's own token")
      yield* same([yield* other.read("ann"), yield* other.deadlines(5)], [undefined, []], "nothing in the other kind")
    })
  },
  {
    name: "refuses a second cluster with the same kind, whatever its token",
    run: Effect.gen(function* () {
      yield* own("clusters", 1)
      const first = yield* own("clusters", 2, { cluster: "shop" })
      const error = yield* Effect.flip(own("clusters", 3, { cluster: "billing" }))
      yield* expect(error.message.includes("belongs to the cluster shop"), "the first cluster's name", error)
      yield* same(yield* first.put("ann", 0), "stored", "a write of the first cluster")
    })
  },
  {
    name: "takes any string as a key, and any JSON as a state",
    run: Effect.gen(function* () {
      const { deadlines, put, read } = yield* own("texts", token)
      for (const key of oddKeys) yield* put(key, 0, { state: JSON.stringify({ key }), alarmAt: 7 })
      for (const [index, key] of oddKeys.entries())
        yield* expect((yield* read(key))?.state === JSON.stringify({ key }), "each key's own state", index)
      const found = (yield* deadlines(7)).map(({ key }) => oddKeys.indexOf(key)).toSorted((a, b) => a - b)
      yield* same(found, [...oddKeys.keys()], "each key's deadline once")
    })
  },
  {
    name: "lists the deadlines up to a time in pages, the earliest first",
    run: Effect.gen(function* () {
      const { deadlines, put, remove } = yield* own("pages", token)
      for (const [key, alarmAt] of Object.entries({ a: 9, b: 5, c: 5, d: 5, e: -1, f: 10, g: 1, h: 1, i: 1 }))
        yield* put(key, 0, { alarmAt })
      yield* Effect.all([put("g", 1), remove("h", 1), put("i", 1, { alarmAt: 6 })])
      const found = (yield* deadlines(9)).map(({ at, key }) => `${key}${at}`)
      yield* same(found, ["e-1", "b5", "c5", "d5", "i6", "a9"], "the deadlines that are left")
    })
  },
  {
    name: "after a change of shards, gives each shard its own deadlines, and refuses all former owners",
    run: Effect.gen(function* () {
      const keys = Array.from({ length: 20 }, (_, index) => `k${index}`)
      const keysOf = (shard: number, shards: number) => keys.filter((key) => shardOfKey(key, shards) === shard)
      const former = yield* Effect.forEach([0, 1, 2], (shard) => own("resized", token + shard, { shard, shards: 3 }))
      for (const { owner, put } of former) for (const key of keysOf(owner.shard, 3)) yield* put(key, 0, { alarmAt: 1 })
      for (const shard of [0, 1]) {
        const next = yield* own("resized", token + 9 - shard, { shard, shards: 2 })
        const found = (yield* next.deadlines(1)).map(({ key }) => key)
        yield* same(found.toSorted(), keysOf(shard, 2).toSorted(), `the deadlines of shard ${shard}`)
        for (const { owner, put } of former) {
          yield* same(yield* put("late", 0), "fenced", "no write of a former owner")
          yield* same(yield* refusalOf(own("resized", owner.token, owner)), "ShardLost", "no claim with 3 shards")
        }
      }
    })
  },
  {
    name: "lets a fenced effect end before the next claim, and starts none after it",
    run: Effect.gen(function* () {
      const store = yield* EntityStore
      const { owner } = yield* own("fenced", token)
      yield* same(yield* Effect.flip(store.fenced(owner, Effect.fail("mine"))), "mine", "the effect's own error")
      const events: Array<string> = []
      const note = (event: string) => Effect.sync(() => events.push(event))
      const begun = yield* Deferred.make<void>()
      const write = Effect.andThen(Deferred.succeed(begun, undefined), Effect.delay(note("write"), 200))
      const writing = yield* Effect.forkChild(store.fenced(owner, write))
      yield* Deferred.await(begun)
      yield* Effect.all([own("fenced", token + 1), note("claim"), Fiber.join(writing)])
      yield* same(yield* refusalOf(store.fenced(owner, note("late"))), "ShardLost", "a refusal")
      yield* same(events, ["write", "claim"], "the write, and then the claim")
    })
  }
]
