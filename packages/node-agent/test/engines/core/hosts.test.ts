import { assert, it } from "@effect/vitest"

import { answerStop, isCalled } from "../../../src/engines/core/answerStop.ts"
import { withHostAddresses } from "../../../src/engines/core/hosts.ts"
import { failureDomains } from "../../../src/engines/core/survival.ts"
import { commandsFor } from "../../../src/features/restart/core/commandsFor.ts"
import { nextStep } from "../../../src/features/restart/core/nextStep.ts"
import { nodesOf } from "../../../src/features/restart/core/nodesOf.ts"
import { requestOf } from "../../../src/features/restart/core/requestOf.ts"
import { plainTerms } from "../../features/restart/core/simulatedEngine.ts"
import { membersOn, readingOf } from "../../support/engineReadings.ts"

const on = (hosts, resolved, own = []) =>
  readingOf(withHostAddresses(membersOn(...hosts), new Map(Object.entries(resolved)), own))

const layoutOf = (reading) => failureDomains(reading).map(({ members, name }) => `${name}: ${members.join()}`)

const stopHost = (host, ...readings) =>
  answerStop(
    readings.map((reading, index) => ({ name: `db${index}`, reading })),
    { nodes: [], hosts: [host], zones: [] }
  )

const mixed = on(["10.0.0.1", "kv1", "10.0.0.2", "[fd00:0::1]"], { kv1: ["10.0.0.1", "fd00::1"] })

it("takes a name and its addresses for one host, and other addresses for other hosts", () =>
  assert.deepStrictEqual(layoutOf(mixed), ["10.0.0.2: n3", "kv1: n1,n2,n4"]))

it("takes a name that resolves to loopback for this machine", () => {
  const reading = on(["kv1", "10.0.0.1", "10.0.0.2"], { kv1: ["127.0.1.1"] }, ["10.0.0.1", "172.17.0.1"])
  assert.deepStrictEqual(layoutOf(reading), ["10.0.0.2: n3", "kv1: n1,n2"])
  const local = on(["a", "b"], { a: ["127.0.0.1"], b: ["127.0.0.2"] }, ["10.0.0.1"])
  assert.deepStrictEqual(layoutOf(local), ["a: n1", "b: n2"])
})

it.each(["kv1", "KV1", "10.0.0.1", "fd00::1", "[fd00::1]"])("--host %s selects the whole host", (host) =>
  assert.deepStrictEqual(stopHost(host, mixed).members, ["n1", "n2", "n4"])
)

it("judges each engine on a host, whatever that engine calls it", () => {
  const { reasons } = stopHost("kv1", on(["kv1"], { kv1: ["10.0.0.1"] }), on(["10.0.0.1"], {}))
  assert.match(reasons.join(), /db0: .*db1: /)
})

const hostsIn = (template, by) => [...commandsFor(template, nodesOf(mixed), by).values()].map(([host]) => host)

it("runs a host's command once, and gives a node's command that node's own spelling", () => {
  assert.deepStrictEqual(hostsIn(["{host}"], "host"), ["kv1", "kv1", "10.0.0.2", "kv1"])
  assert.deepStrictEqual(hostsIn(["{host}", "{node}"], "node"), ["10.0.0.1", "kv1", "10.0.0.2", "fd00::1"])
})

const stepBy = (by, reading) => {
  const view = { reading, nodes: nodesOf(reading), draining: [], chooserOf: () => undefined }
  return nextStep(requestOf({ ...plainTerms, by }, { done: [], left: ["n2"] }, view), view)
}

it("refuses by host only where a name that does not resolve stands beside addresses", () => {
  const doubtful = on(["kv1", "10.0.0.1"], { kv1: [] })
  const doubt = "kv1 cannot be resolved, and may be the same host as 10.0.0.1"
  assert.deepStrictEqual(stepBy("host", doubtful), { _tag: "Refuse", reasons: [`${doubt}; restart by node`] })
  assert.deepStrictEqual(stopHost("10.0.0.1", doubtful).reasons, [`${doubt}; name the nodes instead`])
  assert.strictEqual(stepBy("node", doubtful)._tag, "Begin")
  assert.strictEqual(stepBy("host", on(["kv1", "kv2"], { kv1: [], kv2: [] }))._tag, "Begin")
})

it("knows a member that advertises a name by its address and port too", () => {
  const member = { name: "db1:6379", address: "db1:6379", hostAddresses: ["10.0.0.1", "fd00::1"] }
  const [node] = nodesOf({ members: [member], groups: [], findings: [], unchecked: [] })
  const given = ["10.0.0.1:6379", "[fd00::1]:6379", "10.0.0.1:26379"]
  for (const knows of [(one) => isCalled(member, one), (one) => node.aliases.includes(one)])
    assert.deepStrictEqual(given.map(knows), [true, true, false])
})
