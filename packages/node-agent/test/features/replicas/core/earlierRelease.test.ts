/** An agent of an earlier release keeps no records, and its readings have no addresses. */
import { assert, it } from "vitest"

import { confirm, keepingRivals } from "../../../../src/features/replicas/core/confirm.ts"
import { pictureGroup } from "../../../../src/features/replicas/core/picture.ts"
import { holdingsOf } from "../../../../src/features/replicas/core/Sources.ts"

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
const lookAt = (identity, views) => {
  const nodeOf = (id) => {
    if (!(id in views)) return { id, state: "dead", holdings: new Map() }
    const view = views[id]
    const replicas = [{ group: "t1", name: id, peerAddress: `${id}:2`, isRunning: view !== undefined, view }]
    return { id, state: "up", holdings: holdingsOf(id, { replicas, intents: [], retired: [], admitted: [] }) }
  }
  const sources = {
    nodes: new Map(["n1", "n2", "n3", "n4"].map((id) => [id, nodeOf(id)])),
    wanted: new Map([["t1", 3]]),
    tracks: new Map(),
    identities: new Map([["t1", identity]])
  }
  return { sources, picture: pictureGroup("t1", sources) }
}

const members = Object.fromEntries(voters.map((name) => [name, viewOf(voters, "n1")]))

const isKeptOnceStopped = (view) => {
  const identity = keepingRivals(replaced, lookAt(replaced, { ...members, n3: view }).picture)
  return lookAt(identity, { ...members, n3: undefined }).picture.kept.has("n3")
}

it("a removed replica that has led a cluster of its own keeps its data after it stops", () => {
  assert.isTrue(isKeptOnceStopped(viewOf(["n3"], "n3")))
})

it("a removed replica that was merely away may be deleted", () => {
  assert.isFalse(isKeptOnceStopped(viewOf(["n1", "n2", "n3"])))
  assert.isFalse(isKeptOnceStopped(viewOf(["n1", "n2", "n3"], "n1")))
})

it("a reading without addresses does not make the chain forget that of a dead member", () => {
  const { picture, sources } = lookAt(replaced, { n1: members.n1, n2: members.n2 })
  const reading = { leader: "n1", members: voters.map((name) => ({ name, isVoter: true })) }
  assert.deepStrictEqual(confirm(reading, picture, sources, { now: 0, random: 0 }), replaced)
})
