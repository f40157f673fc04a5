import { assert, it } from "@effect/vitest"

import { startLeasedQuorum, stepLeasedQuorum } from "../../../../src/strategies/leasedQuorum/core/leasedQuorum.ts"
import { type LeasedQuorumEvent, liveMembers } from "../../../../src/strategies/leasedQuorum/core/leasedQuorumState.ts"

const members = ["a", "b", "c"]

/** Three voters, ten rounds after a began to lead. */
const steady = (leaseMillis = 4000, deadAfterMillis = leaseMillis) => {
  const timing = {
    heartbeatMillis: 1000,
    deadAfterMillis,
    leaseMillis,
    guardMillis: 200,
    deferMillis: 500,
    reserveMillis: 2000,
    cooldownMillis: 60_000,
    drainMillis: 1000
  }
  let nowMillis = 0
  const states = new Map(
    members.map((self) => [self, startLeasedQuorum({ self, run: "1", members, timing, promised: 0, nowMillis })])
  )
  const stateOf = (id: string) => states.get(id) ?? assert.fail(id)
  /** Runs a round in which messages of `mute` are lost. Returns whom b asked. */
  const round = (mute?: string): string => {
    nowMillis += 1000
    let asked = ""
    const queue = members.flatMap((id): Array<[string, LeasedQuorumEvent]> => [
      [id, { _tag: "Poll", nowMillis, random: 0.5 }],
      [id, { _tag: "Beat", nowMillis }]
    ])
    for (const [from, event] of queue) {
      const [next, effects] = stepLeasedQuorum(stateOf(from), event)
      states.set(from, next)
      for (const { message, to } of effects.filter((effect) => effect._tag === "Send")) {
        if (from === "b" && message._tag === "Request") asked += to
        if (from !== mute) queue.push([to, { _tag: "Received", from, message, nowMillis }])
      }
    }
    return asked
  }
  const rounds = (length: number, mute?: string) => Array.from({ length }, () => round(mute))
  rounds(12)
  return { rounds, aliveAtNextRound: () => liveMembers(stateOf("b"), nowMillis + 1000) }
}

const tally = (asked: ReadonlyArray<string>) => ["a", "c"].map((id) => asked.filter((ids) => ids.includes(id)).length)

it("under a steady leader a follower asks it every third round, and another follower every second", () => {
  assert.deepStrictEqual(tally(steady().rounds(12)), [4, 6])
})

it("a long lease does not make a follower ask less than every third round", () => {
  assert.deepStrictEqual(tally(steady(60_000).rounds(12)), [4, 4])
})

it("a follower asks in every round where a short silence counts as death", () => {
  assert.deepStrictEqual(tally(steady(4000, 2000).rounds(12)), [12, 12])
})

it("a follower asks everybody in every round once a renewal is missing", () => {
  assert.deepStrictEqual(steady(60_000).rounds(5, "a").slice(1), ["ac", "ac", "ac", "ac"])
})

it.for([0, 1, 2])("one lost round of a follower does not make it look dead, %i rounds later", (later) => {
  const { aliveAtNextRound, rounds } = steady()
  rounds(later)
  for (const mute of ["c", undefined, undefined]) {
    rounds(1, mute)
    assert.deepStrictEqual(aliveAtNextRound(), members)
  }
})
