import { assert, it } from "@effect/vitest"
import * as fc from "fast-check"

import { anyCluster, anySettings } from "../support/anyCluster.ts"
import { anyScenario, followLoop } from "../support/followLoop.ts"
import examples from "./testdata/counterexamples.json" with { type: "json" }

/** `COTERIE_SNAPSHOTS=10000` searches longer. */
const numRuns = Number(process.env["COTERIE_SNAPSHOTS"] ?? 100)

it(
  "the loop keeps every limit under faults, places what it can, and ends where the planner would",
  { timeout: 1_800_000 + 1000 * numRuns },
  () =>
    fc.assert(
      fc.asyncProperty(anyCluster, anySettings, anyScenario, async (...input) =>
        assert.strictEqual((await followLoop(...input))._tag, "Skipped")
      ),
      // A case that never rests takes seconds, so shrinking it would take hours.
      { numRuns, examples, endOnFailure: true }
    )
)
