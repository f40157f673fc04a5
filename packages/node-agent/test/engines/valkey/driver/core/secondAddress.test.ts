import { assert, describe, it } from "vitest"

import type { ServerAnswer } from "../../../../../src/engines/valkey/driver/ClusterSurvey.ts"
import { readClusterNodes } from "../../../../../src/engines/valkey/driver/core/clusterNodes.ts"
import { secondAddressesIn, withSecondAnswer } from "../../../../../src/engines/valkey/driver/core/secondAddress.ts"

const old = "10.0.0.1:6379"
const now = "10.0.0.9:6379"
const answerOf = (id: string, lines: string, run = id) =>
  ({ id, nodes: readClusterNodes(lines), fields: { run_id: run } }) as unknown as ServerAnswer
const ownLine = `a ${old}@16379 myself,master - 0 0 1 connected`
const moved = answerOf("a", ownLine)
const peer = answerOf("b", `a ${now}@16379 master - 0 0 1 connected`)

describe("a server that has restarted at another address", () => {
  it("has a second address, unless clients are sent to a host name", () =>
    assert.deepStrictEqual(
      [now, old, "a.example:6379"].map((address) => secondAddressesIn([moved, peer])({ id: "a", address })),
      [[old], [now], []]
    ))

  it("reads the same, whichever address was asked first", () => {
    const expected = { id: "a", address: now, answer: moved, wrongAddress: old }
    assert.deepInclude(withSecondAnswer({ id: "a", address: now, answer: moved }, old, undefined), expected)
    assert.deepInclude(withSecondAnswer({ id: "a", address: old }, now, moved), expected)
  })

  it("is told from one with two addresses, and from a copy", () => {
    const server = { id: "a", address: now, answer: moved }
    assert.strictEqual(withSecondAnswer(server, old, moved), server)
    assert.strictEqual(withSecondAnswer(server, old, answerOf("a", ownLine, "other")).twinAddress, old)
  })
})
