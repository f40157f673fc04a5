/**
 * The process of one seed, inside its namespaces. Its argument is a `SeedJob` as JSON. It writes `history.json` into
 * the job's folder.
 */
import { join } from "node:path"

import { recordHistory } from "../../harness/recordHistory.ts"
import { Timeline } from "../../harness/Timeline.ts"
import { suffer } from "./accidents.ts"
import { ail } from "./ailments.ts"
import { auditBackups, readBackups } from "./auditBackups.ts"
import { auditIsolation } from "./auditIsolation.ts"
import { auditDrift, auditStatus } from "./auditStatus.ts"
import type { History } from "./core/judge.ts"
import { isAccident, isAilment, isFullDisk, isPowerCut, isUnattended } from "./core/planSteps.ts"
import { makeNoise, slowDown } from "./falseAlarms.ts"
import { Fleet } from "./Fleet.ts"
import { fillDisks } from "./fullDisks.ts"
import { startNetwork } from "./Machine.ts"
import { powerCuts } from "./powerCuts.ts"
import type { SeedJob } from "./Site.ts"
import { createGroup, steps } from "./steps.ts"
import { witnessTheRest } from "./witness.ts"

const job = JSON.parse(process.argv[2] ?? "") as SeedJob
const { folder, plan } = job
const timeline = new Timeline(join(folder, "timeline.log"))

const runSteps = async (fleet: Fleet): Promise<void> => {
  for (const step of plan.steps) {
    timeline.note(`step: ${step.kind}`)
    const { choice, fault, kind } = step
    if (kind === "noise") await makeNoise(fleet, plan)
    else if (kind === "slowDisk") await slowDown(fleet, plan)
    else if (isFullDisk(kind)) await fillDisks(fleet, kind, choice, fault)
    else if (isAilment(kind)) await ail(fleet, kind, choice, plan)
    else if (isAccident(kind)) await suffer(fleet, kind, choice)
    else if (isPowerCut(kind)) await powerCuts[kind](fleet, choice)
    else await steps[kind](fleet, step, plan)
    await fleet.settle()
    await fleet.audit()
    if (plan.hasPowerCuts === true) await readBackups(fleet, plan)
    if (!isUnattended(plan) || plan.hasPowerCuts === true) continue
    if (plan.isConfined === true) await auditIsolation(fleet, plan)
    await auditBackups(fleet, plan)
    // A dead machine is rightly reported, and so are four voters in three zones.
    const mustBeOk = plan.isHistory === true && kind !== "death" && kind !== "grow"
    await auditStatus(fleet, plan, mustBeOk || plan.isConfined === true)
  }
  if (plan.hasTenants !== true) return
  if (plan.engine === "rqlite") await auditDrift(fleet)
  await auditStatus(fleet, plan, true)
}

const runSeed = async (fleet: Fleet): Promise<History> => {
  let unsettled: string | undefined
  try {
    await Promise.all(fleet.machines.map((machine) => fleet.start(machine)))
    const create = (index: number) => createGroup(fleet, `t${index + 1}`, index)
    // Two power cuts must not overlap.
    if (plan.hasPowerCuts === true) for (let index = 0; index < plan.groups; index++) await create(index)
    else await Promise.all(Array.from({ length: plan.groups }, (_, index) => create(index)))
    await fleet.settle()
    await runSteps(fleet)
  } catch (error) {
    await readBackups(fleet, plan)
    unsettled = error instanceof Error ? error.message : String(error)
  }
  if (plan.hasTenants === true) witnessTheRest(fleet, "the tenants' own writes")
  return fleet.finish(unsettled)
}

await recordHistory(folder, () => {
  startNetwork()
  return runSeed(new Fleet(job, timeline))
})
