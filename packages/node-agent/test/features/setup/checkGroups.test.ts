import { assert, it } from "vitest"

import { checkGroups } from "../../../src/features/setup/check/checkGroups.ts"
import { groupOf, membersOn, readingOf } from "../../support/engineReadings.ts"

const healthy = readingOf(
  membersOn("a", "b", "c"),
  groupOf("db", { n1: "current", n2: "current", n3: "current" })
)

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
