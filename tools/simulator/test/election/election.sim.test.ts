/**
 * The elections under faults; a failure prints the command that replays it. The nightly run has twenty times the seeds,
 * and `npm run sim -- election --runs 10000` as many as you like.
 */
import { assert, describe, it } from "vitest"

import { replay } from "../../src/election/cli.ts"
import { deploys } from "../../src/election/deploys.ts"
import type { ElectionMeasure } from "../../src/election/measure.ts"
import { electionReport, failureOf, isKnownLimit } from "../../src/election/report.ts"
import { type ElectionRun, runElection, type Strategy } from "../../src/election/run.ts"
import { type Scenario, scenarios, withoutClones } from "../../src/election/scenarios.ts"
import { findFrom, firstSeed, seedCount, seedsFrom } from "../seedCount.ts"

const named = (name: string): Scenario => {
  const scenario = scenarios.find((one) => one.name === name)
  if (scenario === undefined) throw new Error(`no scenario ${name}`)
  return scenario
}

const seeds = (count: number) => seedsFrom(1, count)

const failuresOf = (count: number, run: Omit<ElectionRun, "seed">): ReadonlyArray<string> =>
  seedsFrom(firstSeed, count).flatMap((seed) => {
    const measure = runElection({ ...run, seed })
    const failure = isKnownLimit(run.strategy, measure) ? undefined : failureOf(measure)
    return failure === undefined ? [] : [`seed ${seed}: ${failure}`]
  })

const cloneBehindCut = "a cloned behind a cut"

const firstFailureOf = (run: Omit<ElectionRun, "seed">) =>
  findFrom(1, (seed) => failureOf(runElection({ ...run, seed })))

describe("the leased quorum never has two leaders", () => {
  for (const { name } of scenarios.filter(({ needsStore }) => !needsStore)) {
    for (const nodes of [3, 5]) {
      const runs = seedCount(name === "chaos" ? (nodes === 3 ? 50 : 20) : 3)
      it(`${name}, ${nodes} nodes, ${runs} seeds`, () => {
        for (const row of electionReport({ runs, firstSeed, scenario: name, nodes, strategy: "leased" })) {
          assert.isUndefined(row.failure, replay(row))
          assert.isUndefined(row.disagreement, replay(row))
          // Behind a cut a clone cannot be told from a restart; two leaders end with the cut.
          if (name === cloneBehindCut) assert.isAbove(row.dualMasterMillis, 0)
          else if (name !== "chaos" || row.copiesBehindCut.length === 0) assert.strictEqual(row.dualMasterMillis, 0)
          assert.isAtMost(row.noMasterShare, 0.05, "share of the time without a leader")
        }
      })
    }
  }

  it("even sizes and a single node too", () => {
    for (const nodes of [1, 2, 4])
      assert.deepStrictEqual(
        failuresOf(seedCount(10), { strategy: "leased", scenario: named("chaos"), nodes }),
        [],
        `${nodes} nodes`
      )
  })
})

describe("the lease in a store never has two leaders", () => {
  for (const { name } of scenarios) {
    for (const nodes of [3, 5]) {
      const runs = seedCount(name === "chaos" ? (nodes === 3 ? 40 : 15) : 3)
      it(`${name}, ${nodes} nodes, ${runs} seeds`, () => {
        for (const row of electionReport({ runs, firstSeed, scenario: name, nodes, strategy: "lease" })) {
          assert.isUndefined(row.failure, replay(row))
          assert.strictEqual(row.dualMasterMillis, 0)
          // An outage of 30 s in 600 s; the time that a lease outlasts it makes up for the time that it takes to get one.
          assert.isAtMost(row.noMasterShare, name === "chaos" ? 0.1 : 0.05, "share without a leader")
        }
      })
    }
  }
})

const gaps = (name: string, nodes: number, strategy: Strategy = "leased") =>
  [...electionReport({ runs: seedCount(20), firstSeed: 1, scenario: name, nodes, strategy })].map(
    ({ gapP99Millis }) => gapP99Millis
  )

describe("the lease in a store follows its store", () => {
  const outages = ["store down 30 s", "store hangs 30 s", "store's answers lost 30 s"]
  for (const name of outages) {
    it(`${name}: nobody leads without it, and somebody soon after it`, () => {
      for (const gap of gaps(name, 3, "lease")) {
        assert.isAtLeast(gap, 30_000 - 4000)
        assert.isAtMost(gap, 30_000 + 1000)
      }
    })
  }

  it("follows a crashed leader within a time to live and a poll", () => {
    for (const gap of gaps("a crashes, back after 30 s", 3, "lease")) assert.isAtMost(gap, 5000)
  })
})

/** From a, b and c to all nodes: each node has the new list from its second start on. */
const changing = (nodes: number) => ({
  strategy: "leased" as const,
  scenario: named("chaos"),
  nodes,
  voters: (id: string, starts: number) => "abcde".split("").slice(0, starts > 1 || !"abc".includes(id) ? nodes : 3)
})

describe("voters change while nodes restart at random", () => {
  it("one voter more: never two leaders", () => {
    assert.deepStrictEqual(failuresOf(seedCount(40), changing(4)), [])
  })

  it("two voters more at once, while cuts keep the two lists from hearing each other: two leaders", () => {
    assert.isDefined(firstFailureOf(changing(5)))
  })
})

describe("nodes that hear each other never lead together, and a finished deploy has a leader", () => {
  const runs = seedCount(200)
  for (const { name } of deploys)
    it(`${name}, ${runs} seeds`, () => {
      const [row] = electionReport({ runs, firstSeed, scenario: name })
      assert.isDefined(row)
      assert.isUndefined(row.failure, replay(row))
    })
})

describe("the leased quorum is quick", () => {
  it("hands over within three round trips and two writes to disk", () => {
    // A round trip is up to 5 ms, a write up to 5 ms.
    for (const gap of gaps("a hands over", 3)) assert.isAtMost(gap, 3 * 5 + 2 * 5)
  })

  it("leads through a rolling restart, with short gaps if a voter stops before the last one votes again", () => {
    for (const gap of gaps("rolling restart, 10 s apart", 3)) assert.isAtMost(gap, 3 * 5 + 2 * 5)
    for (const gap of gaps("rolling restart, 5 s apart", 3)) assert.isAtMost(gap, 2500)
  })

  it("follows a crashed leader within a lease and a heartbeat", () => {
    for (const gap of gaps("a crashes, back after 30 s", 3)) assert.isAtMost(gap, 5000)
  })
})

describe("a leader that is killed beside the others", () => {
  it.for(["leased", "lease"] as const)("is followed at once by %s", (strategy) => {
    // In a store, a contender that loses the race to release reads again.
    for (const gap of gaps("a is killed beside the others", 3, strategy)) assert.isAtMost(gap, 250)
  })
})

const run = (seed: number): ElectionMeasure =>
  runElection({ strategy: "leased", scenario: named("chaos"), nodes: 3, seed })

describe("a run", () => {
  it("is the same for the same seed, and another for another", () => {
    assert.deepStrictEqual(run(11), run(11))
    assert.notStrictEqual(run(11).traceHash, run(12).traceHash)
  })

  it("writes to the fenced resource, and late writes of deposed leaders are refused", () => {
    const measures = seeds(5).map(run)
    assert.isTrue(measures.every(({ writes }) => writes > 1000))
    assert.isTrue(measures.some(({ fencedRefusals }) => fencedRefusals > 0))
  })
})

describe("the simulator notices a broken rule", () => {
  const chaos = { strategy: "leased", scenario: named("chaos"), nodes: 3 } as const

  it("no guard, though clocks run at different rates: two leaders", () => {
    const timing = { guardMillis: 0 }
    assert.isTrue(seeds(20).some((seed) => runElection({ ...chaos, seed, timing }).dualMasterMillis > 0))
  })

  it("no guard: most of these failures are not put down to a copy behind a cut", () => {
    const failed = seeds(10)
      .map((seed) => runElection({ ...chaos, seed, timing: { guardMillis: 0 } }))
      .filter((measure) => failureOf(measure) !== undefined)
    assert.isAbove(failed.filter((measure) => !isKnownLimit("leased", measure)).length, failed.length / 2)
  })

  it("a promise that does not survive a restart: still one leader, and rising tokens", () => {
    const scenario = forgetting(withoutClones(named("chaos")))
    // A power cut on a shared machine takes every promise, so only the clock keeps the tokens rising.
    assert.deepStrictEqual(failuresOf(seedCount(40), { ...chaos, scenario, followsClock: true }), [])
  })

  it("no run ids: a clone leads too", () => {
    const scenario = named("a cloned for 60 s")
    const { dualMasterMillis } = runElection({ ...chaos, scenario, seed: 1, nameless: true })
    assert.isAbove(dualMasterMillis, 50_000)
  })

  it("no guard in the lease of a store: two leaders, or a lease taken too early", () => {
    const timing = { guardMillis: 0, drift: 0 }
    assert.isDefined(firstFailureOf({ ...chaos, strategy: "lease", timing }))
  })

  for (const strategy of ["leased", "lease"] as const) {
    it(`${strategy} with a timeout as proof of death: two leaders`, () => {
      const run = { strategy, scenario: { ...named("a paused 10 s"), machines: 1 }, nodes: 3, seed: 1 }
      assert.strictEqual(runElection(run).dualMasterMillis, 0)
      assert.isAbove(runElection({ ...run, trustsTimeouts: true }).dualMasterMillis, 0)
    })

    it(`${strategy} by wall clocks that jump: two leaders`, () => {
      const scenario = byWallClock(named("wall clocks jump 1 h"))
      assert.isAbove(runElection({ strategy, scenario, nodes: 3, seed: 1 }).dualMasterMillis, 0)
    })
  }
})

/** The same faults, with every crash a loss of the disk too. */
const forgetting = (scenario: Scenario): Scenario => ({
  ...scenario,
  inject: (world) => {
    const crash = world.crash.bind(world)
    world.crash = (id) => {
      crash(id)
      for (const seat of world.seats) if (seat.id === id) seat.disk.clear()
    }
    scenario.inject(world)
  }
})

/** The same faults on nodes whose leases count by the wall clock. */
const byWallClock = (scenario: Scenario): Scenario => ({
  ...scenario,
  inject: (world) => {
    world.jumpWallClock = (id, millis) => {
      for (const seat of world.seats) if (seat.id === id) seat.offsetMillis += millis
    }
    scenario.inject(world)
  }
})
