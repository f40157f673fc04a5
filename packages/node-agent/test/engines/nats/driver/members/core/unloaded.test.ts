import { assert, it } from "@effect/vitest"

import { unloadedAt } from "../../../../../../src/engines/nats/driver/members/core/unloaded.ts"

const report = (name: string, ...errors: Array<string>) => ({
  server: { name },
  data: { errors: errors.map((error) => ({ error })) }
})
const orders = {
  name: "APP/ORDERS",
  copiesWanted: 1,
  holders: [],
  goodHolders: [],
  candidates: [],
  isMoving: false
}
const withErrors = (errors: Array<string>, set = orders) =>
  unloadedAt("n1", [set], { health: [report("n1", ...errors), report("n2", "anything")], unserved: [] })
const needsOf = (evidence) => unloadedAt("n1", [], evidence).unchecked?.map(({ needs }) => needs)
const nothing = { unloadedSets: [], unchecked: [] }

it("a stream or an account that the server has not loaded is named", () => {
  const errors = [
    "JetStream stream 'APP > SOLO' is not current: stream not found",
    'JetStream can not lookup account "OTHER": account missing'
  ]
  assert.deepStrictEqual(withErrors(errors), {
    unloadedSets: ["APP/SOLO", "the streams of account OTHER"],
    unchecked: []
  })
})

it("replicas that catch up or move are no obstacle", () => {
  const behind = [
    "JetStream stream 'APP > ORDERS' is not current: stream not found",
    "JetStream consumer 'APP > ORDERS > worker' is not current: group node unhealthy"
  ]
  assert.deepStrictEqual(withErrors(behind), nothing)
  const moving = ["JetStream consumer 'APP > ORDERS > worker' is not current: consumer not found"]
  assert.deepStrictEqual(withErrors(moving, { ...orders, isMoving: true }), nothing)
})

it.each([
  "JetStream is still recovering meta layer",
  "failed to be ready for connections after 1ms: server",
  "JetStream consumer 'APP > ORDERS > worker' is not current: consumer not found",
  "the words of a later version"
])("the streams are unchecked after the error: %s", (error) => {
  assert.include(withErrors([error]).unchecked?.[0]?.needs, error)
})

it("a health check or a list that is denied or late leaves the server unchecked", () => {
  assert.deepStrictEqual(needsOf({ health: { needs: "HEALTHZ" }, unserved: { needs: "NAMES" } }), ["HEALTHZ", "NAMES"])
  assert.deepStrictEqual(needsOf({ health: [report("n2")], unserved: [] }), ["a response from n1 to its health check"])
})

it("a listed stream that no server serves counts against each server that does not deny holding it", () => {
  const health = [report("n1"), report("n2", 'JetStream stream "NEW" not found on account "APP"')]
  const at = (server: string) =>
    unloadedAt(server, [], { health: [], unserved: [{ name: "APP/NEW", health }] }).unloadedSets
  assert.deepStrictEqual(["n1", "n2", "n3"].map(at), [["APP/NEW"], [], ["APP/NEW"]])
})
