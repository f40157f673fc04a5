/** One system goes through the scenarios, one after the other, while its clients call. */

import { PollTimeout } from "@coterie/tools-engines"
import { now } from "@coterie/tools-trials/harness/now"

import { figuresOf } from "./core/figures.ts"
import type { DeployRow, ScenarioName, SystemName } from "./core/missedGoals.ts"
import { firstProcesses, type Service } from "./startService.ts"

/** How many shards each service has. */
export const shardCount = 30

/** Begins at rest. May give a step that restores the service afterwards, which is not measured. */
type Scenario = (service: Service, system: SystemName) => Promise<(() => Promise<void>) | void>

const scenarios: Readonly<Record<ScenarioName, Scenario>> = {
  "rolling-restart": async ({ atRest, processes, start }, system) => {
    for (const name of firstProcesses) {
      await processes.stop(name, "SIGTERM")
      await start(name)
      // With standbys `ready()` alone must be enough. The others cannot know of their loads, so they get all the time they need.
      if (system !== "standbys") await atRest({ isInRollout: system === "no-state" })
    }
  },
  kill: async ({ processes, start }) => {
    // Not the coordinator: Effect's cluster has none.
    const victim = processes.find(false)
    await processes.stop(victim, "SIGKILL")
    return () => start(victim)
  }
}

/** In the order in which they run. */
export const scenarioNames = Object.keys(scenarios) as ReadonlyArray<ScenarioName>

/**
 * Starts the processes and runs the scenarios. If the service gets stuck, the rows of that scenario and of the later
 * ones say so.
 */
export const runScenarios = async (
  service: Service,
  {
    names,
    say,
    system
  }: {
    readonly names: ReadonlyArray<ScenarioName>
    readonly say: (line: string) => void
    readonly system: SystemName
  }
): Promise<ReadonlyArray<DeployRow>> => {
  const rows: Array<DeployRow> = []
  let prepare: (() => Promise<unknown>) | void = () => Promise.all(firstProcesses.map((name) => service.start(name)))
  let stuck: string | undefined
  for (const scenario of names) {
    let fromMillis = now()
    let startsBefore = service.processes.starts
    try {
      if (stuck === undefined) {
        await prepare?.()
        await service.atRest()
        fromMillis = now()
        startsBefore = service.processes.starts
        prepare = await scenarios[scenario](service, system)
        await service.atRest()
      }
    } catch (cause) {
      if (!(cause instanceof PollTimeout)) throw cause
      stuck = `${cause.reason} (in ${scenario})`
    }
    const window = { fromMillis, toMillis: now() }
    const calls = figuresOf(service.calls, window)
    const reads = figuresOf(service.reads, window)
    const loads = service.loads.filter((at) => at >= fromMillis).length
    rows.push({
      system,
      scenario,
      calls,
      reads,
      loads,
      // Without standbys, a shard that moves on during its load was never served.
      movesPerShard: Math.max(service.processes.starts - startsBefore, system === "standbys" ? 0 : loads) / shardCount,
      seconds: (window.toMillis - fromMillis) / 1000,
      stuck
    })
    say(`${system}, ${scenario}: ${stuck ?? `${calls.failed} of ${calls.count} calls failed, ${loads} loads`}`)
  }
  return rows
}
