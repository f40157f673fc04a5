/** Runs one scenario under skewed load and says what it did to balance, waits and writes. */
import type { ValkeyEvent } from "@coterie/node-agent/engine/valkey"
import { Duration, Effect } from "effect"

import type { ScenarioReport } from "./ScenarioReport.ts"
import type { Scenario } from "./scenarios.ts"
import { measureBusiest, type World } from "./World.ts"
import { Writers } from "./Writers.ts"

/** Hot slots: all of one primary. */
const hotSlots = 400

/** Runs the scenario; the primary at this place in the order of addresses gets the hot slots. */
export const runScenario = Effect.fn("trial.scenario")(function* (world: World, scenario: Scenario, place: number) {
  const owners = yield* Effect.promise(() => world.client.owners())
  const primaries = [...new Set(owners)].toSorted()
  const hot = primaries[place % primaries.length] ?? ""
  const own = [...owners.keys()].filter((slot) => owners[slot] === hot)
  const step = own.length / hotSlots
  const chosen = Array.from({ length: hotSlots }, (_, index) => own[Math.floor(index * step)] ?? 0)

  const writers = new Writers(`trial-${place}`, world.nodes, chosen)
  yield* Effect.sleep("1 second")
  const busiestBefore = yield* measureBusiest(world, writers, 2000)
  const completed: Array<Extract<ValkeyEvent, { _tag: "MigrationCompleted" }>> = []
  const hear = (event: ValkeyEvent): void => {
    if (event._tag === "MigrationCompleted") completed.push(event)
  }
  writers.takeLongestWait()
  const [took, remark] = yield* scenario.act({ world, writers, hot, hear }).pipe(Effect.scoped, Effect.timed)
  const longestWaitMillis = writers.takeLongestWait()
  const busiestAfter = yield* measureBusiest(world, writers, 8000)
  return {
    ...scenario,
    busiestBefore,
    busiestAfter,
    slotsMoved: completed.reduce((sum, { count }) => sum + count, 0),
    jobs: completed.length,
    seconds: Duration.toSeconds(took),
    longestWaitMillis,
    longestPauseMillis: Math.max(0, ...completed.map(({ pauseMillis }) => pauseMillis)),
    remark,
    ...(yield* Effect.promise(() => writers.stop()))
  } satisfies ScenarioReport
})
