/**
 * Each simulation's wildest faults from the run's seed, so that every commit tries new courses. Only what must never happen is checked here. The
 * other files keep their seeds, because they also compare measured figures.
 */
import { assert, describe, it } from "vitest"

import { restless } from "../src/decisions/restless.ts"
import { runNote } from "../src/decisions/run.ts"
import { failureOf, isKnownLimit } from "../src/election/report.ts"
import { runElection } from "../src/election/run.ts"
import { scenarios as electionScenarios } from "../src/election/scenarios.ts"
import { runPlacement } from "../src/locality/run.ts"
import { membershipReport } from "../src/membership/report.ts"
import { scenarios as membershipScenarios } from "../src/membership/scenarios.ts"
import { runReads } from "../src/reads/run.ts"
import { runRemoval } from "../src/removal/run.ts"
import { runShards } from "../src/shards/run.ts"
import { scenarios as shardScenarios } from "../src/shards/scenarios.ts"

const firstSeed = Number(process.env["COTERIE_SEED"])

/** Fails with the first seed at which `violation` names one. */
const search = (runs: number, violation: (seed: number) => string | undefined): void => {
  for (let seed = firstSeed; seed < firstSeed + runs; seed++)
    assert.isUndefined(violation(seed), `seed ${seed}`)
}

const chaosOf = <S extends { readonly name: string }>(scenarios: ReadonlyArray<S>): S =>
  scenarios.find(({ name }) => name === "chaos") ?? assert.fail("no scenario chaos")

describe.each([3, 5])("with %i nodes", (nodes) => {
  it.each(["leased", "lease"] as const)("the election %s has never two leaders", (strategy) =>
    search(3, (seed) => {
      const measure = runElection({ strategy, scenario: chaosOf(electionScenarios), nodes, seed })
      return isKnownLimit(strategy, measure) ? undefined : failureOf(measure)
    })
  )

  it("no confirmed decision is lost", () =>
    search(1, (seed) => runNote({ scenario: restless, nodes, seed }).broken))

  it("no leader moves too often or to a wrong node", () =>
    search(1, (seed) => runPlacement({ nodes, seed }).broken))
})

it.each(shardScenarios.filter(({ isWild }) => isWild))("each shard runs in one process: $name", (scenario) =>
  search(3, (seed) => runShards({ scenario, seed }).broken)
)

it("members keep their invariants", () =>
  search(1, (seed) => {
    const options = { runs: 1, firstSeed: seed, profile: "lan", lifeguard: true } as const
    const [row] = membershipReport({ scenario: chaosOf(membershipScenarios), nodes: [16], ...options })
    return row?.failure?.reason
  }))

it("no bounded read is too old", () =>
  search(50, (seed) => (runReads(seed).tooOld > 0 ? "a read was too old" : undefined)))

it.each(["rqlite", "etcd", "nats"] as const)("a removal from %s sends no unsafe change", (engine) =>
  search(100, (seed) => runRemoval({ engine, seed }).broken)
)
