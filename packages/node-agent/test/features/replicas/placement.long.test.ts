/** Whole agents that place replicas by disk and by distance, on virtual time. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { locality } from "../../../src/features/locality/feature.ts"
import { makeFleet, quickly, until } from "./fleet.ts"

const near = ["n1", "n2", "n3"]
const gibibyte = 2 ** 30

it.effect("distant nodes take replicas, and every group keeps two near voters", () =>
  Effect.gen(function* () {
    const { create, layout, moveAway, says, startWith } = yield* makeFleet("learner")
    for (const group of ["t1", "t2", "t3", "t4", "t5", "t6", "t7"]) create(group, near)
    for (const node of ["n4", "n5"]) moveAway(node, 150)
    yield* startWith([locality], ...near, "n4", "n5")
    yield* until(Effect.sync(layout), (groups) => Object.values(groups).every((on) => /^n[123] n[123] n[45]$/.test(on)))
    yield* says("status", /7 groups on 5 nodes; nothing is moving/)
  }).pipe(quickly)
)

it.effect("a small disk gets only the groups that fit, and sheds one when it is nearly full", () =>
  Effect.gen(function* () {
    const { create, layout, replicas, says, start, state, steps } = yield* makeFleet("learner")
    const sizes = { big1: 20, big2: 20, big3: 20, t1: 4, t2: 4, t3: 4 }
    for (const group of Object.keys(sizes)) create(group, near)
    const on = (node: string) =>
      replicas
        .filter((one) => one.node === node)
        .map((one) => Object.assign({ sizeBytes: sizes[one.group] * gibibyte }, one))
    for (const node of [...near, "n4"]) {
      const totalBytes = (node === "n4" ? 10 : 1000) * gibibyte
      const disk = async () => ({
        totalBytes,
        freeBytes: on(node).reduce((free, one) => free - one.sizeBytes, totalBytes)
      })
      state.faults[node] = { list: async () => on(node), disk }
    }
    const copies = () => steps().filter((step) => step.includes("prepare")).length
    const comesToRestWith = Effect.fnUntraced(function* (count: number) {
      yield* until(Effect.sync(layout), (all) => on("n4").length === count && !Object.values(all).join().includes("("))
      yield* Effect.sleep("20 seconds")
      assert.lengthOf(on("n4"), count)
    })
    yield* start(...near, "n4")
    yield* comesToRestWith(2)
    yield* says("why replicas big1", /n4 is passed over: the replica needs 20.0 GiB, but the disk is 80% full/)
    const [{ group: growing }] = on("n4")
    sizes[growing] = 5.25
    yield* comesToRestWith(2)
    assert.strictEqual(copies(), 2)
    sizes[growing] = 5.75
    yield* comesToRestWith(1)
    assert.strictEqual(copies(), 3)
  }).pipe(quickly)
)

/** Two groups, and an empty n4 whose disk has `freeBytes` of 1,000. */
const besideDisk = Effect.fnUntraced(function* (sizeBytes: number | undefined) {
  const fleet = yield* makeFleet("learner")
  for (const group of ["t1", "t2"]) fleet.create(group, near)
  for (const replica of fleet.replicas) Object.assign(replica, { sizeBytes })
  const disk = { totalBytes: 1000, freeBytes: 1000 }
  fleet.state.faults["n4"] = { disk: async () => ({ ...disk }) }
  const hasTaken = (step: string) =>
    until(Effect.sync(fleet.steps), (all) => all.some((one) => one.endsWith(`: ${step}`)))
  return { ...fleet, disk, hasTaken }
})

it.effect("a move ends before its vote if the target's disk fills during the copy", () =>
  Effect.gen(function* () {
    const { disk, hasTaken, start, state, steps } = yield* besideDisk(10)
    state.isCopying = true
    yield* start(...near, "n4")
    yield* hasTaken("start learner n4'")
    disk.freeBytes = 1
    yield* Effect.sleep("6 seconds")
    state.isCopying = false
    yield* hasTaken("destroy n4'")
    assert.notMatch(steps().join(), /Promote/)
  }).pipe(quickly)
)

it.effect("a replica of unknown size is not shed, because it would come back", () =>
  Effect.gen(function* () {
    const { disk, hasTaken, start, steps } = yield* besideDisk(undefined)
    yield* start(...near, "n4")
    yield* hasTaken("Promote n4'")
    disk.freeBytes = 1
    yield* Effect.sleep("20 seconds")
    assert.lengthOf(
      steps().filter((step) => step.includes("prepare")),
      1
    )
  }).pipe(quickly)
)
