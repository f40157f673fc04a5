import { assert, describe, it } from "@effect/vitest"

import { drainNotes, replicaNotes, undrainNotes } from "../../../../src/features/slots/core/drainNotes.ts"
import { shard } from "./clusters.ts"

const topology = { shards: [shard(10, "a1", "a2", "a3"), shard(10, "b1", "b2")], members: [] }
const about = (id: string, ...fit: ReadonlyArray<string>) =>
  ({ name: `${id}:6379`, client: "valkey-cli", fitReplicas: new Set(fit) }) as const

/** The note after drains that covered these servers. */
const afterUndrain = (subject: ReturnType<typeof about>, ...drains: ReadonlyArray<ReadonlyArray<string>>) => {
  const record = drains.map((servers) => ({ atMillis: 0, decision: { _tag: "drain", node: "n", servers } }))
  return undrainNotes(topology, { record }, subject).join()
}

const advice = (...fit: ReadonlyArray<string>) => drainNotes(topology, { drained: [] }, about("a1", ...fit)).at(-1)

describe("the notes about a drain", () => {
  it("recommend a failover only to a replica that works", () => {
    assert.match(advice("a3"), /coterie leader a1:6379 --transfer a3:6379$/)
    assert.include(advice("b2"), "the shard has no working replica")
  })

  it("suggest no further drain once the node is drained", () => {
    assert.deepStrictEqual(drainNotes(topology, { drained: ["b2:6379"] }, about("b2")), [
      "b2:6379 is a replica of b1:6379 and has no slots of its own"
    ])
    assert.include(drainNotes(topology, { drained: [] }, about("b2"))[0], "coterie drain b1:6379")
  })
})

describe("the notes about an undrain", () => {
  it("leave a shard its only working replica", () => {
    assert.strictEqual(afterUndrain(about("b2", "b2"), []), "b2:6379 is a replica of b1:6379, as before")
    assert.match(afterUndrain(about("a2", "a2")), /as before$/)
    assert.match(afterUndrain(about("b2", "b2"), ["b1", "b2"], []), /as before$/)
  })

  it("offer a reset, with a warning, to a spare replica and to a server that lost its shard", () => {
    for (const note of [afterUndrain(about("a2", "a3")), afterUndrain(about("b2"), ["b2"], [])])
      assert.match(note, /deletes its copy of the data: valkey-cli -h .2 -p 6379 CLUSTER RESET HARD/)
  })
})

it("an explanation says when it is about the primary of the server that was named", () => {
  assert.match(replicaNotes(topology, "b2:6379")[0], /^b2:6379 is a replica of b1:6379/)
  assert.isEmpty(replicaNotes(topology, "b1:6379"))
})
