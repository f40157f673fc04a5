/**
 * The membership core under faults; a failure prints the command that replays it. The nightly run has twenty times the
 * seeds, and `npm run sim -- membership --runs 1000` as many as you like.
 */
import { assert, describe, it } from "vitest"

import { replay } from "../../src/membership/cli.ts"
import { membershipReport, type MembershipReportOptions, type MembershipRow } from "../../src/membership/report.ts"
import { type MembershipMeasure, runMembership } from "../../src/membership/run.ts"
import { type Scenario, scenarios } from "../../src/membership/scenarios.ts"
import { firstSeed, seedCount } from "../seedCount.ts"

const named = (name: string): Scenario => {
  const scenario = scenarios.find((one) => one.name === name)
  if (scenario === undefined) throw new Error(`no scenario ${name}`)
  return scenario
}

const row = (name: string, nodes: number, more: Partial<MembershipReportOptions> = {}): MembershipRow => {
  const options = { runs: 1, firstSeed: 1, profile: "lan", lifeguard: true, ...more } as const
  const [only] = [...membershipReport({ scenario: named(name), nodes: [nodes], ...options })]
  assert.isDefined(only)
  assert.isUndefined(only.failure, replay(only))
  return only
}

const traceOf = (name: string, nodes: number, seed: number): MembershipMeasure =>
  runMembership({ scenario: named(name), nodes, seed })

describe("the membership core", () => {
  it("32 members through chaos", () => {
    assert.strictEqual(row("chaos", 32, { runs: seedCount(20), firstSeed }).failures, 0)
  })

  it("the smallest clusters through chaos", () => {
    for (const nodes of [4, 5, 8])
      assert.strictEqual(row("chaos", nodes, { runs: seedCount(10), firstSeed }).failures, 0)
  })

  it("suspects nobody at rest, and sends two packets per member and second", () => {
    for (const nodes of [10, 100]) {
      const { packetsPerNodeSecond, queueMax, suspected } = row("idle", nodes)
      assert.strictEqual(suspected, 0)
      assert.strictEqual(queueMax, 0)
      assert.approximately(packetsPerNodeSecond, 2, 0.05)
    }
  })

  it.each(["kill10", "leave", "stall", "mass-restart", "partition", "loss5", "slow10", "join"])(
    "%s, 32 members",
    (name) => {
      assert.strictEqual(row(name, 32, { runs: 2, firstSeed }).failures, 0)
    }
  )

  it.each(["few-links", "few-links-group"])("%s: healthy members never declare each other dead", (name) => {
    assert.strictEqual(row(name, 13, { runs: seedCount(100), firstSeed }).falseAtHealthy, 0)
  })

  it("notices the death of half of 32 members in about 13 s", () => {
    assert.isAtMost(row("kill50", 32, { runs: 10 }).medianMillis?.p50 ?? Infinity, 14_000)
  })

  it("holds up when all but two of 32 members stand still for a minute", () => {
    assert.strictEqual(row("pause-majority", 32, { runs: 2 }).failures, 0)
  })
})

/**
 * memberlist v0.5.0 in real time on loopback noticed the death of one of 100 members after 9.4, 10.35 and 10.6 s
 * (first), and all knew within 0.6 s of that. Its rule and the parity profile's: some prober picks the victim (on
 * average once a second), its round ends after 1 s, and two confirmations bring the suspicion down to 4 * log10(99) =
 * 7.98 s. So no run may be below 8.98 s, and the middle of the runs must lie in the range from 9.4 to 10.8 s.
 */
describe("detection of one death among 100 members with memberlist's settings", () => {
  it("takes as long as memberlist takes in real time", () => {
    const { firstMillis, fullMillis, medianMillis } = row("kill", 100, { runs: 30, profile: "parity" })
    assert.isDefined(firstMillis)
    assert.isDefined(medianMillis)
    assert.isDefined(fullMillis)
    assert.isAtLeast(firstMillis.p50, 9400)
    assert.isAtMost(medianMillis.p50, 10_800)
    assert.isAtMost(firstMillis.p99, 15_000)
    assert.isAtMost(fullMillis.p50 - firstMillis.p50, 1000)
  })

  it("never comes before the suspicion can have run out", () => {
    for (let seed = 1; seed <= 5; seed += 1) {
      const { first } = runMembership({ scenario: named("kill"), nodes: 100, seed, profile: "parity" })
      assert.isAtLeast(first[0] ?? 0, 8980, `seed ${seed}`)
    }
  })
})

describe("Lifeguard", () => {
  it("spares the healthy where a tenth of the members hears nothing for 20 s", () => {
    const on = row("blocked10", 50)
    const off = row("blocked10", 50, { lifeguard: false })
    assert.isAbove(off.falsePositives, 0)
    assert.isAtMost(50 * on.falsePositives, off.falsePositives)
  })
})

describe("a seed", () => {
  it("gives the same course every time, and another seed another", () => {
    const [one, again, other] = [7, 7, 8].map((seed) => traceOf("chaos", 16, seed))
    assert.deepStrictEqual(again, one)
    assert.notStrictEqual(other?.traceHash, one?.traceHash)
  })
})
