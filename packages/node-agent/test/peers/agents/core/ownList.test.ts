import { assert, describe, it } from "vitest"

import {
  afterEdits,
  type KeptList,
  needsChange,
  ownList,
  type OwnPart
} from "../../../../src/peers/agents/core/ownList.ts"

const listOf = (version: number, ...ids: Array<string>) => ({
  version,
  peers: ids.map((id) => ({ id, address: `http://${id}:7481` })),
  voters: ids.map((id) => (version === 0 ? { id } : { id, folder: `of ${id}` }))
})
const configured = listOf(0, "n1", "n2", "n3")
const kept = { folder: "of n1", configured, version: 4, list: listOf(4, "n1", "n2", "n4") }
const part = { self: "n1", configured, joins: false }

describe("a configured list", () => {
  it("does not apply while it says what it said, in any order", () => {
    assert.strictEqual(afterEdits(kept, listOf(0, "n3", "n2", "n1")), kept)
  })

  it("applies once it is edited, and stored lists of before stay out", () => {
    const edited = listOf(0, "n1", "n2", "n4", "n5")
    assert.deepStrictEqual(ownList({ ...part, configured: edited }, afterEdits(kept, edited)), {
      list: edited,
      version: 4,
      votes: true
    })
  })

  it("leaves the election alone when it is edited to name the voters in use", () => {
    assert.deepStrictEqual(afterEdits(kept, listOf(0, "n1", "n2", "n4")).list, kept.list)
  })

  it("brings no old voter back when only an address is edited", () => {
    const moved = { id: "n2", address: "http://elsewhere:1" }
    const [n1, , n4] = kept.list.peers
    const { list } = afterEdits(kept, { ...configured, peers: configured.peers.with(1, moved) })
    assert.deepStrictEqual(list, { ...kept.list, peers: [n1, n4, moved] })
  })
})

/** Whether the agent votes, and whether it asks for a change. */
const standing = (own: OwnPart, file: KeptList | undefined) => [
  ownList(own, file).votes,
  needsChange(own, ownList(own, file), true)
]

it("the vote of a voter that missed the first list stays with its founder", () => {
  const missed = { ...kept, list: { ...kept.list, voters: kept.list.voters.with(0, { id: "n1" }) } }
  assert.isTrue(ownList(part, missed, true).votes)
  assert.isFalse(ownList(part, missed, false).votes)
  assert.isFalse(ownList(part, { ...kept, folder: "an older one" }, true).votes)
})

it("an agent votes only from the folder that the list names, and asks for its vote otherwise", () => {
  assert.deepStrictEqual(standing(part, undefined), [true, false])
  assert.deepStrictEqual(standing(part, kept), [true, false])
  assert.deepStrictEqual(standing(part, { ...kept, folder: "a new one" }), [false, true])
  assert.deepStrictEqual(standing({ ...part, joins: true }, undefined), [false, true])
  assert.deepStrictEqual(standing({ ...part, joins: true }, kept), [true, false])
})

it("a listed agent that has lost its directory asks for a change, although its configuration gives it no vote", () => {
  const spare = { ...part, configured: { ...part.configured, voters: [] } }
  assert.deepStrictEqual(standing(spare, { ...kept, folder: "a new one" }), [false, true])
})
