/** Counts what the feature `replicas` costs at size: at rest, and to repair after the death of one node. */
import { parseArgs } from "node:util"

import { whole } from "../flags.ts"
import { bundle } from "./bundle.ts"
import type * as Api from "./entries/platform.ts"
import { unsettled } from "./promises/replicas.ts"
import { replicas } from "./workloads/replicas.ts"
import { beside } from "./workloads/replicas/beside.ts"
import { agentArgs, founderOn, Platform } from "./workloads/replicas/Platform.ts"
import type { Host } from "./world/Host.ts"
import { World } from "./world/World.ts"

/** The size of the platform. Each group has three replicas. */
interface Size {
  readonly groups: number
  readonly nodes: number
}

/** What all agents together did in a phase. */
interface PhaseCost {
  readonly phase: "rest" | "repair"
  readonly seconds: number
  /** The feature's calls between agents. */
  readonly calls: number
  /** Readings of a group's members, each of which asks all of them. */
  readonly readings: number
  /** Requests for the status of a local replica, by any feature. */
  readonly statuses: number
  /** Changes of members, and calls that change a host. */
  readonly steps: number
}

/** The default is five minutes, in which the groups of the dead node are only read. */
const replaceAfter = "10s"

const repairMillisMax = 300_000

const createGroups = (platform: Platform, hosts: ReadonlyArray<Host>, groups: number): void => {
  const nodes = hosts.length
  const { world } = platform.site
  for (let group = 0; group < groups; group++) {
    // Each round over the nodes has another stride, so that a node shares its groups with many others.
    const stride = 1 + (Math.floor(group / nodes) % Math.floor((nodes - 1) / 2))
    const homes = [0, 1, 2].flatMap((copy) => hosts[(group + copy * stride) % nodes] ?? [])
    platform.wanted.set(
      platform.create(
        `t${group}`,
        homes.map((host) => founderOn(host, world))
      ),
      3
    )
  }
}

/** Rejects if a promise is broken, or the groups are not whole in time. */
export const replicasAtSize = async ({ groups, nodes }: Size): Promise<ReadonlyArray<PhaseCost>> => {
  const evaluate = await bundle(replicas.entry)
  const world = Object.assign(new World(1), { isStormy: false })
  const { timeline } = world
  const hosts = Array.from({ length: nodes }, (_, index) => world.addHost(`n${index + 1}`))
  const platform = new Platform(world, { joinsAs: "learner", hasFlags: false, badShare: 0, lateShare: 0 })
  platform.configure(hosts, { replicas: { mode: "act", replaceAfter } })
  createGroups(platform, hosts, groups)
  for (const host of hosts) {
    world.spawn(host, (process) => {
      process.args = agentArgs
      ;(evaluate(process, world) as typeof Api).main(beside(platform, process))
    })
  }
  const settle = async (living: typeof hosts, millisMin: number): Promise<void> => {
    const endMillis = timeline.now + repairMillisMax
    for (let millis = millisMin; ; millis = 1000) {
      const untilMillis = timeline.now + millis
      await timeline.runUntil(() => timeline.now >= untilMillis)
      const problem =
        world.violations[0]?.detail ??
        unsettled([...platform.groups.values()], {
          wanted: platform.wanted,
          living,
          open: living,
          foreign: new Set()
        })
      if (problem === undefined) return
      if (world.violations.length > 0 || timeline.now > endMillis) throw new Error(problem)
    }
  }
  const measure = async (phase: PhaseCost["phase"], run: () => Promise<void>): Promise<PhaseCost> => {
    const startMillis = timeline.now
    platform.counts.clear()
    await run()
    const count = (name: string) => platform.counts.get(name) ?? 0
    const calls = count("replicas.report") + count("replicas.step") + count("replicas.host")
    const seconds = Math.round((timeline.now - startMillis) / 1000)
    return {
      phase,
      seconds,
      calls,
      readings: count("reading"),
      statuses: count("status"),
      steps: count("step")
    }
  }
  await settle(hosts, 25_000)
  const rest = await measure("rest", () => settle(hosts, 20_000))
  hosts.at(-1)?.losePower(Infinity)
  world.processes.at(-1)?.end("SIGKILL")
  return [rest, await measure("repair", () => settle(hosts.slice(0, -1), 1000))]
}

/** How the command is called. */
export const usage = `usage: npm run sim -- replicas [--groups N] [--nodes N] [--list] [--json]
Counts the calls and readings of the feature replicas, at rest and after a node dies. Default: 1000 groups on 50 nodes.
With --list, it fills the agents' list of groups instead, and restarts the agents.`

/** The command, or a sentence on what is wrong with it. */
export const readCommand = (
  args: ReadonlyArray<string>
): (Size & { readonly json: boolean; readonly list: boolean }) | string => {
  try {
    const { values } = parseArgs({
      args: args.slice(1),
      options: {
        groups: { type: "string", default: "1000" },
        nodes: { type: "string", default: "50" },
        list: { type: "boolean", default: false },
        json: { type: "boolean", default: false }
      }
    })
    return {
      groups: whole("groups", values.groups, { minimum: 1, maximum: 100_000 }),
      nodes: whole("nodes", values.nodes, { minimum: 4, maximum: 250 }),
      list: values.list,
      json: values.json
    }
  } catch (cause) {
    return cause instanceof Error ? cause.message : String(cause)
  }
}

/** The phases in Markdown. */
export const table = (phases: ReadonlyArray<PhaseCost>): string =>
  [
    "| phase | simulated seconds | calls between agents | readings of a group | local status requests | steps |",
    "| --- | --- | --- | --- | --- | --- |",
    ...phases.map(
      ({ calls, phase, readings, seconds, statuses, steps }) =>
        `| ${phase} | ${seconds} | ${calls} | ${readings} | ${statuses} | ${steps} |`
    )
  ].join("\n")
