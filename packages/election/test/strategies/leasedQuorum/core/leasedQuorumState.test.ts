import { assert, it } from "vitest"

import { withLasting } from "../../../../src/strategies/leasedQuorum/core/leaseBid.ts"
import { startLeasedQuorum } from "../../../../src/strategies/leasedQuorum/core/leasedQuorum.ts"
import { isLastingStored, yieldsVote } from "../../../../src/strategies/leasedQuorum/core/leasedQuorumState.ts"
import { leasedTiming as timing } from "./leasedWorld.ts"

it("a voter whose record of leases is unknown does not count as having stored the leader's", () => {
  const started = startLeasedQuorum({
    self: "a",
    run: "a1",
    members: ["a", "b", "c"],
    timing,
    promised: 0,
    nowMillis: 0
  })
  const own = withLasting(started, "a", { epoch: 1, lastingMillis: 5000 })
  assert.isFalse(isLastingStored(withLasting(own, "b", { epoch: 1 }), 1, 5000))
  assert.isTrue(isLastingStored(withLasting(own, "b", { epoch: 1, lastingMillis: 5000 }), 1, 5000))
})

it("the younger of two processes with one id yields its vote only once it has stopped leading", () => {
  const peers = new Map([["b", { rival: { run: "a1", untilMillis: 9000 } }]])
  const younger = { run: "a2", peers, role: { _tag: "Holder", validUntilMillis: 4000 } }
  assert.deepStrictEqual([yieldsVote(younger, 3000), yieldsVote(younger, 5000)], [false, true])
})
