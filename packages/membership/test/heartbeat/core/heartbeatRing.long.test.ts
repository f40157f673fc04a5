import { assert, describe, it } from "@effect/vitest"
import * as fc from "fast-check"

import { type HeartbeatEvent, type HeartbeatState, initial, step } from "../../../src/heartbeat/core/heartbeat.ts"
import { reportOf } from "../../../src/heartbeat/core/heartbeatRing.ts"

interface Node {
  readonly self: string
  state: HeartbeatState
}

const intervalMillis = 1000
const idOf = (place: number) => `n${String(place).padStart(3, "0")}`

/** Cores that beat each other. Timers are 1 ms late, and a round trip takes 10 ms. */
const makeCluster = (phases: ReadonlyArray<number>) => {
  const ids = phases.map((_, place) => idOf(place))
  const nodes = ids
    .map((self, place) => {
      const peers = ids.filter((id) => id !== self).map((id) => ({ id, address: id }))
      const settings = { self, peers, voters: ids.slice(0, 3), intervalMillis, deadAfterMillis: 4000 }
      return { self, state: initial(settings, phases[place]) }
    })
    .toSorted((one, other) => one.state.dueMillis - other.state.dueMillis)
  const byId = new Map(nodes.map((node) => [node.self, node]))
  const cluster = {
    ids,
    hung: new Set<string>(),
    /** Whether a beat from one node gets no connection to another. */
    isLost: (_from: string, _to: string) => false,
    /** Every verdict so far, as "who: whom". */
    deaths: [] as Array<string>,
    deadAt: (id: string) =>
      [...byId.get(id).state.peers.values()].filter(({ state }) => state !== "alive").map((peer) => peer.id),
    /** Runs so many rounds, and returns the number of beats. */
    run: (rounds: number) => {
      let beats = 0
      for (let round = 0; round < rounds; round++)
        for (const node of nodes) if (!cluster.hung.has(node.self)) beats += playRound(node)
      return beats
    }
  }

  const apply = (node: Node, event: HeartbeatEvent) => {
    const [next, effects] = step(node.state, event)
    node.state = next
    for (const effect of effects)
      if (effect._tag === "Changed" && effect.peer.state === "dead")
        cluster.deaths.push(`${node.self}: ${effect.peer.id}`)
    return effects
  }
  const hear = (node: Node, from: Node, nowMillis: number, isReply: boolean) => {
    const ring = from.state.ring && reportOf(from.state.ring)
    apply(node, {
      _tag: "Heard",
      nowMillis,
      from: from.self,
      instance: "1",
      advertise: undefined,
      metadata: {},
      ring,
      isReply
    })
  }
  const playRound = (node: Node) => {
    const nowMillis = node.state.dueMillis + 1
    const sent = apply(node, { _tag: "Tick", nowMillis }).filter((effect) => effect._tag === "Send")
    for (const { peer } of sent) {
      if (cluster.hung.has(peer) || cluster.isLost(node.self, peer)) continue
      hear(byId.get(peer), node, nowMillis + 5, false)
      hear(node, byId.get(peer), nowMillis + 10, true)
    }
    return sent.length
  }

  cluster.run(4)
  return cluster
}

const evenCluster = (count: number) => makeCluster(Array.from({ length: count }, (_, place) => (place * 389) % 1000))
const anyPhases = fc.array(fc.nat(intervalMillis - 1), { minLength: 11, maxLength: 24 })
const between = (one: string, other: string) => (from: string, to: string) =>
  (from === one && to === other) || (from === other && to === one)
const runs = { numRuns: 60 }

describe("beats at rest", () => {
  it("go to every peer in a list of ten", () => {
    assert.strictEqual(evenCluster(10).run(10), 10 * 10 * 9)
  })

  it.for([11, 51])("are about one a node and round among %i members, beside those of the voters", (count) => {
    const cluster = evenCluster(count)
    assert.isAtMost(cluster.run(20) / 20, 1.1 * count + 4)
    assert.deepStrictEqual(cluster.deaths, [])
  })

  it("grow little for a member that stays dead", () => {
    const cluster = evenCluster(51)
    cluster.hung.add(idOf(20))
    cluster.run(15)
    assert.isAtMost(cluster.run(20) / 20, 1.5 * 51)
  })

  it("don't grow after one lost beat", () => {
    const cluster = evenCluster(51)
    cluster.isLost = (from) => from === idOf(20)
    cluster.run(1)
    cluster.isLost = () => false
    assert.isAtMost(cluster.run(10), 10 * (1.1 * 51 + 4) + 10)
  })
})

describe("a death", () => {
  it("is known to all within seven rounds, and costs each node a few beats", () => {
    const cluster = evenCluster(51)
    cluster.hung.add(idOf(20))
    assert.isAtMost(cluster.run(7), 7 * 3 * 51)
    for (const id of cluster.ids.filter((id) => id !== idOf(20))) assert.deepStrictEqual(cluster.deadAt(id), [idOf(20)])
  })

  it("of any members is known to all others within eight rounds, and no other is declared", async () => {
    await fc.assert(
      fc.property(anyPhases, fc.array(fc.nat(), { maxLength: 30 }), fc.nat(12), (phases, picks, rest) => {
        const cluster = makeCluster(phases)
        cluster.run(rest)
        for (const pick of picks) cluster.hung.add(idOf(pick % phases.length))
        cluster.run(8)
        const dead = [...cluster.hung].toSorted()
        const living = cluster.ids.filter((id) => !cluster.hung.has(id))
        for (const id of living) assert.deepStrictEqual(cluster.deadAt(id), dead, `at ${id}`)
        assert.lengthOf(cluster.deaths, living.length * dead.length)
      }),
      runs
    )
  })

  it("is known to all although the member's watcher has long been cut off from it", () => {
    const cluster = evenCluster(31)
    cluster.isLost = between(idOf(19), idOf(20))
    cluster.run(30)
    cluster.hung.add(idOf(20))
    cluster.run(11)
    for (const id of cluster.ids.filter((id) => id !== idOf(20))) assert.deepStrictEqual(cluster.deadAt(id), [idOf(20)])
  })

  it("reaches a node that the member's watcher cannot tell", () => {
    const cluster = evenCluster(31)
    cluster.isLost = between(idOf(19), idOf(8))
    cluster.hung.add(idOf(20))
    cluster.run(15)
    assert.include(cluster.deadAt(idOf(8)), idOf(20))
  })
})

describe("a cut", () => {
  it("between two members makes no third node declare a death", async () => {
    await fc.assert(
      fc.property(anyPhases, fc.nat(), fc.integer({ min: 1, max: 3 }), (phases, first, distance) => {
        const cluster = makeCluster(phases)
        const [one, other] = [first, first + distance].map((place) => idOf(place % phases.length))
        cluster.isLost = between(one, other)
        cluster.run(30)
        assert.includeMembers([`${one}: ${other}`, `${other}: ${one}`], cluster.deaths)
      }),
      runs
    )
  })

  it("into any two parts is known on both sides, and heals within four rounds", async () => {
    await fc.assert(
      fc.property(anyPhases, fc.array(fc.nat(), { minLength: 1, maxLength: 10 }), (phases, picks) => {
        const cluster = makeCluster(phases)
        const part = new Set(picks.map((pick) => idOf(pick % phases.length)))
        cluster.isLost = (from, to) => part.has(from) !== part.has(to)
        cluster.run(8)
        for (const id of cluster.ids)
          assert.deepStrictEqual(
            cluster.deadAt(id),
            cluster.ids.filter((other) => cluster.isLost(id, other)),
            `at ${id}`
          )
        cluster.isLost = () => false
        cluster.run(4)
        assert.deepStrictEqual(cluster.ids.flatMap(cluster.deadAt), [])
        cluster.run(5)
        assert.isAtMost(cluster.run(10) / 10, 1.1 * phases.length + 4)
      }),
      runs
    )
  })

  it("that lets no connection reach a member without a vote leaves it alive by its own beats", async () => {
    await fc.assert(
      fc.property(anyPhases, fc.nat(), (phases, pick) => {
        const cluster = makeCluster(phases)
        cluster.isLost = (_from, to) => to === idOf(3 + (pick % (phases.length - 3)))
        cluster.run(40)
        assert.deepStrictEqual(cluster.deaths, [])
      }),
      runs
    )
  })

  it("in one direction is a death only at the node that cannot connect", async () => {
    await fc.assert(
      fc.property(anyPhases, fc.nat(), fc.integer({ min: 1, max: 3 }), (phases, first, distance) => {
        const cluster = makeCluster(phases)
        const [one, other] = [first, first + distance].map((place) => idOf(place % phases.length))
        cluster.isLost = (from, to) => from === one && to === other
        cluster.run(40)
        assert.includeMembers([`${one}: ${other}`], cluster.deaths)
      }),
      runs
    )
  })
})
