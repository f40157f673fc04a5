import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Schema, type Scope } from "effect"
import { TestClock } from "effect/testing"

import { type HeartbeatPiggyback, Heartbeats, HeartbeatTransport, PeerCalls, VersionedDocument } from "../src/index.ts"
import { makeMemoryNetwork } from "../src/testing/index.ts"
import { addressOf, startMember, states, type TestMember } from "./support/cluster.ts"
import { isolated } from "./support/isolated.ts"

const ids = "a b c d e f g h i j k l".split(" ")
const peers = ids.map((id) => ({ id, address: addressOf(id) }))
const optionsOf = (self: string) => ({ cluster: "test", self, peers, voters: ["a", "b", "c"] })

/** Twelve members at rest. `beaten` runs some rounds and tells how often a member has beaten each peer. */
const startRing = Effect.fnUntraced(function* (differing: Record<string, object> = {}) {
  const memory = yield* makeMemoryNetwork
  let beats: Array<readonly [string, string]> = []
  const layer = (address: string) =>
    Layer.effect(
      HeartbeatTransport,
      Effect.map(memory.endpoint(address), (transport) => ({
        ...transport,
        send: (to, request, options) => {
          if (request._tag === "Beat") beats.push([request.from, to])
          return transport.send(to, request, options)
        }
      }))
    )
  const network = { ...memory, layer }
  const members: Record<string, TestMember> = {}
  for (const id of ids) members[id] = yield* startMember(network, { ...optionsOf(id), ...differing[id] })
  yield* TestClock.adjust("4 seconds")
  const beaten = Effect.fnUntraced(function* (from: string, rounds = 4) {
    beats = []
    yield* TestClock.adjust(`${rounds} seconds`)
    const sent = beats.filter(([sender]) => sender === from).map(([, to]) => to)
    const counts = ids.map((id) => [id, sent.filter((to) => to === addressOf(id)).length] as const)
    return Object.fromEntries(counts.filter(([, count]) => count > 0))
  })
  return { network, members, beaten }
})

const everyRound = (self: string) => Object.fromEntries(ids.filter((id) => id !== self).map((id) => [id, 4]))

/** The states in which the members but `id` see it. */
const seenAs = (members: Record<string, TestMember>, id: string) =>
  Effect.map(
    Effect.forEach(
      ids.filter((other) => other !== id),
      (other) => states(members[other])
    ),
    (views) => [...new Set(views.map((view) => view[id]))]
  )

const rider: HeartbeatPiggyback = {
  name: "test",
  audience: "everybody",
  request: () => Effect.undefined,
  onTick: Effect.void,
  onBeat: () => Effect.undefined,
  onReply: () => Effect.void
}

const test = (name: string, body: () => Generator<Effect.Effect<unknown, unknown, Scope.Scope>, void>) =>
  it.effect(name, () => isolated(Effect.gen(body)))

describe("with more than nine peers", () => {
  test("a member beats the next one, and the last member a voter", function* () {
    const { beaten } = yield* startRing()
    assert.deepStrictEqual(yield* beaten("d", 2), { e: 2 })
    assert.deepStrictEqual(yield* beaten("l", 2), { c: 2 })
  })

  test("the first voter beats only voters, and they need not beat it back", function* () {
    const { beaten, members } = yield* startRing()
    yield* members.a.heartbeats.ride({ ...rider, audience: "configured" })
    assert.deepStrictEqual(yield* beaten("a", 2), { b: 2, c: 2 })
    assert.notProperty(yield* beaten("c", 2), "a")
  })

  test("all see a killed voter dead within 8 s", function* () {
    const { members } = yield* startRing()
    yield* members.a.kill
    yield* TestClock.adjust("8 seconds")
    assert.deepStrictEqual(yield* seenAs(members, "a"), ["dead"])
  })

  test("a member visits every other one in time", function* () {
    const { beaten } = yield* startRing()
    assert.hasAllKeys(yield* beaten("d", 220), Object.keys(everyRound("d")))
  })

  test("a member that names no voters beats everybody, and everybody beats it", function* () {
    const { voters: _voters, ...all } = optionsOf("g")
    const { beaten, members, network } = yield* startRing()
    yield* members.g.kill
    yield* startMember(network, all)
    yield* TestClock.adjust("2 seconds")
    assert.deepStrictEqual(yield* beaten("g"), everyRound("g"))
    assert.strictEqual((yield* beaten("b")).g, 4)
  })

  test("everybody beats a member with another list", function* () {
    const { beaten } = yield* startRing({ g: { peers: peers.filter(({ id }) => id !== "k") } })
    assert.include(yield* beaten("d"), { e: 4, g: 4 })
  })

  test("all see a killed member dead within 8 s, and alive a round after its restart", function* () {
    const { members, network } = yield* startRing()
    yield* members.g.kill
    yield* TestClock.adjust("4 seconds")
    assert.deepStrictEqual(yield* seenAs(members, "g"), ["alive"])
    yield* TestClock.adjust("4 seconds")
    assert.deepStrictEqual(yield* seenAs(members, "g"), ["dead"])
    yield* startMember(network, optionsOf("g"))
    yield* TestClock.adjust("1 second")
    assert.deepStrictEqual(yield* seenAs(members, "g"), ["alive"])
  })

  test("all see a member left, and alive when it joins again", function* () {
    const { members } = yield* startRing()
    yield* members.g.membership.leave
    assert.deepStrictEqual(yield* seenAs(members, "g"), ["left"])
    yield* members.g.membership.join([addressOf("a")])
    yield* TestClock.adjust("1 second")
    assert.deepStrictEqual(yield* seenAs(members, "g"), ["alive"])
  })

  test("a member whose address nobody knows stays alive by its own beats", function* () {
    const listed = { peers: peers.map((peer) => (peer.id === "g" ? { id: "g" } : peer)) }
    const { members } = yield* startRing(Object.fromEntries(ids.map((id) => [id, listed])))
    for (let round = 0; round < 20; round++) {
      yield* TestClock.adjust("1 second")
      assert.deepStrictEqual(yield* seenAs(members, "g"), ["alive"], `round ${round}`)
    }
  })

  test("labels reach all with the next round, and a member that was cut off when it is back", function* () {
    const { members, network } = yield* startRing()
    const labelsAt = (id: string) =>
      Effect.map(members[id].membership.members, (view) => view.find((member) => member.id === "g").metadata)
    yield* network.cut(addressOf("g"), addressOf("b"))
    yield* members.g.membership.setMetadata({ zone: "z1" })
    yield* TestClock.adjust("1 second")
    for (const id of ids) assert.deepStrictEqual(yield* labelsAt(id), id === "b" ? {} : { zone: "z1" }, id)
    yield* TestClock.adjust("2 seconds")
    yield* network.heal(addressOf("g"), addressOf("b"))
    yield* TestClock.adjust("1 second")
    assert.deepStrictEqual(yield* labelsAt("b"), { zone: "z1" })
  })

  test("a new version of a document reaches all with the next round, and is not repeated", function* () {
    const { beaten, members } = yield* startRing()
    const documents = yield* Effect.forEach(ids, (id) =>
      VersionedDocument.make({
        name: "note",
        schema: Schema.String,
        initial: { value: "old", version: 1 }
      }).pipe(
        Effect.provideService(Heartbeats, members[id].heartbeats),
        Effect.provideService(PeerCalls, members[id].calls)
      )
    )
    yield* TestClock.adjust("6 seconds")
    yield* documents[6].replace("new", 2)
    yield* TestClock.adjust("1 second")
    for (const document of documents) assert.strictEqual((yield* document.current).value, "new")
    yield* TestClock.adjust("2 seconds")
    assert.deepStrictEqual(yield* beaten("g"), { h: 4 })
  })

  test("news for one peer reaches it within a few rounds, and more news for it in the next", function* () {
    const { members } = yield* startRing()
    const heard: Array<unknown> = []
    const skipping = { ...rider, maySkipRepeats: true }
    yield* members.e.heartbeats.ride({
      ...skipping,
      onBeat: (_, part) => Effect.sync(() => void (part === undefined || heard.push(part)))
    })
    yield* members.g.heartbeats.ride({
      ...skipping,
      request: (peer) => Effect.sync(() => (peer === "e" ? heard.length : undefined))
    })
    yield* TestClock.adjust("2 seconds")
    const before = heard.length
    assert.isAbove(before, 0)
    yield* TestClock.adjust("3 seconds")
    assert.lengthOf(heard, before + 3)
  })

  test("a rider that does not allow skipping gets a beat to every peer in every round", function* () {
    const { beaten, members } = yield* startRing()
    yield* members.g.heartbeats.ride(rider)
    assert.deepStrictEqual(yield* beaten("g"), everyRound("g"))
  })

  test("beatNow reaches every peer", function* () {
    const { members } = yield* startRing()
    const answered: Array<string> = []
    const onReply = (from: string) => Effect.sync(() => answered.push(from))
    yield* members.g.heartbeats.ride({ ...rider, maySkipRepeats: true, onReply })
    yield* members.g.heartbeats.beatNow
    assert.sameMembers(answered, Object.keys(everyRound("g")))
  })
})
