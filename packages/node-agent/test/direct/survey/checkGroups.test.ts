import { assert, it } from "vitest"

import { checkGroups } from "../../../src/direct/survey/checkGroups.ts"
import { groupOf, membersOn, readingOf } from "../../support/engineReadings.ts"

const healthy = readingOf(membersOn("a", "b", "c"), groupOf("db", { n1: "current", n2: "current", n3: "current" }))

it.for([
  ["TimedOut", ["engine.unreadable"]],
  ["Unauthorized", []]
] as const)("a sound reading, while every node's list of groups is %s", ([kind, codes]) => {
  const nodes = ["n1", "n2", "n3"].map((name) => ({
    name,
    url: name,
    groups: [],
    problem: { kind, detail: "" },
    probes: [],
    links: []
  }))
  const { reading } = checkGroups({ kind: { title: "NATS" }, url: "nats://n1" }, nodes, healthy, new Map())
  assert.deepStrictEqual(
    reading.findings.map(({ code }) => code),
    [...codes]
  )
})

it("a node that lists no groups is called unread only if the engine has some", () => {
  const problem = { kind: "Unavailable", detail: "no responder" } as const
  const nodes = [{ name: "n1", url: "n1", groups: [], problem, probes: [], links: [] }]
  const unmeasuredIn = (reading) =>
    checkGroups({ kind: { title: "NATS" }, url: "nats://n1" }, nodes, reading, new Map()).unmeasured
  assert.lengthOf(unmeasuredIn(healthy), 1)
  assert.isEmpty(unmeasuredIn({ ...healthy, groups: [] }))
})
