/** What every planner does, whatever it makes of loads; run each case against a fresh planner. */
import { type ContractCase, expect } from "@coterie/membership/testing"
import { Effect } from "effect"

import { Planner } from "../Planner.ts"
import { makeSnapshot, type NodeCondition } from "../planner/core/model/snapshot.ts"

/** Twelve shards on a, b and c, four each; `c` is in the given condition, and `d` is active and empty. */
const clusterWith = (condition: NodeCondition) =>
  makeSnapshot({
    dimensions: ["load"],
    nodes: [{ id: "a" }, { id: "b" }, { id: "c", condition }, { id: "d" }],
    shards: Array.from({ length: 12 }, (_, shard) => ({ replicas: ["abc".charAt(shard % 3)], load: [10] }))
  })

const emptied: ReadonlyArray<NodeCondition> = ["draining", "dead", "removed"]

/** The contract of `Planner`. */
export const plannerContract: ReadonlyArray<ContractCase<Planner>> = [
  ...emptied.map((condition) => ({
    name: `empties a node that is ${condition}, and gives it nothing`,
    run: Effect.gen(function* () {
      const { moves } = yield* (yield* Planner).plan(clusterWith(condition))
      const left = new Set(moves.filter(({ from }) => from === "c").map(({ shard }) => shard))
      yield* expect(left.size === 4, "every shard of c to move", moves)
      yield* expect(
        moves.every(({ to }) => to !== "c"),
        "no shard to move to c",
        moves
      )
    })
  })),
  {
    name: "gives a node that is suspect nothing, and leaves it what it has",
    run: Effect.gen(function* () {
      const { moves } = yield* (yield* Planner).plan(clusterWith("suspect"))
      yield* expect(
        moves.every(({ from, to }) => from !== "c" && to !== "c"),
        "no move from or to c",
        moves
      )
    })
  },
  {
    name: "finds a home for a shard that nobody owns",
    run: Effect.gen(function* () {
      const snapshot = makeSnapshot({
        dimensions: ["load"],
        nodes: [{ id: "a" }, { id: "b" }],
        shards: [
          { replicas: ["a"], load: [1] },
          { replicas: [], load: [1] }
        ]
      })
      const { moves } = yield* (yield* Planner).plan(snapshot)
      yield* expect(
        moves[0]?.shard === 1 && moves[0].to === "b",
        "the orphan to go to the empty node, before anything else moves",
        moves
      )
    })
  },
  {
    name: "says why when nothing moves",
    run: Effect.gen(function* () {
      const snapshot = makeSnapshot({
        dimensions: ["load"],
        nodes: [{ id: "a" }, { id: "b" }],
        shards: ["a", "b"].map((id) => ({ replicas: [id], load: [1] }))
      })
      const { moves, rest } = yield* (yield* Planner).plan(snapshot)
      yield* expect(moves.length === 0 && rest !== undefined, "no move, and a reason", { moves, rest })
    })
  },
  {
    name: "refuses a snapshot that contradicts itself, and names the fault",
    run: Effect.gen(function* () {
      const valid = clusterWith("active")
      const snapshot = { ...valid, shards: { ...valid.shards, count: 13 } }
      const planned = yield* Effect.result((yield* Planner).plan(snapshot))
      yield* expect(
        planned._tag === "Failure" && planned.failure.message.includes("13 shards"),
        "a snapshot with missing rows to fail with SnapshotInvalid",
        planned
      )
    })
  }
]
