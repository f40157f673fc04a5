import { assert, describe, it } from "@effect/vitest"

import type { ClusterSnapshot } from "../../src/planner/core/model/snapshot.ts"
import { loadsOf } from "../support/plans.ts"
import { type Expectation, scenarios } from "./scenarios.ts"
import { type Round, simulateRounds } from "./simulateRounds.ts"

const seed = Number(process.env["COTERIE_SEED"])

const sum = (values: ReadonlyArray<number>): number => values.reduce((a, b) => a + b, 0)

/** The fullest active node's part of its fair share, in any dimension; nodes with unreadable loads are left out. */
const fullest = (snapshot: ClusterSnapshot): number =>
  Math.max(
    ...snapshot.dimensions.map((_, d) => {
      const usable = snapshot.nodes.flatMap(({ capacity, condition }, node) => {
        const load = loadsOf(snapshot, d)[node] ?? 0
        return condition === "active" && load >= 0 ? [{ capacity: capacity?.[d] ?? 1, load }] : []
      })
      const fair = sum(usable.map(({ load }) => load)) / sum(usable.map(({ capacity }) => capacity))
      return Math.max(...usable.map(({ capacity, load }) => load / capacity / fair))
    })
  )

const truthOf = (rounds: ReadonlyArray<Round>): ClusterSnapshot =>
  (rounds.at(-1) ?? assert.fail("no round was played")).truth()

const nodesOf = ({ nodes, shards }: ClusterSnapshot, shard: number): ReadonlyArray<number> =>
  [...shards.replicas.subarray(shard * shards.copies, (shard + 1) * shards.copies)].filter((node) => nodes[node])

const checks: {
  readonly [K in keyof Expectation]-?: (rounds: ReadonlyArray<Round>, want: NonNullable<Expectation[K]>) => void
} = {
  balanced: (rounds, { from, fullest: most }) => {
    for (const [round, { truth }] of rounds.entries()) {
      if (round >= from) assert.isAtMost(fullest(truth()), most, `round ${round}`)
    }
  },
  steadyFrom: (rounds, from) => {
    const late = rounds.findLastIndex(({ plan }) => plan.moves.some(({ cause }) => cause === "balance"))
    assert.isBelow(late, from, "the last round that moved anything for balance")
  },
  movesMax: (rounds, most) => {
    const moves = rounds.reduce((sum, { plan }) => sum + plan.moves.filter(({ wave }) => wave === 0).length, 0)
    assert.isAtMost(moves, most)
  },
  empty: (rounds, { from, nodes }) => {
    for (const { truth } of rounds.slice(from)) {
      const snapshot = truth()
      const empty = snapshot.nodes.filter((_, node) => !snapshot.shards.replicas.includes(node))
      assert.includeMembers(
        empty.map(({ id }) => id),
        [...nodes]
      )
    }
  },
  hot: (rounds, reason) => {
    const reasons = rounds.at(-1)?.plan.hot.map((node): string => node.reason._tag)
    assert.include(reasons ?? [], reason)
  },
  limitsHold: (rounds) => {
    for (const { truth } of rounds.slice(2)) {
      const snapshot = truth()
      for (const [d, dimension] of snapshot.dimensions.entries()) {
        for (const [node, load] of loadsOf(snapshot, d).entries()) {
          assert.isAtMost(load, snapshot.nodes[node]?.limit?.[d] ?? Infinity, `${dimension} of node ${node}`)
        }
      }
    }
  },
  copiesPerDomain: (rounds, most) => {
    const snapshot = truthOf(rounds)
    for (let shard = 0; shard < snapshot.shards.count; shard++) {
      const domains = nodesOf(snapshot, shard).map((node) => snapshot.nodes[node]?.domains?.[0])
      for (const domain of domains)
        assert.isAtMost(domains.filter((each) => each === domain).length, most, `shard ${shard}`)
    }
  },
  relieved: (rounds, { from, load, node }) => {
    for (const { truth } of rounds.slice(from)) {
      const index = truth().nodes.findIndex(({ id }) => id === node)
      assert.isAtMost(loadsOf(truth())[index] ?? 0, load)
    }
  },
  stays: (rounds, homes) => {
    const snapshot = truthOf(rounds)
    for (const [shard, id] of Object.entries(homes)) {
      assert.strictEqual(snapshot.nodes[nodesOf(snapshot, Number(shard))[0] ?? -1]?.id, id, `shard ${shard}`)
    }
  }
}

describe("simulated clusters", () => {
  it.each(scenarios)("$name", (scenario) => {
    const rounds = simulateRounds(scenario, seed)
    assert.lengthOf(rounds, scenario.rounds ?? 60)
    for (const [name, check] of Object.entries(checks)) {
      const want = scenario.expect[name as keyof Expectation]
      if (want !== undefined) (check as (rounds: ReadonlyArray<Round>, want: unknown) => void)(rounds, want)
    }
  })
})
