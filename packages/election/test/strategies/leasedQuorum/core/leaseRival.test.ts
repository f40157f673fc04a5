/** Member b runs twice. Of two runs, the one with the smaller name is the elder. */
import { assert, describe, it } from "vitest"

import { withAwaited } from "../../../../src/strategies/leasedQuorum/core/blankVoter.ts"
import { startLeasedQuorum, stepLeasedQuorum } from "../../../../src/strategies/leasedQuorum/core/leasedQuorum.ts"
import { configOf, type LeasedQuorumEvent } from "../../../../src/strategies/leasedQuorum/core/leasedQuorumState.ts"
import type {
  LeaseAnswer,
  LeaseMessage,
  LeaseRequest
} from "../../../../src/strategies/leasedQuorum/core/leaseMessages.ts"
import { leasedTiming as timing } from "./leasedWorld.ts"

const members = ["a", "b", "c"]

/** A process whose steps return the first message that they send. */
const start = (self: string, run: string) => {
  let state = withAwaited(startLeasedQuorum({ self, run, members, timing, promised: 0, nowMillis: 0 }), [])
  const step = (event: LeasedQuorumEvent) => {
    const [next, effects] = stepLeasedQuorum(state, event)
    state = next
    return effects.find((effect) => effect._tag === "Send")?.message
  }
  return {
    hear: (nowMillis: number, from: string, message: LeaseMessage) =>
      step({ _tag: "Received", nowMillis, from, message }),
    poll: (nowMillis: number) => step({ _tag: "Poll", nowMillis, random: 0 })
  }
}

const request = (run: string, kind: LeaseRequest["kind"], epoch = 0): LeaseRequest => ({
  _tag: "Request",
  run,
  kind,
  epoch,
  sentAtMillis: 0,
  config: configOf(members, timing)
})

const answer = (run: string, said: Partial<LeaseAnswer> = {}): LeaseAnswer => ({
  _tag: "Answer",
  run,
  asker: "a1",
  kind: "query",
  epoch: 0,
  sentAtMillis: 0,
  verdict: null,
  promised: 0,
  grant: null,
  seesQuorum: true,
  willing: true,
  ...said
})

describe.each([
  ["led beside the original", [answer("b1"), request("b2", "renew", 68)]],
  ["voted beside the original", [answer("b1"), answer("b2", { promised: 68 })]],
  ["voted while the original was silent", [answer("b2", { promised: 68 })]]
])("an epoch in which a copy %s", (_, heard) => {
  const witness = () => {
    const a = start("a", "a1")
    for (const message of heard) a.hear(1000, "b", message)
    return a
  }

  it("is not granted to the original, which learns how high to bid", () => {
    const a = witness()
    for (const epoch of [1, 68])
      assert.include(a.hear(10_000, "b", request("b1", "bid", epoch)), { verdict: "stale", promised: 68 })
    assert.include(a.hear(10_000, "b", request("b1", "bid", 69)), { verdict: "granted" })
  })

  it("is below the next bid of whoever heard of it", () => {
    const a = witness()
    a.hear(10_000, "b", answer("b1"))
    assert.include(a.poll(10_000), { kind: "bid", epoch: 69 })
  })

  it("does not cost a leader its renewal", () => {
    assert.include(witness().hear(2000, "c", request("c1", "renew", 5)), { verdict: "granted" })
  })
})

it("a copy lends no vote when a peer that has just restarted tells it of the original", () => {
  const copy = start("b", "b2")
  copy.hear(10_000, "a", answer("a1", { asker: "b2" }))
  copy.hear(11_000, "a", answer("a2", { asker: "b2", rival: "b1" }))
  assert.include(copy.hear(11_000, "c", request("c1", "bid", 1)), { verdict: "booting", yields: true })
})

it.each([
  ["b2", "b3"],
  ["b3", "b2"]
])("when the original is over, of %s and %s the younger still gets no vote", (first, second) => {
  const a = start("a", "a1")
  a.hear(0, "b", request("b1", "query"))
  for (const run of [first, second]) a.hear(5000, "b", { ...request(run, "query"), yields: true })
  assert.include(a.hear(6000, "b", request("b3", "bid", 1)), { verdict: "held", rival: "b2" })
  assert.include(a.hear(11_000, "b", request("b3", "bid", 2)), { verdict: "granted" }, "b2 is over too")
})

it("a warning of an elder holds until the process that gave it takes it back", () => {
  const a = start("a", "a2")
  const yields = () => a.hear(1000, "c", request("c1", "query"))
  a.hear(1000, "b", answer("b1", { asker: "a2" }))
  a.hear(1000, "b", answer("b2", { asker: "a2", rival: "a1" }))
  a.hear(1000, "b", answer("b1", { asker: "a2" }))
  assert.propertyVal(yields(), "yields", true)

  a.hear(1000, "b", answer("b1", { asker: "a2", rival: "a1" }))
  a.hear(1000, "b", answer("b1", { asker: "a2" }))
  assert.notProperty(yields(), "yields")
})
