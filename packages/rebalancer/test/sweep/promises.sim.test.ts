import { assert, it } from "@effect/vitest"
import * as fc from "fast-check"

import { anyCluster, anySettings } from "../support/anyCluster.ts"
import { anyScenario, followLoop, stepKinds } from "../support/followLoop.ts"
import examples from "./testdata/counterexamples.json" with { type: "json" }

/** `COTERIE_SNAPSHOTS=10000` searches longer. */
const numRuns = Number(process.env["COTERIE_SNAPSHOTS"] ?? 100)

it(
  "the loop keeps every limit and a drain's order under faults, places what it can, and ends where the planner would",
  { timeout: 1_800_000 + 1000 * numRuns },
  () =>
    fc.assert(
      fc.property(anyCluster, anySettings, anyScenario, async (cluster, settings, scenario) =>
        assert.strictEqual((await followLoop(cluster, settings, scenario))._tag, "Skipped")
      ),
      // A case that never rests takes seconds, so shrinking it would take hours.
      { numRuns, examples, endOnFailure: true }
    )
)

it.each(["fails", "withdrawn"])(
  "the loop keeps its promises when the first step of every kind ends as: %s",
  async (end) => {
    const nodes = ["draining", "active", "active", "active"].map((condition, node) => ({ id: `n${node}`, condition }))
    const placed = [["n0", "n1"], ["n1"], ["n1", "n2", "n3"], ...Array.from({ length: 14 }, () => ["n2", "n0"])]
    const cluster = {
      dimensions: ["load"],
      nodes,
      shards: placed.map((replicas) => ({ replicas, wanted: 2, load: [1] }))
    }
    const scenario = {
      options: {},
      methods: ["addReplica", "dropReplica"],
      readMillis: 0,
      fates: [],
      firstEnds: Object.fromEntries(stepKinds.map((kind) => [kind, [end]])),
      events: []
    }
    const ends = new Set<string>()
    await followLoop(cluster, { movesPerNode: 1 }, scenario, ends)
    assert.includeMembers(
      [...ends],
      stepKinds.flatMap((kind) => [`${kind} ${end}`, `${kind} done`])
    )
  }
)
