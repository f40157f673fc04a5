import { consensusGroupsContract, GroupsWorld } from "@coterie/election/testing"
import { skippable } from "@coterie/membership/testing"
import { withoutStalls, withVirtualTime } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Layer, Schedule } from "effect"

import type { WriteFailed } from "../../src/dev/EmbeddedGroup.ts"
import { EmbeddedWorld } from "./EmbeddedWorld.ts"

const needsProcess = "a dead local engine is Unavailable, a hung one TimedOut"

const contractWorld = Layer.effect(
  GroupsWorld,
  Effect.map(EmbeddedWorld, ({ world }) => world)
).pipe(Layer.provide(EmbeddedWorld.layer))

const inWorld = <A, E>(test: Effect.Effect<A, E, EmbeddedWorld>) =>
  Effect.provide(test, EmbeddedWorld.layer).pipe(withoutStalls)

/** The write, again and again while the group elects, for 5 s. */
const soon = (write: Effect.Effect<void, WriteFailed>) =>
  Effect.retry(write, { schedule: Schedule.spaced("20 millis"), times: 250 })

describe("the contract of ConsensusGroups, kept by the embedded group", () => {
  for (const { name, run } of consensusGroupsContract) {
    it.live(name, ({ skip }) => {
      skip(name === needsProcess, "the embedded engine runs in the agent's own process")
      return Effect.provide(skippable(run, skip), contractWorld).pipe(withoutStalls)
    })
  }
})

describe("a reading of the embedded group", () => {
  it.live("shows a killed voter as down, and the same voter as behind until a write reaches it", () =>
    inWorld(
      Effect.gen(function* () {
        const { group, world } = yield* EmbeddedWorld
        const inspect = world.at("b").inspect ?? assert.fail("no inspect")
        const shows = (expected: string) =>
          inspect({ timeout: Duration.seconds(3) }).pipe(
            Effect.repeat({
              schedule: Schedule.spaced("20 millis"),
              until: ({ groups }) => groups[0]?.copies.map(({ state }) => state).join() === expected
            })
          )
        yield* soon(group("b").write("first"))
        yield* world.kill("c")
        yield* Effect.replicateEffect(soon(group("b").write("missed")), 101)
        assert.isDefined((yield* shows("current,current,down")).members[2]?.silence)
        yield* world.revive("c")
        yield* shows("current,current,behind")
        yield* soon(group("b").write("received"))
        assert.deepStrictEqual((yield* shows("current,current,current")).unchecked, [])
      })
    )
  )
})

describe("writes to the embedded group", () => {
  it.live("reach every replica, whoever they go through", () =>
    inWorld(
      Effect.gen(function* () {
        const { group } = yield* EmbeddedWorld
        for (const id of ["a", "b", "c"]) {
          yield* soon(group(id).write(`through ${id}`))
          const values = yield* Effect.forEach(["a", "b", "c"], (replica) => group(replica).value).pipe(
            Effect.repeat({
              schedule: Schedule.spaced("10 millis"),
              until: (found) => found.every((value) => value === `through ${id}`)
            })
          )
          assert.lengthOf(values, 3)
        }
      })
    )
  )

  it.live("go on through another leader after the leader died", () =>
    inWorld(
      Effect.gen(function* () {
        const { group, world } = yield* EmbeddedWorld
        yield* soon(group("b").write("before"))
        yield* world.kill("a")
        yield* soon(group("b").write("after"))
        assert.notStrictEqual((yield* group("b").election.leadership).leader, "a")
      })
    )
  )

  it.live("wait for the new leader while a new group hands leadership to its first", () =>
    inWorld(
      Effect.gen(function* () {
        const { group } = yield* EmbeddedWorld
        yield* soon(group("b").write("before"))
        const { leader } = yield* group("b").election.leadership
        const first = leader === "c" ? "a" : "c"
        const writes = Effect.forever(group("b").write("meanwhile"))
        const begun = Effect.forEach(["a", "b", "c"], (id) => group(id).begin(first), {
          concurrency: "unbounded"
        })
        yield* Effect.raceFirst(writes, begun)
        assert.strictEqual((yield* group("b").election.leadership).leader, first)
        yield* group("b").write("after")
      })
    )
  )

  it.effect.each([
    ["the leader", "b", /no majority answered$/],
    ["a follower", "a", /a, which leads, did not answer/]
  ] as const)("fail with the reason when only %s is left, and then for want of a leader", ([, leader, reason]) =>
    Effect.gen(function* () {
      const { group, world } = yield* EmbeddedWorld
      yield* soon(group("b").write("before"))
      const first = (yield* group("b").election.leadership).leader
      if (first !== leader) yield* group(first).election.transfer(leader)
      yield* soon(group("b").write("after the transfer"))
      assert.strictEqual((yield* group("b").election.leadership).leader, leader)
      yield* Effect.forEach(["a", "c"], (id) => world.hang(id))
      assert.match((yield* Effect.flip(group("b").write("at once"))).message, reason)
      yield* Effect.sleep("2 seconds")
      assert.match((yield* Effect.flip(group("b").write("later"))).message, /there is no leader$/)
    }).pipe(Effect.provide(EmbeddedWorld.layer), withVirtualTime)
  )

  it.live("are refused when followers could not read them, at the leader and elsewhere", () =>
    inWorld(
      Effect.gen(function* () {
        const { group } = yield* EmbeddedWorld
        yield* soon(group("b").write("before"))
        for (const id of ["a", "b"]) {
          const failure = yield* Effect.flip(group(id).write("x".repeat(257)))
          assert.include(failure.message, "at most 256 characters")
        }
        yield* group("b").write("x".repeat(256))
      })
    )
  )
})
