/**
 * Fills the agents' list of groups, and then restarts all agents. Most groups come from the nodes' records, since a
 * creation takes a second to simulate.
 */
import { bundle } from "./bundle.ts"
import type * as Api from "./entries/platform.ts"
import { ledgerOf, unsettledGroup } from "./promises/replicas.ts"
import { ask } from "./workloads/replicas/OnCall.ts"
import { agentArgs, founderOn, Platform } from "./workloads/replicas/Platform.ts"
import { tenants } from "./workloads/tenants.ts"
import { Tenants } from "./workloads/tenants/Tenants.ts"
import type { Host } from "./world/Host.ts"
import { World } from "./world/World.ts"

const waitMillisMax = 600_000

/** How many of the groups `create` makes. */
const createdCount = 10

const inheritAll = (names: ReadonlyArray<string>, all: Tenants, hosts: ReadonlyArray<Host>, world: World): void => {
  const held = names.flatMap((name, index) => {
    const homes = [0, 1, 2].flatMap((copy) => hosts[(index + copy) % hosts.length] ?? [])
    return all.inherit(
      name,
      index.toString(16).padStart(14, "0"),
      homes.map((host) => founderOn(host, world))
    )
  })
  for (const [host, own] of Map.groupBy(held, (one) => one.host)) {
    const empty = { schema: "replica-ledger/v1", token: 0, intents: [], retired: [], admitted: [] }
    host.disk.create(ledgerOf(host)).text = JSON.stringify({
      ...empty,
      records: own.map(({ record }) => record)
    })
  }
}

/** Returns what has happened, a sentence each. Rejects if a promise is broken, or the groups are not whole in time. */
export const listAtSize = async (size: { readonly groups: number; readonly nodes: number }) => {
  const evaluate = await bundle(tenants.entry)
  const world = Object.assign(new World(1), { isStormy: false })
  const { timeline } = world
  const hosts = Array.from({ length: size.nodes }, (_, index) => world.addHost(`n${index + 1}`))
  const platform = new Platform(world, { joinsAs: "learner", hasFlags: false, badShare: 0, lateShare: 0 })
  platform.configure(hosts, { replicas: { mode: "act" } })
  const all = new Tenants(platform)
  const waitFor = async (missing: () => string | undefined) => {
    for (const endMillis = timeline.now + waitMillisMax; ;) {
      const untilMillis = timeline.now + 1000
      await timeline.runUntil(() => timeline.now >= untilMillis)
      const problem = world.violations[0]?.detail ?? missing()
      if (problem === undefined) return
      if (world.violations.length > 0 || timeline.now > endMillis) throw new Error(problem)
    }
  }
  const startAgents = async () => {
    for (const host of hosts)
      world.spawn(host, (process) => {
        process.args = agentArgs
        ;(evaluate(process, world) as typeof Api).main(all.beside(process))
      })
    const readyAt = timeline.now + 30_000
    await waitFor(() => (timeline.now < readyAt ? "the agents are starting" : undefined))
  }
  /** Resolves with the refusals. */
  const send = async (verb: "create" | "set", names: ReadonlyArray<string>) => {
    const outcomes: Array<string | undefined> = []
    for (const [index, name] of names.entries()) {
      const agent = platform.agents[index % hosts.length]
      if (agent === undefined) throw new Error("an agent has not started")
      void ask(agent, ({ change }) => change(verb, name, 3)).then((outcome) => outcomes.push(outcome))
      if (index % 50 === 49 || index === names.length - 1)
        await waitFor(() => (outcomes.length > index ? undefined : `a ${verb} has no response`))
    }
    return outcomes.filter((outcome) => outcome !== undefined)
  }
  // A name of the greatest length takes the most room in the list.
  const names = Array.from({ length: size.groups }, (_, index) => `t${index}-`.padEnd(63, "x"))
  const goal = { living: hosts, open: hosts, foreign: new Set<never>() }
  const unsettled = () => [...platform.groups.values()].map((one) => unsettledGroup(one, 3, goal)).find(Boolean)

  inheritAll(names.slice(createdCount), all, hosts, world)
  await startAgents()
  const [refusal] = await send("create", names.slice(0, createdCount))
  if (refusal !== undefined) throw new Error(refusal)
  await waitFor(unsettled)
  for (const process of world.alive) process.end("SIGKILL")
  await startAgents()
  const lost = await send("set", names)
  const [further = "it is created"] = await send("create", ["further"])
  if (lost.length > 0) throw new Error(lost[0])
  return [
    `after a restart of all ${hosts.length} agents, the list has all ${names.length} groups`,
    `one further group: ${further}`
  ]
}
