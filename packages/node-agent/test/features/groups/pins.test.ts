/** Shards that operators keep on a node. */
import { Election } from "@coterie/election"
import { Membership, PeerCalls } from "@coterie/membership"
import { ShardKind } from "@coterie/rebalancer"
import { ShardReport } from "@coterie/rebalancer/internal/ShardsApi"
import { withVirtualTime } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Context, Effect, Exit, Layer, References, Schema } from "effect"

import { ApiServer } from "../../../src/api/ApiServer.ts"
import { newSwimKey } from "../../../src/config/sections/swimKey.ts"
import { AgentServices } from "../../builtInAgent.ts"
import { runCommand } from "../../cli/localityFleet.ts"
import { eventually, makeSwimFleet } from "../../swimFleet.ts"

/** Two programs that embed an agent each, and run the shards `rooms` together. */
const startPrograms = Effect.gen(function* () {
  const start = yield* makeSwimFleet
  const keys = [newSwimKey()]
  const agents = yield* Effect.forEach(["n1", "n2"], (id) =>
    start(id, {
      membership: {
        keys,
        mode: "swim",
        profile: "local",
        interval: "100ms",
        deadAfter: "3s",
        peers: [{ id: "n1" }, { id: "n2" }]
      },
      election: { strategy: "voters" }
    })
  )
  for (const agent of agents) {
    const { election, membership, reachability } = Context.get(agent, AgentServices)
    assert.isDefined(election)
    const clusterServices = Layer.mergeAll(
      Layer.succeed(Election, election),
      Layer.succeed(Membership, membership),
      Layer.succeed(PeerCalls, reachability.calls)
    )
    const rooms = ShardKind.make({ name: "rooms", shards: 4 }).layer({
      interval: "100 millis",
      run: () => Effect.never
    })
    yield* Layer.build(Layer.provide(rooms, clusterServices))
  }
  const run = (node: string, ...args: ReadonlyArray<string>) =>
    runCommand([
      ...args,
      "--endpoint",
      Context.get(agents[Number(node.slice(1)) - 1] ?? assert.fail(node), ApiServer).url
    ])
  const ownerOf = (shard: string) =>
    Effect.map(run("n1", "shard", shard, "--number", "--json"), ({ exit, out }) =>
      Exit.isSuccess(exit) ? Schema.decodeSync(Schema.fromJsonString(ShardReport))(out).owner : undefined
    )
  return { run, ownerOf }
})

const failureOf = (exit: Exit.Exit<void, unknown>): string =>
  Exit.isFailure(exit) ? String(Cause.squash(exit.cause)) : "no failure"

describe("coterie pin shard", () => {
  it.effect("has the shard go to a node and stay there until coterie unpin, from any node", () =>
    Effect.gen(function* () {
      const { ownerOf, run } = yield* startPrograms
      const owner = yield* eventually(ownerOf("2"), (node) => node !== undefined)
      const other = owner === "n1" ? "n2" : "n1"
      const shard = ["2", "--number"]
      const pinned = yield* eventually(
        run("n2", "pin", "shard", "2", other, "--number", "--reason", "its cache"),
        ({ exit }) => Exit.isSuccess(exit)
      )
      assert.match(pinned.out, /^shard 2 of rooms (goes to|stays on) n\d/)
      yield* eventually(ownerOf("2"), (node) => node === other)
      assert.strictEqual((yield* run("n1", "pin")).out, `shard 2 of rooms is pinned to ${other}`)
      assert.match((yield* run("n1", "drain")).out, /\S+ pinned shard 2 of rooms to n\d: its cache$/m)

      assert.match(
        failureOf((yield* run("n1", "pin", "shard", "2", "n9", "--number")).exit),
        /n9 runs no shards of rooms; choose n1 or n2/
      )
      assert.match(
        failureOf((yield* run("n1", "unpin", "shard", "3", "--number")).exit),
        /shard 3 of rooms is not pinned; current pins: shard 2 of rooms/
      )
      assert.strictEqual(
        (yield* run("n1", "unpin", "shard", ...shard)).out,
        "unpinned shard 2 of rooms; it may move again"
      )
      assert.strictEqual((yield* run("n2", "pin")).out, "nothing is pinned")
    }).pipe(Effect.provideService(References.MinimumLogLevel, "None"), withVirtualTime)
  )
})
