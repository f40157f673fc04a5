/** The process of one seed, inside its namespaces. Its argument is a `SeedJob` as JSON. It writes `history.json` into the job's folder. */
import { join } from "node:path"

import { recordHistory } from "../../harness/recordHistory.ts"
import { Timeline } from "../../harness/Timeline.ts"
import { suffer } from "./accidents.ts"
import type { History } from "./core/judge.ts"
import { isAccident } from "./core/planSteps.ts"
import { Fleet } from "./Fleet.ts"
import { startNetwork } from "./Machine.ts"
import type { SeedJob } from "./Site.ts"
import { soak } from "./soak.ts"
import { createGroup, steps } from "./steps.ts"

const job = JSON.parse(process.argv[2] ?? "") as SeedJob
const { folder, plan } = job
const timeline = new Timeline(join(folder, "timeline.log"))

const runSteps = async (fleet: Fleet): Promise<void> => {
  for (const step of plan.steps) {
    timeline.note(`step: ${step.kind}`)
    await (isAccident(step.kind)
      ? suffer(fleet, step.kind, step.choice)
      : steps[step.kind](fleet, step, plan))
    await fleet.settle()
    await fleet.audit()
  }
}

const runSeed = async (fleet: Fleet): Promise<History> => {
  try {
    await Promise.all(fleet.machines.map((machine) => fleet.start(machine)))
    await Promise.all(
      Array.from({ length: plan.groups }, (_, index) => createGroup(fleet, `t${index + 1}`, index))
    )
    await fleet.settle()
    await (plan.minutes === undefined ? runSteps(fleet) : soak(fleet, job, plan.minutes))
    return await fleet.finish(undefined)
  } catch (error) {
    return fleet.finish(error instanceof Error ? error.message : String(error))
  }
}

await recordHistory(folder, () => {
  startNetwork()
  return runSeed(new Fleet(job, timeline))
})
