import { TestCluster } from "@coterie/election/testing"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { join, ready, RoomFull, Rooms, service } from "../../../../examples/lobby/service.ts"

it.effect("a room is served again after its owner has crashed", () =>
  Effect.gen(function* () {
    const cluster = yield* TestCluster.make({ layer: () => service }) // nodes a, b and c
    yield* cluster.run("a", ready)
    assert.deepStrictEqual(yield* cluster.run("a", join("ann", "lobby")), ["ann is in lobby"])
    yield* cluster.run("b", join("bob", "lobby"))
    assert.instanceOf(yield* cluster.run("c", Effect.flip(join("cat", "lobby"))), RoomFull)

    const rooms = yield* cluster.run("a", Rooms)
    const crashed = (yield* rooms.ownerOf("lobby"))?.owner ?? "a"
    yield* cluster.crash(crashed)
    yield* cluster.advance("20 seconds")
    const survivor = crashed === "a" ? "b" : "a"
    assert.deepStrictEqual(yield* cluster.run(survivor, join("cat", "lobby")), ["cat is in lobby"])
  })
)
