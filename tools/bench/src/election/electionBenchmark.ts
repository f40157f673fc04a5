/** Steps of the election's core, five members, in steady state. */
import {
  startLeasedQuorum,
  stepLeasedQuorum
} from "@coterie/election/-/src/strategies/leasedQuorum/core/leasedQuorum.ts"
import { configOf } from "@coterie/election/internal/core/leasedQuorumState"

import { type BenchmarkRow, time } from "../harness/stopwatch.ts"

const members = ["a", "b", "c", "d", "e"]
const timing = {
  heartbeatMillis: 1000,
  deadAfterMillis: 4000,
  leaseMillis: 4000,
  guardMillis: 200,
  deferMillis: 500,
  cooldownMillis: 120_000,
  reserveMillis: 2000,
  drainMillis: 10_000
}

/** An acceptor that renews the vote it lends to the leader. */
const leasedRenewal = (): (() => unknown) => {
  let state = startLeasedQuorum({ self: "b", run: "1", members, timing, promised: 0, nowMillis: 0 })
  let nowMillis = 0
  return () => {
    nowMillis += 1000
    state = stepLeasedQuorum(state, {
      _tag: "Received",
      nowMillis,
      from: "a",
      message: {
        _tag: "Request",
        kind: nowMillis === 1000 ? "bid" : "renew",
        epoch: 1,
        sentAtMillis: nowMillis,
        run: "1",
        config: configOf(members, timing)
      }
    })[0]
    return state
  }
}

/** Rows of the benchmark. */
export const electionBenchmark = (): ReadonlyArray<BenchmarkRow> => [
  time("LeasedQuorumElection: a renewal, granted and answered", leasedRenewal())
]
