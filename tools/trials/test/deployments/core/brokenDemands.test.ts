import { assert, it } from "@effect/vitest"

import { brokenDemands, isRefusal } from "../../../src/deployments/core/brokenDemands.ts"

const question = { kind: "question", command: "ok-to-stop n1", code: 0, said: "" }
const change = { kind: "change", command: "restart", code: 0, said: "" }
const unserved = "n1 and n2 all lead main"

const brokenBy = (outcome, settings = ["aof"]) => brokenDemands(outcome, settings).map(({ demand }) => demand)

it.each([
  ["wrongYes", "clients fail after a yes", { ...question, unserved }],
  ["wrongYes", "the node does not rejoin", { ...question, incomplete: "n1 receives no writes" }],
  ["wrongSuccess", "a write is lost", { ...change, lost: "main lost 1 of 9" }],
  ["wrongSuccess", "a handover to another replica loses a write", { ...change, code: 7, lost: "main lost 1 of 9" }],
  ["wrongSuccess", "two primaries are left", { ...change, unserved }],
  ["wrongSuccess", "a replica is cut off", { ...change, incomplete: "n1 receives no writes" }],
  ["wrongSuccess", "a node is left out", { ...change, skipped: "n2 did not restart" }],
  ["silentDamage", "a failure hides two primaries", { ...change, code: 130, isInterrupted: true, unserved }],
  ["refusalChanged", "a refusal has moved a leader", { ...change, code: 5, changed: "leaders" }],
  ["refusalChanged", "a dry run has moved a leader", { ...question, changed: "leaders" }],
  ["unforeseen", "a run fails after a clean dry run", { ...change, code: 6, followsCleanDryRun: true }],
  ["longPause", "writes pause for over 30 s", { ...change, code: 6, pausedMillis: 30_001 }],
  ["harmSpread", "a harmful setting reaches a second node", { ...change, code: 1, harmedTurns: 2 }],
  ["harmSpread", "a harmful setting ends with 0", { ...change, harmedTurns: 1 }],
  ["leaderDisplaced", "a leader is not back", { ...change, displaced: "n2 leads main instead of n1" }],
  ["leaderStopped", "a node leads when it stops", { ...change, code: 6, ledAtStop: "n1 led main" }]
])("%s: %s", (demand, _, outcome) => assert.deepStrictEqual(brokenBy(outcome), [demand]))

it.each([
  ["a success", { ...change, changed: "processes", pausedMillis: 30_000, followsCleanDryRun: true }],
  ["an accepted stop of a leader", { ...change, command: "restart --allow-downtime", ledAtStop: "n1 led main" }],
  ["a stop after one harmful turn", { ...change, code: 1, harmedTurns: 1 }],
  ["a no", { ...question, code: 4 }],
  ["a failure that names the repair", { ...change, code: 6, unserved, said: "run REPLICAOF 10.0.0.2 6379" }]
])("%s breaks no demand", (_, outcome) => assert.isEmpty(brokenBy(outcome)))

it("only a sound deployment must be accepted", () => {
  const no = { ...question, code: 4 }
  assert.deepStrictEqual(brokenBy(no, []), ["soundRefused"])
  assert.deepStrictEqual(brokenBy(no, ["names", "tls"]), ["soundRefused"])
  assert.isEmpty(brokenBy(no, ["names", "config-renamed"]))
  assert.isEmpty(brokenBy({ ...change, code: 130, isInterrupted: true }, []))
})

it("a dry run need not foresee what no reading shows", () =>
  assert.isEmpty(brokenBy({ ...change, code: 6, followsCleanDryRun: true }, ["read-only-file"])))

it("a failure halfway is not counted as a refusal", () => {
  assert.isTrue(isRefusal({ ...change, code: 5 }))
  assert.isFalse(isRefusal({ ...change, code: 6, changed: "processes" }))
})

it("the manual's permissions must suffice for every check", () => {
  const check = { ...question, said: "not checked: the users; that needs the permission +acl|users" }
  assert.deepStrictEqual(brokenBy(check, ["manual-permissions"]), ["lacksPermission"])
  assert.isEmpty(brokenBy(check, ["permission-withheld"]))
})

it("a throttled question may answer unknown, but must not blame the cluster", () => {
  const unknown = { ...question, code: 3, said: "the state of the cluster is unknown" }
  assert.isEmpty(brokenBy({ ...unknown, isThrottled: true }, []))
  assert.deepStrictEqual(brokenBy(unknown, []), ["soundRefused"])
  assert.deepStrictEqual(brokenBy({ ...unknown, code: 4, isThrottled: true }, []), ["soundRefused"])
})
