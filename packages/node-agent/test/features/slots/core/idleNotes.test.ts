import { makeSnapshot } from "@coterie/rebalancer"
import { assert, describe, it } from "vitest"

import { idleNotes } from "../../../../src/features/slots/core/idleNotes.ts"

const clusterWith = (keys: number) =>
  makeSnapshot({
    dimensions: ["keys"],
    nodes: [
      { id: "a:6379" },
      { id: "b:6379" },
      { id: "c:6379", condition: "joining" },
      { id: "d:6379", condition: "draining" }
    ],
    shards: [{ replicas: ["a:6379"], load: [keys] }]
  })

describe("the notes on a plan without moves", () => {
  it("say why a ready primary stays empty in a cluster at rest", () =>
    assert.deepStrictEqual(
      idleNotes(clusterWith(0)).map((note) => note.split(" while ")[0]),
      ["b:6379 stays empty"]
    ))

  it("don't blame the load when some load counts", () => assert.isEmpty(idleNotes(clusterWith(20_000))))
})
