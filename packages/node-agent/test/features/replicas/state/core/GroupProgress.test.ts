import { assert, it } from "vitest"

import { crashedStep } from "../../../../../src/features/replicas/reconciler/takeStep.ts"
import {
  afterStep,
  backOff,
  blamedReplicas,
  timeoutFactorAfter
} from "../../../../../src/features/replicas/state/core/GroupProgress.ts"

const limits = (seconds: number) => ({ now: seconds * 1000, pollMillis: 10_000, giveUpMillis: 100_000 })
const waiting = {
  kind: "Wait",
  summary: "waiting",
  isDone: false,
  mayAct: true,
  hadPlan: false,
  moving: ["new"],
  replicas: []
}

/** The track after one result every 10 s. */
const after = (count: number, resultAt: (index: number) => object) =>
  Array.from({ length: count }).reduce(
    (progress, _, index) => afterStep(progress, { ...waiting, ...resultAt(index) }, limits(10 * index)),
    undefined
  )

const behind = (entriesBehind: number) => ({
  summary: `waiting (${entriesBehind} entries behind)`,
  reading: { members: [{ name: "new", answers: true, entriesBehind }] }
})

it("gives a move up only when it has made no progress for long", () => {
  assert.deepStrictEqual(after(30, (index) => behind(100 - index)).givenUp, [])
  assert.deepStrictEqual(after(30, () => ({ mayAct: false })).givenUp, [])
  assert.deepStrictEqual(after(10, (index) => behind(100 + index)).givenUp, [])
  assert.deepStrictEqual(after(11, (index) => behind(100 + index)).givenUp, ["new"])
})

const putOff = (change: string) => after(1, () => ({ kind: "Change", sent: { change, outcome: "NotYet" } })).dueAt

it("waits 2 s before it repeats a removal that the engine has put off, and less for another change", () => {
  assert.deepStrictEqual([putOff("Remove"), putOff("Promote")], [2000, 200])
})

it("gives a move up whose replica crashes after each start", () => {
  const start = { kind: "Host", summary: "start", isDone: true }
  assert.deepStrictEqual(after(9, (index) => (index % 2 === 0 ? start : {})).givenUp, ["new"])
})

it("gives a move up although some of its steps throw", () => {
  const groups = new Map([["acme", { intents: [{ name: "new" }] }]])
  const crashed = crashedStep({ group: "acme", mayAct: true }, { groups }, new Error("a bug"))
  assert.deepStrictEqual(after(13, (index) => (index % 2 === 0 ? {} : crashed)).givenUp, ["new"])
})

const reworded = (index) => ({ kind: "Blocked", summary: `the disk has ${index} errors` })
const removal = (index) => ({ kind: "Change", sent: { change: "Remove", member: `m${index}` } })

it("counts a new step as progress, and not a new sentence about the same step", () => {
  assert.deepStrictEqual(after(11, reworded).givenUp, ["new"])
  assert.deepStrictEqual(after(30, removal).givenUp, [])
})

const old = (answers: boolean) => ({ reading: { members: [{ name: "old", answers }] } })

it("counts a member's downtime anew after it has responded, or after a long time without a reading", () => {
  assert.strictEqual(after(9, (index) => old(index === 3)).unreachableSince.get("old"), 40_000)
  assert.strictEqual(after(9, (index) => (index === 3 ? {} : old(false))).unreachableSince.get("old"), 0)
  assert.strictEqual(after(9, (index) => (index % 8 === 0 ? old(false) : {})).unreachableSince.get("old"), 80_000)
})

it("avoids a node for twice as long each time that it fails again", () => {
  let backoff
  const ends = [0, 5, 10, 30, 70, 150, 1000].map(
    (at) => (backoff = backOff(backoff, "", limits(at))).untilMillis / 1000
  )
  assert.deepStrictEqual(ends, [10, 10, 30, 70, 150, 250, 1010])
})

it("blames only the node whose step has failed when two moves are given up together", () => {
  const start = { kind: "Host", host: { order: { _tag: "Start", name: "a" } }, moving: ["a", "b"] }
  const [before, progress] = [4, 5].map((count) => after(count, () => start))
  assert.deepStrictEqual(progress.givenUp, ["a", "b"])
  assert.deepStrictEqual(blamedReplicas(before, progress), ["a"])
  assert.deepStrictEqual(blamedReplicas(progress, progress), [])
})

const holding = (sizeBytes: number) => ({ replicas: [{ name: "new", sizeBytes }] })

it("leaves a copy to finish while it grows, but not one that starts over or is stuck for another reason", () => {
  assert.deepStrictEqual(after(30, holding).givenUp, [])
  assert.deepStrictEqual(after(15, (index) => holding(index % 4)).givenUp, ["new"])
  assert.deepStrictEqual(after(11, (index) => ({ ...holding(index), kind: "Blocked" })).givenUp, ["new"])
})

const next = (factor, result) =>
  timeoutFactorAfter(
    factor,
    after(10, () => result),
    after(11, () => result)
  )

it("gives the next copy twice as long, until a move finishes", () => {
  assert.deepStrictEqual(
    [1, 2, 16].map((factor) => next(factor, {})),
    [2, 4, 16]
  )
  assert.strictEqual(next(2, { kind: "Blocked" }), 2)
  assert.strictEqual(next(4, { kind: "Host", host: { order: { _tag: "Finish" } }, moving: [] }), 1)
})

const pauseAfter = (...outcomes: Array<boolean>) =>
  after(outcomes.length, (index) => ({ ...removal(0), isDone: outcomes[index] })).dueAt - 10_000 * (outcomes.length - 1)

it("goes on at once after a step that was first refused, and pauses if the same step is carried out again", () => {
  assert.strictEqual(pauseAfter(false, false, false, true), 0)
  assert.strictEqual(pauseAfter(false, false, true, true), 1000)
  assert.strictEqual(pauseAfter(false, true, false, true), 1000)
})
