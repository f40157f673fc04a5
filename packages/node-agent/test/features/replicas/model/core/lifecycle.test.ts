/** A replica's lifecycle as its node sees it. `state/core/states.test.ts` has the coordinator's view. */
import { assert, it } from "vitest"

import {
  decodeLocalStates,
  toCancelled,
  toRetired,
  toStage
} from "../../../../../src/features/replicas/model/core/lifecycle/codec.ts"
import {
  proofByDeletedGroup,
  proofByFailedFounding,
  proofByOrder,
  proofByTombstone,
  proofByUncommittedCopy
} from "../../../../../src/features/replicas/model/core/lifecycle/mayDelete.ts"
import { isBarred } from "../../../../../src/features/replicas/model/core/lifecycle/mayServe.ts"
import { isLeftBehind, mayResume } from "../../../../../src/features/replicas/model/core/lifecycle/mustStop.ts"
import { acceptsOrder } from "../../../../../src/features/replicas/model/core/lifecycle/orders.ts"

const named = { group: "g", name: "n1" }
const replica = { ...named, isRunning: false, spec: { id: "A" } }

const member = { intents: [], retired: [] }
const joining = (stage) => ({ ...member, intents: [{ ...named, stage }] })
const cancelled = { ...member, retired: [{ ...named, mayRun: true }] }
const retired = { ...member, retired: [named] }

const orders = {
  ...Object.fromEntries(
    ["Prepare", "StopLearner", "NoteVote", "Finish", "Cancel", "Retire", "Destroy"].map((_tag) => [_tag, { _tag }])
  ),
  StartLearner: { _tag: "Start", role: "learner" },
  StartVoter: { _tag: "Start", role: "voter" }
}

it.each([
  ["Member", "Prepare Retire", member],
  ["Member", "Prepare Retire", { ...member, retired: [{ ...named, group: "other" }] }],
  ["Joining", "Prepare Finish Cancel StartLearner", joining("prepared")],
  ["Joining", "StopLearner NoteVote Finish Cancel StartLearner StartVoter", joining("learner")],
  ["Joining", "Finish Cancel StartVoter", joining("caughtUp")],
  ["Joining", "Finish Cancel StartVoter", joining("voter")],
  ["Cancelled", "Retire Destroy StartVoter", cancelled],
  ["Retired", "Retire Destroy StartVoter", retired]
])("stored replica %# is %s, and accepts %s", (tag, accepted, records) => {
  const state = decodeLocalStates(records)(named)
  assert.strictEqual(state._tag, tag)
  assert.strictEqual(
    Object.keys(orders)
      .filter((name) => acceptsOrder(state, orders[name]))
      .join(" "),
    accepted
  )
})

it("stores each state as earlier releases read it", () => {
  assert.deepStrictEqual(toCancelled(named, "Cancelled")(joining("learner")), cancelled)
  assert.strictEqual(JSON.stringify(toRetired(named)(cancelled)), JSON.stringify(retired))
  assert.deepStrictEqual(toStage(named, "voter")(retired), member)
})

const order = { token: 1, differs: false }
const discarded = { ...retired, records: [{ ...named, identity: { discarded: ["n1"] } }] }
const ready = { wanted: 3 }
const tombstones = (ids) => ({ deleted: [], abandoned: [], ...ids })
const ended = (how) => new Map([["A", how]])

it.each([
  ["an order for a retired replica", "deletes redundant", proofByOrder(replica, retired, order)],
  ["an order for a discarded replica", "deletes", proofByOrder(replica, discarded, order)],
  ["an order for a replica that differs", "deletes", proofByOrder(replica, retired, { ...order, differs: true })],
  ["an order for a running replica", "keeps", proofByOrder({ ...replica, isRunning: true }, retired, order)],
  ["an order for a member", "keeps", proofByOrder(replica, member, order)],
  ["an order for a joining replica", "keeps", proofByOrder(replica, joining("learner"), order)],
  ["a tombstone", "deletes", proofByTombstone(replica, ready, tombstones({ deleted: ["A"] }))],
  ["the tombstone of another id", "keeps", proofByTombstone(replica, ready, tombstones({ deleted: ["B"] }))],
  ["a voided id", "keeps", proofByTombstone(replica, ready, tombstones({ voided: ["A"] }))],
  ["an abandoned creation", "deletes", proofByTombstone(replica, {}, tombstones({ abandoned: ["A"] }))],
  ["an abandoned id that was ready", "keeps", proofByTombstone(replica, ready, tombstones({ abandoned: ["A"] }))],
  ["a learner's deleted id", "deletes", proofByDeletedGroup(replica, joining("learner"), ended("deleted"))],
  ["a learner's voided id", "keeps", proofByDeletedGroup(replica, joining("learner"), ended("voided"))],
  ["a new voter's deleted id", "keeps", proofByDeletedGroup(replica, joining("voter"), ended("deleted"))],
  ["a member's deleted id", "keeps", proofByDeletedGroup(replica, member, ended("deleted"))],
  ["its failed founding", "deletes", proofByFailedFounding(replica, named)],
  ["another replica's failed founding", "keeps", proofByFailedFounding(replica, { ...named, name: "n2" })],
  ["giving up a pending copy", "deletes redundant", proofByUncommittedCopy(replica, { copies: [named] })],
  ["giving up a committed copy", "keeps", proofByUncommittedCopy(replica, { copies: [] })]
])("%s %s data", (_, expected, proof) => {
  assert.strictEqual(proof === undefined ? "keeps" : proof.isRedundant ? "deletes redundant" : "deletes", expected)
})

it.each([
  [false, undefined],
  [true, { isDoubtful: true }],
  [true, { hasJumped: true, identity: {} }],
  [false, { hasJumped: true }]
])("record %# bars its replica: %s", (expected, record) => assert.strictEqual(isBarred(record), expected))

const recovered = { id: "B", members: ["n2"], isRecovered: true }
const oldRecord = { isDoubtful: true, identity: recovered, joined: { id: "A" } }

it.each([
  ["a recovery has left it behind", true, oldRecord, recovered],
  ["its node has not barred it yet", false, { ...oldRecord, isDoubtful: undefined }, recovered],
  ["no recovery began the new chain", false, oldRecord, { ...recovered, isRecovered: undefined }],
  ["the new chain lists it", false, oldRecord, { ...recovered, members: ["n1"] }]
])("if %s, a replica must stop: %s", (_, expected, record, identity) => {
  const running = { ...replica, isRunning: true, record }
  assert.strictEqual(isLeftBehind(running, { identity, conflicts: new Map() }), expected)
})

it.each([
  ["a member", true, {}],
  ["a cancelled replica", true, { state: { _tag: "Cancelled" } }],
  ["a retired replica", false, { state: { _tag: "Retired" } }],
  ["a replica that another restore holds", false, { isHeld: true }],
  ["a replica of a voided id", false, { ends: ended("voided") }]
])("after a failed restore, %s runs again: %s", (_, expected, known) => {
  const usual = { ends: new Map(), isHeld: false, state: { _tag: "Member" } }
  assert.strictEqual(mayResume(replica, { ...usual, ...known }), expected)
})
