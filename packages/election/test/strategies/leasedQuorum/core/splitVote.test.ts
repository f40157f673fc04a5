import { assert, it } from "@effect/vitest"

import { startLeasedQuorum, stepLeasedQuorum } from "../../../../src/strategies/leasedQuorum/core/leasedQuorum.ts"
import type { LeasedQuorumEvent } from "../../../../src/strategies/leasedQuorum/core/leasedQuorumState.ts"

const timing = {
  heartbeatMillis: 100,
  deadAfterMillis: 1000,
  leaseMillis: 2000,
  guardMillis: 100,
  deferMillis: 50,
  reserveMillis: 500,
  cooldownMillis: 60_000,
  drainMillis: 1000
}

it.for([3, 5])("%i voters that bid at the same moment elect the first after one split vote", (count) => {
  const members = ["a", "b", "c", "d", "e"].slice(0, count)
  const states = new Map(
    members.map((self) => [self, startLeasedQuorum({ self, run: "1", members, timing, promised: 7, nowMillis: 0 })])
  )
  const leaders: Array<string> = []
  /** Every voter has the event before any message arrives. */
  const atAll = (first: LeasedQuorumEvent) => {
    const queue = members.map((id) => ({ id, event: first }))
    for (const { event, id } of queue) {
      const [next, effects] = stepLeasedQuorum(states.get(id) ?? assert.fail(id), event)
      states.set(id, next)
      for (const effect of effects) {
        if (effect._tag === "Lead") leaders.push(`${id} in term ${effect.epoch}`)
        if (effect._tag !== "Send") continue
        const { message, to } = effect
        queue.push({ id: to, event: { _tag: "Received", from: id, message, nowMillis: first.nowMillis } })
      }
    }
  }
  for (let nowMillis = 0; nowMillis < 3500; nowMillis += 100) {
    atAll({ _tag: "Beat", nowMillis })
    // The polls stall until every voter's turn has come.
    if (nowMillis < 2000 || nowMillis >= 2500) atAll({ _tag: "Poll", nowMillis, random: 0.5 })
  }
  assert.deepStrictEqual(leaders, ["a in term 9"])
})
