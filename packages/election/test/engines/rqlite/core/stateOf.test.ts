import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { stateOf } from "../../../../src/engines/rqlite/core/stateOf.ts"
import { decodeNodes, decodeStatus } from "../../../../src/engines/rqlite/replies.ts"
import { recorded } from "../../../support/inspections.ts"

describe.for(["rqlite-8", "rqlite-10"])("on recorded answers of %s", (version) => {
  const [status = "", nodesBody = ""] = recorded(version)
  const nodes = Effect.runSync(decodeNodes(nodesBody))
  const leader = stateOf(Effect.runSync(decodeStatus("", status)), nodes, undefined)

  it("counts the snapshots that Raft has not completed", () => {
    const body = status.replace('"snapshots":[]', '"snapshots":["2-0-1","2-26-2","2-26-3"]')
    assert.strictEqual(Effect.runSync(decodeStatus("", body)).health.snapshotsUnfinished, 2)
  })

  it("takes a node that has a leader for its member, whatever address it gives", () => {
    const { health, ...rest } = Effect.runSync(decodeStatus("", status))
    const renamed = stateOf({ ...rest, health: { ...health, raftAddress: "new:4002" } }, nodes, undefined)
    assert.strictEqual(renamed.peerAddress, leader.peerAddress)
  })
})
