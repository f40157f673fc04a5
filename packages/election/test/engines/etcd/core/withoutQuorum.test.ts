/** Remedies and causes where a member is missing from the quorum. */
import { assert, it } from "@effect/vitest"

import { stateOf, withoutStatus } from "../../../../src/engines/etcd/core/EtcdState.ts"
import type { EtcdState } from "../../../../src/engines/etcd/EtcdSurvey.ts"
import { faultsIn, surveyOf } from "../../../support/inspections.ts"
import { readEtcd, recordedEtcd } from "../../../support/recordedEtcd.ts"

const { members, n2, n3, read, status } = recordedEtcd("etcd-3.7")

it("names the forced restart when the addition of a second member has cost the quorum", () => {
  const listed = [members[0], { ...members[1], name: n2, origin: undefined }]
  const state = stateOf(
    { ...status, id: members[0].id, leader: undefined },
    { members: listed, metrics: undefined },
    { isConfirmed: false, revision: undefined }
  )
  const [finding] = readEtcd(surveyOf(members.slice(0, 1), () => state, {})).findings
  assert.include(finding?.remedy, "data directory of n1, and restart it once with --force-new-cluster")
})

const cut = (state: EtcdState) => ({ ...state, links: new Map([[n3, { cause: "unknown", detail: "" }]]) })

it.each([
  ["blames the firewall if the other members cannot reach it either", { n1: cut, n2: cut }, true],
  ["blames nothing that only Coterie cannot reach", {}, false]
])("of a silent member whose peer port takes no connection, %s", (_, others, isBlamed) => {
  const faults = faultsIn(read({ ...others, n3: "timedOut" }, false, { state: "blocked" }))
  assert.strictEqual(faults.includes("etcd.peerPortClosed problem n3"), isBlamed)
})

it.each([
  [7, "etcd.slowDisk problem n3"],
  [6, "etcd.stalled problem n3"]
])(
  "blames the disk of a member without a status only if its 6 stalls among months of syncs rise: %d",
  (stalled, fault) => {
    const [syncs, laterSyncs] = [6, stalled].map((slow) => ({ count: 9_000_000 + slow, slow, stalled: slow }))
    const reading = read({
      n3: ({ metrics }) => withoutStatus({ ...metrics, hasLeader: true, isLeader: false, syncs, laterSyncs }, members)
    })
    assert.deepStrictEqual(faultsIn(reading), [fault, "n3 unknown"])
  }
)
