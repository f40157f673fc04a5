/**
 * Each simulation's wildest faults from the run's seed, so that every commit tries new courses. Only what must never
 * happen is checked here. The other files keep their seeds, because they also compare measured figures.
 */
import { assert, it } from "vitest"

import { restless } from "../src/decisions/restless.ts"
import { runNote } from "../src/decisions/run.ts"
import { failureOf, isKnownLimit } from "../src/election/report.ts"
import { runElection, type Strategy } from "../src/election/run.ts"
import { scenarios as electionScenarios } from "../src/election/scenarios.ts"
import { runPlacement } from "../src/locality/run.ts"
import { membershipReport } from "../src/membership/report.ts"
import { scenarios as membershipScenarios } from "../src/membership/scenarios.ts"
import { runReads } from "../src/reads/run.ts"
import { runRemoval } from "../src/removal/run.ts"
import { runShards } from "../src/shards/run.ts"
import { scenarios as shardScenarios } from "../src/shards/scenarios.ts"
import { runVoters } from "../src/voters/run.ts"

const firstSeed = Number(process.env["COTERIE_SEED"])

const chaosOf = <S extends { readonly name: string }>(scenarios: ReadonlyArray<S>): S =>
  scenarios.find(({ name }) => name === "chaos") ?? assert.fail("no scenario chaos")

const electionViolation = (strategy: Strategy, nodes: number, seed: number) => {
  const measure = runElection({ strategy, scenario: chaosOf(electionScenarios), nodes, seed })
  return isKnownLimit(strategy, measure) ? undefined : failureOf(measure)
}

/** What is searched, with how many seeds, and what a seed's course violates. */
type Search = readonly [name: string, runs: number, violation: (seed: number) => string | undefined]

const searches: ReadonlyArray<Search> = [
  ...[3, 5].flatMap((nodes): ReadonlyArray<Search> => [
    [`the leased quorum, ${nodes} nodes`, 3, (seed) => electionViolation("leased", nodes, seed)],
    [`the lease in a store, ${nodes} nodes`, 3, (seed) => electionViolation("lease", nodes, seed)],
    [`decisions, ${nodes} nodes`, 1, (seed) => runNote({ scenario: restless, nodes, seed }).broken],
    [`changing voters, ${nodes} nodes`, 5, (seed) => failureOf(runVoters({ nodes, seed }))],
    [`locality, ${nodes} nodes`, 1, (seed) => runPlacement({ nodes, seed }).broken]
  ]),
  ...shardScenarios
    .filter(({ isWild }) => isWild)
    .map((scenario): Search => [`shards, ${scenario.name}`, 3, (seed) => runShards({ scenario, seed }).broken]),
  [
    "membership",
    1,
    (seed) => {
      const options = { runs: 1, firstSeed: seed, profile: "lan", lifeguard: true } as const
      const [row] = membershipReport({ scenario: chaosOf(membershipScenarios), nodes: [16], ...options })
      return row === undefined ? "no run" : row.failure?.reason
    }
  ],
  ["bounded reads", 50, (seed) => (runReads(seed).tooOld > 0 ? "a read was too old" : undefined)],
  ...(["rqlite", "etcd", "nats"] as const).map((engine): Search => [
    `removals from ${engine}`,
    100,
    (seed) => runRemoval({ engine, seed }).broken
  ])
]

it.each(searches)("%s: no violation with %i seeds", (_, runs, violation) => {
  for (let seed = firstSeed; seed < firstSeed + runs; seed++) assert.isUndefined(violation(seed), `seed ${seed}`)
})
