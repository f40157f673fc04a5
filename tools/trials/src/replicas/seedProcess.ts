/**
 * The process of one seed, inside its namespaces. Its argument is a `SeedJob` as JSON. It writes `history.json` into
 * the job's folder.
 */
import { execFileSync } from "node:child_process"
import { chmodSync, cpSync, globSync, mkdirSync } from "node:fs"
import { basename, dirname, join } from "node:path"

import { longestGap } from "../harness/latencies.ts"
import { recordHistory } from "../harness/recordHistory.ts"
import { Timeline } from "../harness/Timeline.ts"
import { accidents, beforeAnyMove } from "./accidents.ts"
import type { History, Join } from "./core/brokenPromises.ts"
import { Platform, Unsettled } from "./Platform.ts"
import type { SeedJob } from "./runSeeds.ts"

const { folder, plan, program } = JSON.parse(process.argv[2] ?? "") as SeedJob
const timeline = new Timeline(join(folder, "timeline.log"))
const data = join(folder, "data")

const measureJoin = async (platform: Platform): Promise<Join> => {
  const startMs = timeline.now()
  const movesBefore = platform.moves
  const { firstMoveMs } = await platform.change({ kind: "join", node: "n5" })
  await platform.settle()
  const endMs = timeline.now()
  const pauses = platform.tenants.map(({ acknowledgedMs }) => longestGap(acknowledgedMs, startMs, endMs))
  return {
    firstMoveMs,
    settledMs: endMs - startMs,
    counts: platform.nodes.map(({ disk }) => disk.replicas.length),
    moves: platform.moves - movesBefore,
    longestPauseMs: Math.max(...pauses)
  }
}

const runSeed = async (platform: Platform): Promise<History> => {
  let measured: Join | undefined
  let unsettled: string | undefined
  try {
    await Promise.all(platform.nodes.map((node) => node.start()))
    await platform.settle()
    await beforeAnyMove(platform, plan.accidents)
    measured = await measureJoin(platform)
    for (const { choice, kind } of plan.accidents) {
      timeline.note(`accident: ${kind}`)
      await accidents[kind](platform, choice)
      await platform.settle()
      // A later move could remove a voter that is wrong.
      await Promise.all(platform.tenants.map((tenant) => tenant.audit()))
    }
    for (const { change, faults } of plan.rounds) {
      await platform.change(change)
      for (const fault of faults) await platform.strike(fault)
      await platform.settle()
    }
    // A dead node returns with replicas that have been replaced. They must not rejoin, and must be deleted.
    for (const { id } of platform.nodes.filter(({ isOn }) => !isOn)) await platform.change({ kind: "return", node: id })
    await platform.settle()
    await platform.stayAtRest(5000)
  } catch (error) {
    if (!(error instanceof Unsettled)) throw error
    unsettled = error.message
  }
  const groups = await Promise.all(platform.tenants.map((tenant) => tenant.finish()))
  return { groups, outages: platform.outages, join: measured, moves: platform.moves, unsettled }
}

const keepLogs = (): void => {
  for (const log of globSync(join(data, "*/*/log"))) cpSync(log, join(folder, `${basename(dirname(log))}.log`))
}

process.on("exit", keepLogs)
await recordHistory(folder, () => {
  // Each node runs as a user of its own.
  chmodSync(folder, 0o755)
  // Unlike tmpfs, ramfs takes no memory for the 128 MB that each etcd preallocates.
  mkdirSync(data)
  execFileSync("mount", ["-t", "ramfs", "ramfs", data])
  const platform = new Platform({ engine: plan.engine, program, data, logs: folder }, plan.groups, timeline)
  return runSeed(platform)
})
