/** Five agents move the replicas of a few groups. One machine begins empty, and one group is not theirs to change. */
import type * as Api from "../entries/platform.ts"
import { unsettled } from "../promises/replicas.ts"
import type { Workload } from "../Workload.ts"
import type { Host } from "../world/Host.ts"
import type { World } from "../world/World.ts"
import { hostTimeoutMillis } from "./replicas/misbehaving.ts"
import { Operator } from "./replicas/Operator.ts"
import { agentArgs, Platform } from "./replicas/Platform.ts"

/** The scale of the faults, and so the length of a run. The agents keep their default lease of 4 s, because heartbeats are a run's main cost. */
const leaseMillis = 2500

/** The workload. */
export const replicas: Workload<typeof Api> = {
  entry: new URL("../entries/platform.ts", import.meta.url),
  setUp: (world) => {
    const hosts = ["a", "b", "c", "d", "e"].map((name) => world.addHost(name))
    const platform = makePlatform(world, hosts)
    const operator = new Operator(world, platform, hosts)
    void operator.work()
    const missing = () => {
      const living = hosts.filter((host) => !platform.rules.lost.has(host))
      if (platform.agents.length < living.length) return "an agent has not started"
      if (!operator.isDone) return "the operator's decisions are not confirmed"
      const open = living.filter((host) => host !== operator.drained)
      return unsettled([...platform.groups.values()], { wanted: platform.wanted, living, open })
    }
    return {
      hosts,
      args: agentArgs,
      leaseMillis,
      leaseName: undefined,
      stopMillis: 30_000,
      recoveryMillis: 90_000,
      main: async (process, api) => {
        api.main(platform.beside(process))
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

const makePlatform = (world: World, hosts: ReadonlyArray<Host>): Platform => {
  const { random, store } = world
  const settings = {
    joinsAs: random.pick(["learner", "voter"] as const),
    badShare: random.pick([0, 0.05, 0.2]),
    lateShare: random.pick([0, 0.3, 0.6]),
    election: random.chance(0.7) ? { strategy: "leased" } : { strategy: "lease", store: store.url }
  }
  world.log("run", JSON.stringify(settings))
  const platform = new Platform(world, settings)
  platform.configure(hosts, {
    election: settings.election,
    replicas: {
      mode: "act",
      interval: "3s",
      replaceAfter: "4s",
      giveUpAfter: "15s",
      hostTimeout: `${hostTimeoutMillis}ms`
    }
  })
  for (const [index, spared] of hosts.slice(0, 4).entries())
    platform.wanted.set(
      platform.create(
        `t${index + 1}`,
        hosts.slice(0, 4).filter((host) => host !== spared)
      ),
      3
    )
  platform.rules.unwanted.add(platform.create("other", hosts.slice(0, 3)))
  return platform
}
