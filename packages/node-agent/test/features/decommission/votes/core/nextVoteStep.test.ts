import { assert, it } from "vitest"

import { nextVoteStep } from "../../../../../src/features/decommission/votes/core/nextVoteStep.ts"

const listOf = (ids, moved) => ({ version: 1, peers: [], voters: ids.map((id) => ({ id })), moved })
const fit = (zones) => Object.entries(zones).map(([id, zone]) => ({ id, zone, isFit: true }))
const facts = {
  leader: "a",
  list: listOf(["a", "b", "c"]),
  failing: ["c"],
  overdue: ["c"],
  candidates: fit({ a: "x", b: "y", d: "x", e: "z" }),
  unreachable: [],
  busy: [],
  isPaused: false
}
const vacancy = { list: listOf(["a", "b", "c", "d"], { wanted: 5, former: [] }) }

const moved = { wanted: 3, former: ["e"] }
const crowded = {
  list: listOf(["a", "b", "d"], moved),
  failing: [],
  overdue: [],
  steady: ["e"],
  candidates: [...fit({ a: "x", b: "y", e: "z" }), { id: "d", zone: "x", isFit: true, isSpare: true }]
}
const surplus = { ...crowded, list: listOf(["a", "b", "d", "e"], moved) }

it.each([
  ["returns to its zone by an addition", crowded, { voter: undefined, spare: "e" }],
  ["returns only to a machine that has stayed up", { ...crowded, steady: [] }, { _tag: "None" }],
  ["returns only while all voters work", { ...crowded, failing: ["b"] }, { _tag: "None" }],
  ["stays where an operator has put it", { ...crowded, candidates: facts.candidates }, { _tag: "None" }],
  ["that is surplus leaves the crowded zone", surplus, { voter: "d", spare: undefined }],
  ["that is surplus is not the leader's", { ...surplus, leader: "d" }, { voter: "a" }],
  ["that is surplus is a failed voter's", { ...surplus, failing: ["b"] }, { voter: "b" }],
  ["goes to the zone without a voter", {}, { _tag: "Move", voter: "c", spare: "e" }],
  ["passes over a spare in its turn", { busy: ["e"] }, { spare: "d" }],
  ["stays before replaceAfter", { overdue: [] }, { _tag: "None" }],
  ["stays during its node's turn", { busy: ["c"] }, { _tag: "None" }],
  ["stays during a pause", { isPaused: true }, { problem: "automatic moves are paused" }],
  ["stays while a member does not respond", { unreachable: ["f"] }, { problem: "f did not respond" }],
  ["stays without a fit spare", { candidates: [{ id: "d", isFit: false }] }, { _tag: "Blocked" }],
  ["stays while most voters fail", { failing: ["a", "c"] }, { remedy: "repair a and c" }],
  ["of the leader needs another leader", { leader: "c" }, { _tag: "Resign" }],
  ["waits until a vacancy is filled", vacancy, { voter: undefined, spare: "e" }],
  ["that is vacant is filled during a pause", { ...vacancy, isPaused: true }, { _tag: "Move" }]
])("a vote %s", (_, changed, expected) =>
  assert.deepInclude(nextVoteStep({ ...facts, ...changed }) ?? { _tag: "None" }, expected)
)
