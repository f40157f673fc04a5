import { expect, it } from "vitest"

import { clusterView } from "../../../../src/engine/raft/core/clusterView.ts"

const member = (id: string, origin = `http://${id}`) => ({
  id,
  name: id,
  isVoter: true,
  peerAddress: id,
  origin
})

it("a member that announces an unknown name is silent, though it still answers at its remembered address", () => {
  const members = [member("a"), member("b", "http://gone")]
  const answers = ["a", "b"].map((id) => {
    const state = { id, members, leader: "a", log: { term: 1, committed: 1, applied: 1 }, links: new Map() }
    return { origin: `http://${id}`, first: state, last: state }
  })
  const silence = { cause: "nameNotFound", detail: "ENOTFOUND" }
  const view = clusterView({
    local: "http://a",
    answers,
    silences: new Map([["http://gone", silence]]),
    remembered: [member("a"), member("b")]
  })
  expect(view.members.map((found) => found.silence)).toEqual([undefined, silence])
})
