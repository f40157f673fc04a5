/** Two coordinators in a row may each hear only some of a group's nodes. They must not leave its replicas with two ids. */
import { assert, it } from "vitest"

import { isLater, newIdentity } from "../../../../../src/features/replicas/model/core/identity.ts"
import { assignmentsOf } from "../../../../../src/features/replicas/reconciler/core/assignments.ts"
import { confirm, renewingInherited } from "../../../../../src/features/replicas/reconciler/core/confirm.ts"
import { factsOf } from "../../../../../src/features/replicas/reconciler/core/facts.ts"
import { groupReportsOf } from "../../../../../src/features/replicas/state/core/ClusterState.ts"
import { groupStatusOf } from "../../../../../src/features/replicas/state/core/groupStatus.ts"

const voters = ["n1", "n2", "n3"]
const origin = { token: 1, now: 0, random: 0 }
const identity = newIdentity({ voters, members: voters, addresses: [] }, undefined, origin)
const view = { leader: "n1", term: 1, voters, learners: [] }

/** A node is `dead`, of an `earlier` release, `blank`, or has `stored` the id. */
const nodeOf = (id, state) => {
  if (state === "dead") return { id, state, groupReports: new Map() }
  const replicas = [{ group: "t1", name: id, isRunning: true, view }]
  const records = state === "stored" ? [{ group: "t1", name: id, identity }] : []
  const groupReports = groupReportsOf(id, { replicas, records, intents: [], retired: [], admitted: [] })
  return { id, state: "up", keepsRecords: state !== "keyless", groupReports }
}

const snapshotOf = (...states) => {
  const cluster = {
    nodes: new Map(voters.map((id, index) => [id, nodeOf(id, states[index])])),
    wanted: new Map([["t1", 3]]),
    progressByGroup: new Map(),
    identities: new Map()
  }
  return [groupStatusOf("t1", cluster), cluster] as const
}

const joiners = (...states) =>
  assignmentsOf(...snapshotOf(...states)).flatMap(([node, [{ joined }]]) => (joined === undefined ? [] : node))

const firstId = (...states) =>
  confirm({ leader: "n1", members: voters.map((name) => ({ name, isVoter: true })) }, ...snapshotOf(...states), origin)

it("no replica joins an id before a majority of the voters has stored it", () => {
  assert.deepStrictEqual(joiners("stored", "blank", "dead"), [])
  assert.deepStrictEqual(joiners("stored", "stored", "dead"), ["n1", "n2"])
})

it("replicas join an earlier coordinator's id only once it supersedes the ids of all coordinators in between", () => {
  const [status, before] = snapshotOf("stored", "stored", "dead")
  const cluster = { ...before, token: 3 }
  const joinsUnder = (one) =>
    assignmentsOf({ ...status, identity: one }, cluster).some(([, [{ joined }]]) => joined !== undefined)
  assert.isFalse(joinsUnder(identity))

  const renewed = renewingInherited(identity, status, cluster)
  const unheard = newIdentity(identity, undefined, { token: 2, now: 1, random: 1 })
  assert.deepStrictEqual([renewed.id, isLater(renewed, identity), isLater(renewed, unheard)], [identity.id, true, true])
  assert.isFalse(joinsUnder(renewed))
  for (const record of status.records) record.identity = renewed
  assert.isTrue(joinsUnder(renewed))
})

it("an earlier coordinator's id is not renewed while a majority may have stored another", () => {
  const [status, cluster] = snapshotOf("stored", "dead", "dead")
  assert.strictEqual(renewingInherited(identity, status, { ...cluster, token: 3 }), identity)
})

it("agents that keep no records do not keep the others from joining", () => {
  assert.deepStrictEqual(joiners("stored", "keyless", "keyless"), ["n1"])
})

it("a group gets no id while the agents of a majority of its voters may know one", () => {
  assert.include(firstId("blank", "dead", "dead"), "no agent responds on n2 and n3")
  assert.deepStrictEqual(firstId("blank", "blank", "dead"), identity)
})

it("a replica that lists itself was a member, although the chain began after its removal", () => {
  const { replicas } = factsOf({ group: "t1", wanted: 3 }, ...snapshotOf("stored", "stored", "blank"), 0)
  assert.isTrue(replicas.find(({ name }) => name === "n3").wasMember)
})

it("a node that the coordinator has not met yet may know an id too, if its voter's name has a suffix", () => {
  const named = ["n1", "n2.0000000a", "n3.0000000b"]
  const [status, all] = snapshotOf("stored", "dead", "dead")
  const cluster = { ...all, nodes: new Map([["n1", all.nodes.get("n1")]]) }
  const reading = { leader: "n1", members: named.map((name) => ({ name, isVoter: true })) }
  const blank = { ...status, identity: undefined, replicas: [] }
  assert.include(confirm(reading, blank, cluster, origin), "no agent responds on n2 and n3")

  const theirs = { ...identity, voters: named, members: named }
  cluster.nodes.get("n1").groupReports.get("t1").replicas[0].view = { ...view, voters: named }
  const [[, [assignment]]] = assignmentsOf({ ...status, identity: { ...theirs, epoch: 2 } }, cluster)
  assert.isUndefined(assignment.joined)
})
