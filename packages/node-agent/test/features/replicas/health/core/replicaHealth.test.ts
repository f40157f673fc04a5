import { whyPassedOver } from "@coterie/election/rules"
import { assert, it } from "@effect/vitest"

import { withHealth } from "../../../../../src/features/replicas/health/core/withHealth.ts"
import {
  isolationMillis,
  isUsable,
  replicaHealth
} from "../../../../../src/features/replicas/model/core/replicaHealth.ts"
import { portAction } from "../../../../../src/features/replicas/reconciler/core/wantedPorts.ts"

const well = { isRunning: true, isIsolated: false, view: {}, exits: { count: 2 } }
// Each observation also has the symptoms of the ones before it.
const unstable = { ...well, exits: { count: 3, last: "SIGKILL" } }
const unread = { ...unstable, view: undefined }
const isolated = { ...unread, isIsolated: true }
const hung = { ...isolated, hang: "process" }
const down = { ...hung, isRunning: false }

const portOf = (health, more = {}) =>
  portAction({ health, isMajorityDamaged: false, busyMillis: 0, isReady: true, ...more })

it.each([
  ["damaged", "drain", false, down, { reason: "corrupt" }],
  // The host gives no route to a replica without a process.
  ["down", "open", false, down, undefined],
  ["hung", "drain", false, hung, undefined],
  ["hung", "drain", false, { ...well, hang: "disk" }, undefined],
  ["isolated", "drain", false, isolated, undefined],
  ["unknown", "open", true, unread, undefined],
  ["unknown", "open", true, { ...well, isIsolated: undefined }, undefined],
  ["unstable", "open", true, unstable, undefined],
  ["healthy", "open", true, well, undefined]
])("%s: its port gets %s, and a backup %s", (state, action, mayBackUp, ...evidence) => {
  const health = replicaHealth(...evidence)
  assert.deepStrictEqual([health.state, portOf(health).action, isUsable(health)], [state, action, mayBackUp])
})

it("only the closure of an isolated replica ends with its agent", () => {
  assert.isNumber(portOf({ state: "isolated" }).reopenAfterMillis)
  assert.isUndefined(portOf({ state: "damaged" }, { busyMillis: 5 }).reopenAfterMillis)
})

it("ports stay open when a majority is damaged", () => {
  assert.strictEqual(portOf({ state: "damaged" }, { isMajorityDamaged: true }).action, "open")
})

it("isolation takes 10 s, and at least three election timeouts", () =>
  assert.deepStrictEqual([undefined, 1000, 5000].map(isolationMillis), [10_000, 10_000, 15_000]))

it.each([
  ["damaged", "damaged", false],
  ["hung", "healthy", false],
  ["unstable", "healthy", false],
  ["unstable", "damaged", true],
  ["unknown", "healthy", true],
  ["healthy", "healthy", true]
])("a voter that is %s, beside one that is %s, gets a handover: %s", (b, c, expected) => {
  const copies = ["a", "b", "c"].map((member) => ({ member, canLead: true, state: "current" }))
  const groups = [{ kind: "group", name: "g", leader: "a", copies }]
  const reading = withHealth({ groups, findings: [] }, new Map(), ({ name }) => ({
    state: { a: "healthy", b, c }[name]
  }))
  assert.strictEqual(whyPassedOver(reading, reading.groups[0], "b") === undefined, expected)
})
