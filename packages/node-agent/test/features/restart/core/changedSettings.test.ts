import { assert, it } from "@effect/vitest"

import { readAllSettings, settingsOf } from "../../../../src/engines/valkey/driver/core/allSettings.ts"
import { changedSettings } from "../../../../src/features/restart/core/changedSettings.ts"
import { nextStep } from "../../../../src/features/restart/core/nextStep.ts"
import { nodesOf } from "../../../../src/features/restart/core/nodesOf.ts"
import { requestOf } from "../../../../src/features/restart/core/requestOf.ts"
import { groupOf, membersOn, readingOf } from "../../../support/engineReadings.ts"
import { plainTerms } from "./simulatedEngine.ts"

const usual = {
  appendfsync: "everysec",
  appendonly: "no",
  maxmemory: "0",
  "maxmemory-policy": "noeviction",
  "min-replicas-to-write": "0",
  requirepass: "",
  save: "3600 1"
}

const viewOf = (runId, config) => {
  const [n1, ...others] = membersOn("a", "b", "c")
  const settings = settingsOf({ config: readAllSettings(Object.entries({ ...usual, ...config }).flat()) })
  const group = groupOf("db", { n1: "current", n2: "current", n3: "current" })
  const reading = readingOf([{ ...n1, runId, ...settings }, ...others], group)
  return { reading, nodes: nodesOf(reading), draining: [], chooserOf: () => undefined }
}

/** What the restart says and does after the turn of n1. */
const after = (before, now, terms = {}, left = ["n2"]) => {
  const first = viewOf("old", before)
  const view = viewOf("new", now)
  const request = {
    ...requestOf({ ...plainTerms, ...terms }, { done: ["n1"], left }, first),
    hasTakenTurn: true,
    stoppedMembers: [first.reading.members[0]]
  }
  return {
    said: changedSettings(request, view.reading).map(({ sentence }) => sentence),
    step: nextStep(request, view)._tag
  }
}

it.each([
  [{ appendonly: "yes" }, {}],
  [{ appendonly: "yes", appendfsync: "always" }, { appendonly: "yes" }],
  [{}, { save: "" }],
  [{ save: "3600 1 60 100" }, {}],
  [{}, { maxmemory: "1000" }],
  [{ maxmemory: "1000" }, { maxmemory: "1000", "maxmemory-policy": "allkeys-lru" }],
  [{ "min-replicas-to-write": "1" }, {}],
  [{ requirepass: "s3cret" }, {}]
])("stops when %j has become %j, also after the last turn, unless that is accepted", (before, now) => {
  assert.strictEqual(after(before, now).step, "Abort")
  assert.strictEqual(after(before, now, {}, []).step, "Abort")
  assert.strictEqual(after(before, now, { acceptsUnsafeSettings: true }).step, "Begin")
  assert.strictEqual(after(now, before).step, "Begin")
  assert.notInclude(after(before, now).said.join(), "s3cret")
})

it.each([
  [{ "notify-keyspace-events": "xE" }, { "notify-keyspace-events": "" }],
  [{}, { "maxmemory-policy": "allkeys-lru" }],
  [{ appendonly: "yes" }, { appendonly: "yes", save: "" }]
])("only names the change from %j to %j", (before, now) => {
  const { said, step } = after(before, now)
  assert.deepStrictEqual([said.length, step], [1, "Begin"])
})

it("ignores a failover, and a setting that only one version has", () =>
  assert.deepStrictEqual(after({ replicaof: "", old: "1" }, { replicaof: "b 6379", added: "1" }).said, []))
