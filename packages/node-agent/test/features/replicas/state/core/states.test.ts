/**
 * What follows from the nodes' reports: a replica's state, a group's phase, whether clients may come, and corrections
 * of the registry.
 */
import { assert, it } from "vitest"

import { mayDelete } from "../../../../../src/features/replicas/model/core/lifecycle/mayDelete.ts"
import { knowledgeOf, mayServe } from "../../../../../src/features/replicas/model/core/lifecycle/mayServe.ts"
import { followEntry } from "../../../../../src/features/replicas/operations/core/followEntry.ts"
import { groupPhase } from "../../../../../src/features/replicas/state/core/groupPhase.ts"
import { groupStatusOf } from "../../../../../src/features/replicas/state/core/groupStatus.ts"
import { holdOf } from "../../../../../src/features/replicas/state/core/holds.ts"
import { nodeStatuses } from "../../../../../src/features/replicas/state/nodeStatuses.ts"

const voters = ["n1", "n2", "n3"]
const identity = {
  id: "A",
  token: 1,
  serial: 1,
  epoch: 2,
  voters,
  members: voters,
  addresses: [],
  removed: [],
  discarded: []
}
const spec = { id: "A", replicas: 3, profile: "default" }

const replica = (name, fields = {}, ofRecord = {}) => ({
  group: "g",
  name,
  node: name,
  spec,
  isRunning: true,
  follows: "n1",
  view: { leader: "n1", term: 2, voters, learners: [] },
  record: { name, identity, joined: { id: "A", epoch: 1 }, voters, wanted: 3, ...ofRecord },
  ...fields
})

const snapshotOf = (replicas, { ends = {}, entry = { group: spec }, intents = [], node = {}, retired = [] } = {}) => {
  const nodeOf = (id) => {
    const own = replicas.filter((one) => one.node === id)
    const report = {
      replicas: own,
      records: own.flatMap(({ record }) => record ?? []),
      intents,
      admitted: []
    }
    return [id, { id, state: own.length > 0 ? "up" : "dead", groupReports: new Map([["g", report]]), ...node }]
  }
  const cluster = {
    nodes: new Map([...voters, "n4"].map(nodeOf)),
    wanted: new Map(Object.keys(entry).length === 0 ? [] : [["g", 3]]),
    entries: new Map([["g", entry]]),
    ends: new Map(Object.entries(ends)),
    progressByGroup: new Map(),
    identities: new Map(),
    retired
  }
  return { cluster, status: groupStatusOf("g", cluster) }
}

const [n1, n2, n3] = voters.map((name) => replica(name))
const chain = (fields) => ({ identity: { ...identity, epoch: 3, ...fields } })
const removed = chain({ removed: [{ name: "n4", lastEpoch: 1 }] })
const alone = { view: { leader: "n3", term: 1, voters: ["n3"], learners: [] }, follows: "n3" }
/** The first replica of a later recovery. */
const copy = (ofRecord = {}) =>
  replica(
    "n4",
    { spec: { ...spec, id: "B" }, view: undefined },
    {
      ...chain({ id: "B", serial: 2, voters: ["n4"], members: ["n4"], isRecovered: true }),
      joined: { id: "B" },
      voters: ["n4"],
      ...ofRecord
    }
  )

it.each([
  ["Member, serves", n3],
  ["Member, serves", replica("n3", { record: undefined })],
  ["Member", replica("n3", { isRunning: false })],
  ["Joining", replica("n4"), { intents: [{ name: "n4" }] }],
  ["Removed, deletable", replica("n4", {}, removed)],
  ["Discarded, deletable", replica("n3", {}, chain({ discarded: ["n3"] }))],
  ["Orphaned, removalUnproven", replica("n4")],
  ["Orphaned, laterTerm", replica("n4", {}, { ...removed, term: 9 })],
  ["Quarantined, otherVoters", replica("n3", alone, { hasJumped: true })],
  ["Quarantined, otherVoters", replica("n3", { ...alone, record: undefined })],
  ["Quarantined, otherId", copy({ isDoubtful: true })],
  ["Quarantined, voided", n3, { ends: { A: "voided" } }],
  ["Quarantined, deleted", n3, { ends: { A: "deleted" } }]
])("replica %# is %s", (expected, one, options?) => {
  const { cluster, status } = snapshotOf([n1, n2, one], options)
  const state = status.states.get(one.name)
  const serves = mayServe(one, knowledgeOf(status.replicas, cluster.ends))
  const words = [state._tag, state.reason?._tag, mayDelete(state) && "deletable", serves && "serves"]
  assert.strictEqual(words.filter(Boolean).join(", "), expected)
})

const founding = { entry: { group: { ...spec, founding: { source: "empty", node: "n3" } } } }

it.each([
  ["Unmanaged", [n1], { entry: {} }],
  ["Bootstrapping", [], { ...founding, node: { founding: ["g"] } }],
  ["Stalled", [], founding],
  ["Growing", [replica("n3", alone, { ...chain({ voters: ["n3"] }), wanted: undefined })], founding],
  ["Ready", [n1], founding],
  ["Ready", [], {}],
  ["Recovering", [n1], { node: { copies: [{ group: "g" }] } }]
])("group %# is %s", (expected, replicas, options) => {
  const { cluster, status } = snapshotOf(replicas, options)
  assert.strictEqual(groupPhase(status, cluster), expected)
})

const halfRecovered = {
  entry: { group: { ...spec, id: "B", isRecovering: true, earlier: { ids: ["A", "failed too"], nodes: [] } } }
}

it.each([
  ["a majority shows a missing group", "A", [n1, n2], { entry: {} }],
  ["a minority shows it", undefined, [n1], { entry: {} }],
  ["the majority needs a decommissioned node", undefined, [n1, n2], { entry: {}, retired: ["n2"] }],
  ["its id is known as deleted", undefined, [n1, n2], { entry: {}, ends: { A: "deleted" } }],
  ["a later id was committed", "B", [n1, n2, copy()], { entry: {} }],
  ["the registry has lost a recovery", "B", [copy()], { ends: { A: "voided" } }],
  ["that recovery was voided too", "A", [n1, copy()], { ends: { B: "voided" } }],
  ["an earlier release has recovered it", "B", [copy()], halfRecovered],
  ["an earlier release has failed to", "A", [n1, copy({ voters: undefined })], halfRecovered]
])("if %s, the registry has the id %s", (_, expected, replicas, options) => {
  const snapshot = snapshotOf(replicas, options)
  assert.strictEqual(followEntry({ group: snapshot.status.registered }, snapshot).group?.id, expected)
})

it("a deletion waits for a dead node, but not for one whose decommission is forgotten", () => {
  const none = new Set()
  const decisions = { drained: none, inTurn: none, writtenOff: none, isTakenOut: (id) => id === "n4" }
  const nodes = nodeStatuses({ members: [], earlier: new Set(["n3", "n4"]), decisions })
  const { cluster, status } = snapshotOf([], { entry: {} })
  const entry = { deletions: [{ ids: ["A"], nodes: ["n3", "n4"], voters }] }
  const { deletions } = followEntry(entry, { cluster: { ...cluster, nodes }, status })
  assert.deepStrictEqual(deletions[0].nodes, ["n3"])
})

it("a replica over its limit holds its group back, although the only view is older than its join", () => {
  const tenancy = { maxBytes: 2 ** 20 }
  const { status } = snapshotOf(
    [
      replica("n1", { view: { ...n1.view, voters: ["n1", "n2"] } }),
      replica("n3", { isRunning: false, isOverLimit: true, tenancy, view: undefined })
    ],
    { entry: { group: { ...spec, tenancy } } }
  )
  assert.include(holdOf(status), "exceeded its limit")
})
