/** Agents without keys keep no records, and a reading may lack addresses. */
import { assert, it } from "vitest"

import { confirm, keepingRivals } from "../../../../../src/features/replicas/reconciler/core/confirm.ts"
import { groupReportsOf } from "../../../../../src/features/replicas/state/core/ClusterState.ts"
import { groupStatusOf } from "../../../../../src/features/replicas/state/core/groupStatus.ts"

const voters = ["n1", "n2", "n4"]

/** n4 has replaced n3. */
const replaced = {
  id: "1",
  token: 1,
  serial: 1,
  epoch: 3,
  voters,
  members: voters,
  addresses: ["n1:2", "n2:2", "n4:2"],
  removed: [{ name: "n3", lastEpoch: 1 }],
  discarded: []
}

const viewOf = (names, leader?) => ({ leader, term: 1, voters: names, learners: [] })

/** `views` has an entry for each node that is up. A replica without a view is stopped. */
const snapshotOf = (identity, views) => {
  const nodeOf = (id) => {
    if (!(id in views)) return { id, state: "dead", groupReports: new Map() }
    const view = views[id]
    const replicas = [{ group: "t1", name: id, peerAddress: `${id}:2`, isRunning: view !== undefined, view }]
    return {
      id,
      state: "up",
      groupReports: groupReportsOf(id, { replicas, intents: [], retired: [], admitted: [] })
    }
  }
  const cluster = {
    nodes: new Map(["n1", "n2", "n3", "n4"].map((id) => [id, nodeOf(id)])),
    wanted: new Map([["t1", 3]]),
    progressByGroup: new Map(),
    identities: new Map([["t1", identity]])
  }
  return { cluster, status: groupStatusOf("t1", cluster) }
}

const members = Object.fromEntries(voters.map((name) => [name, viewOf(voters, "n1")]))

const isKeptOnceStopped = (view) => {
  const identity = keepingRivals(replaced, snapshotOf(replaced, { ...members, n3: view }).status)
  return snapshotOf(identity, { ...members, n3: undefined }).status.states.get("n3")._tag !== "Removed"
}

it("a removed replica that has led a cluster of its own keeps its data after it stops", () => {
  assert.isTrue(isKeptOnceStopped(viewOf(["n3"], "n3")))
})

it("a removed replica that was merely away may be deleted", () => {
  assert.isFalse(isKeptOnceStopped(viewOf(["n1", "n2", "n3"])))
  assert.isFalse(isKeptOnceStopped(viewOf(["n1", "n2", "n3"], "n1")))
})

it("a reading without addresses does not make the chain forget that of a dead member", () => {
  const { status, cluster } = snapshotOf(replaced, { n1: members.n1, n2: members.n2 })
  const reading = { leader: "n1", members: voters.map((name) => ({ name, isVoter: true })) }
  assert.deepStrictEqual(confirm(reading, status, cluster, { now: 0, random: 0 }), replaced)
})
