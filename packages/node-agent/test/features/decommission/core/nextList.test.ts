import { assert, it } from "vitest"

import { nextList } from "../../../../src/features/decommission/core/nextList.ts"

const ids = ["a", "b", "c", "d", "e"]
const list = { version: 3, peers: ids.map((id) => ({ id })), voters: ids.map((id) => ({ id, folder: id })) }

it("five voters stay wanted while one with a new state directory goes in order to be added again", () => {
  const reports = new Map(ids.map((id) => [id, { folder: id, votes: true }])).set("e", { folder: "new", votes: false })
  const changes = { leader: "a", reports, leaving: [], living: ids, newcomers: [], votersMax: 7, movesVotes: true }
  const next = nextList({ list, version: 3 }, changes)
  assert.lengthOf(next.voters, 4)
  assert.strictEqual(next.moved?.wanted, 5)
})
