import {
  Overrides,
  ElectionGate,
  makeSnapshot,
  MigrationDispatcher,
  Placement,
  type PlannedMove
} from "@coterie/rebalancer"
import { assert, describe, it } from "@effect/vitest"
import { Context, Duration, Effect, Stream } from "effect"
import { TestClock } from "effect/testing"

import { moveSlots } from "../../../../src/features/slots/balance/moveSlots.ts"

/** Six shards on two of three nodes: a has five times the load of b. */
const makeWorld = Effect.gen(function* () {
  const decisions = yield* Overrides
  const owners = ["a", "a", "a", "a", "a", "b"]
  const moved: Array<PlannedMove> = []
  let onTheirWay = 0
  let drained: ReadonlyArray<string> = []
  let isHurried = false
  const readings: Array<"short" | "full"> = []
  const ports = Context.make(Placement, {
    read: Effect.sync(() => {
      readings.push(isHurried ? "short" : "full")
      isHurried = false
      return makeSnapshot({
        dimensions: ["cpu"],
        nodes: ["a", "b", "c"].map((id) => ({ id, condition: drained.includes(id) ? "draining" : "active" })),
        shards: owners.map((owner) => ({ replicas: [owner], load: [100] }))
      })
    })
  }).pipe(
    Context.add(ElectionGate, {
      anyGroupElecting: Effect.sync(() =>
        onTheirWay-- > 0 ? { group: "moves", detail: "7 slots are on their way" } : undefined
      )
    }),
    Context.add(MigrationDispatcher, {
      dispatch: (move) =>
        Effect.sync(() => {
          moved.push(move)
          owners[move.shard] = move.target
        })
    })
  )
  yield* Effect.forkScoped(
    moveSlots({
      ports,
      interval: Duration.seconds(30),
      overrides: decisions.changes,
      watch: () => undefined,
      watchPlan: () => Effect.void,
      isStuck: Effect.succeed(false),
      hurry: Effect.sync(() => void (isHurried = true)),
      retries: Stream.never
    })
  )
  return {
    moved,
    owners,
    readings,
    pause: decisions.decide({ _tag: "pause", untilMillis: 3_600_000 }),
    /** Drains a node while slots are on their way for some polls. */
    drain: (node: string, polls: number) =>
      Effect.suspend(() => {
        drained = [node]
        onTheirWay = polls
        return decisions.decide({ _tag: "drain", node })
      })
  }
})

/** Lets time pass. After each second streams get a turn of the event loop, without which they hand nothing on. */
const pass = (seconds: number) =>
  Effect.andThen(
    TestClock.adjust("1 second"),
    Effect.promise(() => new Promise((resolve) => setImmediate(resolve)))
  ).pipe(Effect.repeat({ times: seconds - 1 }))

describe("an agent that moves slots by itself", () => {
  it.effect("moves nothing in a pause, except off a drained node, and that as soon as it can", () =>
    Effect.gen(function* () {
      const { drain, moved, owners, pause } = yield* makeWorld
      yield* pause
      yield* pass(65)
      assert.deepStrictEqual(moved, [])
      yield* drain("b", 2)
      yield* pass(1)
      assert.deepStrictEqual(moved, [])
      yield* pass(5)
      assert.deepStrictEqual(owners, ["a", "a", "a", "a", "a", "c"])
    }).pipe(Effect.provide(Overrides.layerMemory))
  )

  it.effect("shortens every reading that a drain waits for, and no later one", () =>
    Effect.gen(function* () {
      const { drain, pause, readings } = yield* makeWorld
      yield* pause
      yield* drain("b", 0)
      yield* pass(31)
      assert.deepStrictEqual(readings, ["short", "short", "full"])
    }).pipe(Effect.provide(Overrides.layerMemory))
  )

  it.effect("balances at the next interval when nobody pauses", () =>
    Effect.gen(function* () {
      const { owners } = yield* makeWorld
      yield* pass(31)
      assert.deepStrictEqual(
        ["a", "b", "c"].map((node) => owners.filter((owner) => owner === node).length),
        [2, 2, 2]
      )
    }).pipe(Effect.provide(Overrides.layerMemory))
  )
})
