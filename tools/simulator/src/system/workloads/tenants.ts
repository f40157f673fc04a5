/**
 * Four agents keep the list of groups, while an operator creates, resizes, deletes and recovers them, and clients ask
 * for their addresses.
 */
import type * as Api from "../entries/platform.ts"
import type { Workload } from "../Workload.ts"
import { drawZones, hasHistory } from "./machines.ts"
import { agentArgs, Platform } from "./replicas/Platform.ts"
import { Ailments } from "./tenants/Ailments.ts"
import { Breakdowns } from "./tenants/Breakdowns.ts"
import { liveThroughHistory } from "./tenants/history.ts"
import { Owner } from "./tenants/Owner.ts"
import { Ports } from "./tenants/Ports.ts"
import { StatusWatch } from "./tenants/StatusWatch.ts"
import { Tenants } from "./tenants/Tenants.ts"

/** The workload. */
export const tenants: Workload<typeof Api> = {
  entry: new URL("../entries/platform.ts", import.meta.url),
  setUp: (world) => {
    const { random } = world
    const hosts = ["a", "b", "c", "d"].map((name) => world.addHost(name))
    drawZones(world, hosts)
    const settings = {
      joinsAs: random.pick(["learner", "voter"] as const),
      hasFlags: false,
      badShare: random.pick([0, 0.2]),
      lateShare: random.pick([0, 0.3])
    }
    world.log("run", JSON.stringify(settings))
    const platform = new Platform(world, settings)
    platform.configure(hosts, {
      decommission: { enabled: true },
      replicas: { mode: "act", interval: "3s", replaceAfter: "20s", giveUpAfter: "15s", hostTimeout: "2s" }
    })
    const all = new Tenants(platform)
    const owner = new Owner(world, all)
    const breakdowns = new Breakdowns(world, platform)
    const ports = new Ports(platform)
    const ailments = new Ailments(world, platform, ports)
    const status = new StatusWatch(platform, ports, owner.wanted)
    void Promise.all([owner.work(), owner.beClients(), owner.watchMachines()])
    return {
      hosts,
      args: agentArgs,
      leaseMillis: 4000,
      leaseName: undefined,
      stopMillis: 30_000,
      recoveryMillis: 240_000,
      main: async (process, api) => {
        const found = ailments.affect(all.beside(process), process.host)
        api.main({ ...found, host: breakdowns.affect(found.host, process.host) })
        if ((await process.ended) !== "SIGKILL" && process.terminated === undefined)
          world.violate("badExit", `${process.name} ended by itself with exit code ${process.exitCode}`)
      },
      leader: () => platform.agents.find(([, { token }]) => token() !== undefined)?.[0],
      missing: () => (world.isStormy && platform.agents.length > 0 ? undefined : owner.missing()),
      whenRecovered: async () => {
        await owner.keepAGroup()
        void status.watch()
        if (hasHistory(world)) return liveThroughHistory({ world, hosts, platform, owner, status })
        const groups = [...platform.groups.values()].filter(({ replicas }) => replicas.length > 0)
        return (world.seed % 5 === 4 ? breakdowns : ailments).strike(groups)
      },
      violations: () => []
    }
  }
}
