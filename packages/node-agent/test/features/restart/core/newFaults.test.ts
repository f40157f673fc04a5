import { assert, it } from "@effect/vitest"

import { sampleOf } from "../../../../src/features/restart/core/checkData.ts"
import { nextStep } from "../../../../src/features/restart/core/nextStep.ts"
import { nodesOf } from "../../../../src/features/restart/core/nodesOf.ts"
import { requestOf } from "../../../../src/features/restart/core/requestOf.ts"
import { groupOf, membersOn, readingOf } from "../../../support/engineReadings.ts"
import { plainTerms } from "./simulatedEngine.ts"

const members = membersOn("a", "b", "c", "d")
const group = groupOf("db", { n1: "current", n2: "current", n3: "current" })

const viewOf = (findings = [], more = {}) => {
  const reading = { ...readingOf(members, group), findings, ...more }
  return { reading, nodes: nodesOf(reading), draining: [], chooserOf: () => undefined }
}

const problem = (member, more = {}) => ({
  code: "x.full",
  level: "problem",
  members: [member],
  summary: "full",
  ...more
})

/** The step after the turn of n3. The first view is from before the restart, and the others are 20 s apart. */
const stepAfter = ([first, ...views], ignored = [], left = ["n2"]) => {
  const request = requestOf({ ...plainTerms, ignored }, { done: ["n3"], left }, first)
  const samples = views.map((view, index) => sampleOf(view, 20_000 * index))
  return nextStep({ ...request, samples, hasTakenTurn: true }, views.at(-1))._tag
}

const lasting = (view) => [view, view, view]

it("waits for a new problem to pass, and stops if it lasts", () => {
  const well = viewOf()
  const full = viewOf([problem("n3")])
  assert.deepStrictEqual(
    [[full], [full, full, well], [full, well, full, full], lasting(full)].map((views) => stepAfter([well, ...views])),
    ["Wait", "Begin", "Wait", "Abort"]
  )
})

it("stops when a member has vanished", () =>
  assert.strictEqual(stepAfter([viewOf(), ...lasting(viewOf([], { members: members.slice(0, 3) }))]), "Abort"))

it.each([
  ["Begin", "was there before", [problem("n3")], viewOf([problem("n3")])],
  ["Abort", "was only at another member", [problem("n2")], viewOf([problem("n2"), problem("n3")])],
  ["Abort", "was only a note", [problem("n3", { level: "note" })], viewOf([problem("n3")])],
  [
    "Begin",
    "has moved with the leadership",
    [problem("n1")],
    viewOf([problem("n3")], { groups: [{ ...group, leader: "n3" }] })
  ],
  ["Begin", "any upgrade causes", [], viewOf([problem("n3", { level: "note", problemAfterMillis: 86_400_000 })])],
  ["Begin", "only clients cause", [], viewOf([problem("n3", { level: "outage", atStop: "tolerated" })])],
  ["Wait", "is a long sync", [], viewOf([problem("n3", { cause: "loading" })])]
])("the step is %s after a problem that %s", (step, _, before, after) =>
  assert.strictEqual(stepAfter([viewOf(before), ...lasting(after)]), step)
)

const stepWith = (more) => stepAfter([viewOf(), ...lasting(viewOf([problem("n3", more)]))], ["x.full"])

it("--ignore accepts a new problem, unless it concerns a replica's data", () => {
  assert.deepStrictEqual([{}, { impairs: "copy" }].map(stepWith), ["Begin", "Abort"])
})

it("a difference that a rolling change causes is judged only after the last turn", () => {
  const views = [viewOf(), ...lasting(viewOf([problem("n3", { isJudgedLast: true })]))]
  assert.deepStrictEqual([stepAfter(views), stepAfter(views, [], [])], ["Begin", "Abort"])
})
