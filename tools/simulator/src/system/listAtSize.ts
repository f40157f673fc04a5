/** Fills the agents' list of groups, and then restarts all agents. */
import { bundle } from "./bundle.ts"
import type * as Api from "./entries/platform.ts"
import { unsettledGroup } from "./promises/replicas.ts"
import { ask } from "./workloads/replicas/OnCall.ts"
import { agentArgs, Platform } from "./workloads/replicas/Platform.ts"
import { tenants } from "./workloads/tenants.ts"
import { Tenants } from "./workloads/tenants/Tenants.ts"
import { World } from "./world/World.ts"

const waitMillisMax = 600_000

/** Returns what has happened, a sentence each. Rejects if a promise is broken, or the groups are not whole in time. */
export const listAtSize = async (size: { readonly groups: number; readonly nodes: number }) => {
  const evaluate = await bundle(tenants.entry)
  const world = Object.assign(new World(1), { isStormy: false })
  const { timeline } = world
  const hosts = Array.from({ length: size.nodes }, (_, index) => world.addHost(`n${index + 1}`))
  const platform = new Platform(world, { joinsAs: "learner", hasFlags: false, badShare: 0, lateShare: 0 })
  platform.configure(hosts, { replicas: { mode: "act", movesPerNode: 20 } })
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
  const unsettled = () =>
    [...platform.groups.values()].map((one) => unsettledGroup(one, 3, goal)).find(Boolean)

  await startAgents()
  const [startMillis, [refusal]] = [timeline.now, await send("create", names)]
  if (refusal !== undefined) throw new Error(refusal)
  await waitFor(unsettled)
  const seconds = Math.round((timeline.now - startMillis) / 1000)
  for (const process of world.alive) process.end("SIGKILL")
  await startAgents()
  const [lost, [further = "it is created"]] = [await send("set", names), await send("create", ["further"])]
  if (lost.length > 0) throw new Error(lost[0])
  return [
    `${platform.groups.size} groups were created on ${hosts.length} nodes, and were whole after ${seconds} simulated seconds`,
    `after a restart of all agents, the list has all ${names.length} of them`,
    `one further group: ${further}`
  ]
}
