/**
 * Five agents move the replicas of a few groups, which suffer accidents. One machine begins empty, and one group is not
 * theirs to change.
 */
import type * as Api from "../entries/platform.ts"
import { unsettled } from "../promises/replicas.ts"
import type { Workload } from "../Workload.ts"
import type { Host } from "../world/Host.ts"
import type { World } from "../world/World.ts"
import { beside } from "./replicas/beside.ts"
import { Fate } from "./replicas/Fate.ts"
import { slowOpenMillis } from "./replicas/hazards.ts"
import { hostTimeoutMillis } from "./replicas/misbehaving.ts"
import { OnCall } from "./replicas/OnCall.ts"
import { Operator } from "./replicas/Operator.ts"
import { agentArgs, founderOn, Platform } from "./replicas/Platform.ts"

/**
 * The scale of the faults, and so the length of a run. The agents keep their default lease of 4 s, because heartbeats
 * are a run's main cost.
 */
const leaseMillis = 2500

/** The workload. */
export const replicas: Workload<typeof Api> = {
  entry: new URL("../entries/platform.ts", import.meta.url),
  setUp: (world) => {
    const hosts = ["a", "b", "c", "d", "e"].map((name) => world.addHost(name))
    const fate = new Fate(world)
    const platform = makePlatform(world, hosts, fate)
    const operator = new Operator(world, platform, hosts)
    const onCall = new OnCall(world, platform)
    void Promise.all([operator.work(), onCall.work(), fate.work(platform, hosts)])
    const missing = () => {
      const living = hosts.filter((host) => !platform.rules.lost.has(host))
      if (platform.agents.length < living.length) return "an agent has not started"
      if (!operator.isDone) return "the operator's decisions are not confirmed"
      const open = living.filter((host) => host !== operator.drained)
      const { groups, rules, wanted } = platform
      const problem = unsettled([...groups.values()], { wanted, living, open, foreign: rules.foreign })
      return problem ?? (fate.isPending ? "an accident is yet to come" : undefined)
    }
    return {
      hosts,
      args: agentArgs,
      leaseMillis,
      leaseName: undefined,
      stopMillis: 30_000,
      recoveryMillis: fate.accidents.length + fate.hazards.length === 0 ? 90_000 : 180_000,
      main: async (process, api) => {
        api.main(beside(platform, process))
        if ((await process.ended) !== "SIGKILL" && process.terminated === undefined)
          world.violate("badExit", `${process.name} ended by itself with exit code ${process.exitCode}`)
      },
      leader: () => platform.agents.find(([, { token }]) => token() !== undefined)?.[0],
      missing: () => (world.isStormy && platform.agents.length > 0 ? undefined : missing()),
      whenRecovered: async () => {
        const steps = platform.counts.get("step")
        await world.timeline.sleep(4000)
        if (platform.counts.get("step") !== steps)
          world.violate("restless", "a step was taken after all groups were as they should be")
      },
      violations: () => []
    }
  }
}

const makePlatform = (world: World, hosts: ReadonlyArray<Host>, { accidents, hazards }: Fate): Platform => {
  const { random, store } = world
  const settings = {
    joinsAs: random.pick(["learner", "voter"] as const),
    hasFlags: random.chance(0.8),
    badShare: random.pick([0, 0.05, 0.2]),
    lateShare: random.pick([0, 0.3, 0.6]),
    election: random.chance(0.7) ? { strategy: "voters" } : { strategy: "store", store: store.url }
  }
  world.log("run", JSON.stringify({ ...settings, accidents, hazards }))
  const platform = new Platform(world, settings)
  platform.configure(hosts, {
    election: settings.election,
    decommission: { enabled: true },
    replicas: {
      mode: "act",
      interval: "3s",
      replaceAfter: "4s",
      giveUpAfter: `${15_000 + (hazards.includes("slowOpening") ? slowOpenMillis : 0)}ms`,
      hostTimeout: `${hostTimeoutMillis}ms`
    }
  })
  const founders = hosts.slice(0, 4).map((host) => founderOn(host, world))
  for (const [index, spared] of founders.entries()) {
    const group = platform.create(
      `t${index + 1}`,
      founders.filter((one) => one !== spared)
    )
    platform.wanted.set(group, 3)
  }
  platform.rules.unwanted.add(platform.create("other", founders.slice(0, 3)))
  return platform
}
