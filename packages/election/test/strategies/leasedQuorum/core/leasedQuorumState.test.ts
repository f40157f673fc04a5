import { assert, it } from "vitest"

import { withLasting } from "../../../../src/strategies/leasedQuorum/core/leaseBid.ts"
import { startLeasedQuorum } from "../../../../src/strategies/leasedQuorum/core/leasedQuorum.ts"
import { isLastingStored } from "../../../../src/strategies/leasedQuorum/core/leasedQuorumState.ts"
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
