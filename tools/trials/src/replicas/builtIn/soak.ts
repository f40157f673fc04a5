/** A long unattended run. Two machines stay up throughout, and show whether anything grows. */
import fs from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { retireBroken, suffer } from "./accidents.ts"
import type { Usage } from "./core/judge.ts"
import { isAccident } from "./core/planSteps.ts"
import { type Fleet, itemOf } from "./Fleet.ts"
import type { Machine } from "./Machine.ts"
import type { SeedJob } from "./Site.ts"
import { createGroup } from "./steps.ts"

const minuteMs = 60_000

const filesIn = (directory: string, pattern = "**"): ReadonlyArray<fs.Stats> =>
  fs
    .globSync(join(directory, pattern))
    .flatMap((path) => fs.statSync(path, { throwIfNoEntry: false }) ?? [])
    .filter((stats) => stats.isFile())

const usageOf = (machine: Machine, minute: number): Usage => {
  const pids = { agent: machine.pidOf("agent"), forwarder: machine.pidOf("forwarder") }
  const state = machine.pathOf("state")
  const backups = machine.pathOf("backups")
  const figures: Record<string, number> = { replicas: machine.replicas.length }
  for (const [name, pid] of Object.entries(pids)) {
    if (pid === undefined) continue
    const status = fs.readFileSync(`/proc/${pid}/status`, "utf8")
    figures[`${name}: RSS, KiB`] = Number(/VmRSS:\s*(\d+)/.exec(status)?.[1])
    figures[`${name}: descriptors`] = fs.readdirSync(`/proc/${pid}/fd`).length
  }
  const stored = {
    state: filesIn(state),
    "host's own files": filesIn(machine.dataDisk.path, "{*,*/replica.json}"),
    "data directory": filesIn(machine.dataDisk.path),
    backups: filesIn(backups)
  }
  for (const [name, files] of Object.entries(stored)) {
    figures[`${name}: bytes`] = files.reduce((sum, { size }) => sum + size, 0)
    figures[`${name}: files`] = files.length
  }
  const backupAges = machine.replicas.map(({ group, name }) => ({
    replica: `${name} of ${group}`,
    ms: Date.now() - Math.max(0, ...filesIn(backups, `${group}_*.db`).map(({ mtimeMs }) => mtimeMs))
  }))
  return { node: machine.id, minute, pids, figures, backupAges }
}

/** Each round creates a group, has the plan's next accident, and deletes the group. It takes at least a minute. */
export const soak = async (fleet: Fleet, { folder, plan }: SeedJob, minutes: number): Promise<void> => {
  const { timeline } = fleet
  const spared = fleet.machines.slice(0, 2)
  const startMs = timeline.now()
  const minute = () => (timeline.now() - startMs) / minuteMs
  for (let round = 0; minute() < minutes; round++) {
    const pace = pause(minuteMs)
    const { choice, kind } = itemOf(plan.steps, round)
    const group = await createGroup(fleet, `t${plan.groups + round + 1}`, round)
    await fleet.settle()
    if (isAccident(kind)) await suffer(fleet, kind, choice + round, spared)
    await fleet.settle()
    await retireBroken(fleet)
    await fleet.release(group)
    await fleet.command(`group delete ${group.name} --yes`, round)
    await fleet.settle()
    await fleet.audit()
    await pace
    for (const machine of spared) {
      const usage = await fleet.eventually(`${machine.id} cannot be measured`, async () => usageOf(machine, minute()))
      fleet.usages.push(usage)
      fs.appendFileSync(join(folder, "usage.jsonl"), `${JSON.stringify(usage)}\n`)
    }
  }
}
