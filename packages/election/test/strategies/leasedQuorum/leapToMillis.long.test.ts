import { assert, describe, it } from "@effect/vitest"
import { Clock, Duration, Effect, Layer, Logger } from "effect"
import { TestClock } from "effect/testing"

import {
  type Election,
  HeartbeatLeaseTransport,
  LeasedQuorumElection,
  LeaderLease,
  PromiseStore
} from "../../../src/index.ts"
import { LeaseTransport } from "../../../src/strategies/leasedQuorum/LeaseTransport.ts"
import { ElectionWorld } from "../../../src/testing/index.ts"
import { heartbeatElectionWorld } from "../../support/heartbeatElectionWorld.ts"

const today = 1_800_000_000_500
const seconds = 1_700_000_000
const ids = ["a", "b", "c"]

const pass = (time) =>
  ElectionWorld.use((world) => Effect.repeat(world.advance(Duration.millis(100)), { times: 10 * time - 1 }))

/** The voters in `old` drop the field that 2.0 does not send. */
const test = (name, body: (voters) => Generator<Effect.Effect<unknown>>) =>
  it.effect(name, () => {
    const files = new Map()
    const old = new Set()
    const store = LeaseTransport.useSync(({ self }) => ({
      load: Effect.sync(() => files.get(self)?.promised ?? 0),
      loadVoted: Effect.sync(() => files.get(self)?.voted),
      save: (promised, voted) => Effect.sync(() => void files.set(self, { promised, voted }))
    }))
    const transport = LeaseTransport.useSync((inner) => ({
      ...inner,
      send: (to, message) => {
        const { allowsLeap: _, ...known } = message
        return inner.send(to, old.has(inner.self) || old.has(to) ? known : message)
      }
    }))
    const layer = () =>
      LeasedQuorumElection.layer().pipe(
        Layer.provide([Layer.effect(PromiseStore, store), Layer.effect(LeaseTransport, transport)]),
        Layer.provide(HeartbeatLeaseTransport.layer)
      )
    return Effect.gen(function* () {
      const world = yield* ElectionWorld
      const running = new Map<string, Election["Service"]>()
      const start = (id) => Effect.map(world.start(id), (election) => running.set(id, election))
      const leader = Effect.map(
        Effect.suspend(() => Effect.filter(running.values(), (election) => election.isLeader)),
        ([found]) => found ?? assert.fail("no leader")
      )
      const read = LeaderLease.use(({ smallTerm, token }) => Effect.map(smallTerm, (small) => ({ token, small })))
      const tokens = Effect.flatMap(leader, (election) => election.whileLeader(read))
      const startAll = Effect.forEach(ids, start).pipe(Effect.andThen(pass(20)), Effect.andThen(tokens))
      const keep = (lastingMillis) => {
        const voted = { voters: ids, leaseMillis: 1000, listVersion: 0, lastingMillis }
        for (const id of ids) files.set(id, { promised: seconds, voted })
      }
      const restart = Effect.fnUntraced(function* (id: string, isWiped: boolean) {
        yield* world.crash(id)
        if (isWiped) files.delete(id)
        old.delete(id)
        yield* Effect.andThen(start(id), pass(20))
        return yield* tokens
      })
      yield* body({ keep, leader, old, restart, startAll, tokens })
    }).pipe(Effect.provide([heartbeatElectionWorld(layer), Logger.layer([])]), (run) =>
      Effect.andThen(TestClock.setTime(today), run)
    )
  })

describe("the voters' tokens", () => {
  test("begin above the time of day in ms, and leave room for those of shards", function* (voters) {
    const first = yield* voters.startAll
    assert.isAbove(first.token, today)
    assert.isBelow(first.token, yield* Clock.currentTimeMillis)
    let last = first
    for (let turn = 0; turn < 4; turn++) {
      yield* Effect.andThen((yield* voters.leader).resign, pass(0.2))
      const next = yield* voters.tokens
      assert.isAbove(next.token, last.token)
      assert.isAbove(next.small, last.small)
      assert.isBelow(next.small, 2 ** 32)
      last = next
    }
    for (const id of ids) assert.isAtLeast((yield* voters.restart(id, true)).token, last.token)
  })

  for (const isWiped of [false, true])
    test(`stay in seconds through a roll from 2.0, ${isWiped ? "without" : "with"} files`, function* (voters) {
      for (const id of ids) voters.old.add(id)
      yield* voters.startAll
      for (const id of [...ids, ...ids]) assert.isBelow((yield* voters.restart(id, isWiped)).token, 2 ** 32)
    })

  test("leap when all voters return to their files, as after a stay in a store", function* (voters) {
    voters.keep(0)
    assert.isAbove((yield* voters.startAll).token, today)
  })

  test("do not leap beside one voter of 2.0", function* (voters) {
    voters.old.add("c")
    assert.isBelow((yield* voters.startAll).token, 2 ** 32)
  })

  test("do not leap where 2.0 may have to run the shards again", function* (voters) {
    voters.keep(5000)
    assert.isBelow((yield* voters.startAll).token, 2 ** 32)
  })
})
