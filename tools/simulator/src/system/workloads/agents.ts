/** Whole agents beside an engine in memory, started and steered through their command line. */
import { createHash } from "node:crypto"

import type * as Api from "../entries/agent.ts"
import { checkAgents, isDrainedByCommands } from "../promises/agents.ts"
import { checkLeaders, missingLeader } from "../promises/leader.ts"
import type { Workload } from "../Workload.ts"
import type { Host } from "../world/Host.ts"
import type { Process } from "../world/Process.ts"
import type { World } from "../world/World.ts"
import { Engine } from "./agents/Engine.ts"
import { Operator } from "./agents/Operator.ts"
import { watchLeaders } from "./agents/watchLeaders.ts"

const leaseMillis = 2000
const deadlineMillis = 25_000
const configFile = "/etc/coterie.json"

/** The workload. */
export const agents: Workload<typeof Api> = {
  entry: new URL("../entries/agent.ts", import.meta.url),
  setUp: (world, load) => {
    const { random, timeline } = world
    const hosts = ["a", "b", "c"].map((name) => world.addHost(name))
    const settings = drawSettings(world)
    for (const host of hosts) writeConfig(host, hosts, settings)
    const engine = new Engine(world, hosts)
    const operator = new Operator(world, hosts, load)
    const { commands } = operator
    const leaders = watchLeaders(world)
    const daemons: Array<Process> = []
    const working = operator.work(leaders.running, random.chance(0.3))
    world.log("run", JSON.stringify(settings))
    return {
      hosts,
      args: ["agent", "--config", configFile],
      leaseMillis,
      leaseName: settings.election.strategy === "store" ? "coterie/app" : undefined,
      stopMillis: deadlineMillis,
      recoveryMillis: 60_000,
      main: async (process, api) => {
        daemons.push(process)
        api.main({ ...engine.beside(process), onElection: (token) => void leaders.watch(process, token) })
        checkExit(process, await process.ended)
      },
      leader: leaders.leader,
      missing: (sinceMillis) =>
        leaders.running().length < hosts.length
          ? "an agent has not started"
          : missingLeader(leaders.events, sinceMillis, 2 * leaseMillis),
      whenRecovered: () => working.then(() => checkDrains(world, operator, engine, hosts)),
      violations: () => [
        ...checkLeaders(leaders.events, leaseMillis),
        ...checkAgents(
          { mode: settings.mode, commands, transfers: engine.transfers, elections: engine.elections },
          Math.min(...daemons.map(({ terminated }) => terminated?.atMillis ?? timeline.now))
        )
      ]
    }
  }
}

const drawSettings = ({ random, store }: World) => ({
  mode: random.pick(["advise", "act"] as const),
  membership: random.pick(["heartbeat", "swim"]),
  election: random.chance(0.7) ? { strategy: "voters" } : { strategy: "store", store: store.url }
})

const writeConfig = (host: Host, hosts: ReadonlyArray<Host>, settings: ReturnType<typeof drawSettings>): void => {
  const scheme = settings.membership === "swim" ? "" : "http://"
  const config = {
    cluster: "app",
    node: { id: host.name, stateFolder: "/state" },
    peer: { listen: `${host.address}:7481` },
    membership: {
      mode: settings.membership,
      interval: `${leaseMillis / 4}ms`,
      deadAfter: `${leaseMillis}ms`,
      keys: [createHash("sha256").update("simulator").digest("base64")],
      peers: hosts.map(({ address, name }) => ({ id: name, address: `${scheme}${address}:7481` }))
    },
    election: { ...settings.election, lease: `${leaseMillis}ms` },
    locality: { mode: settings.mode, interval: "2s", cooldown: "5s", persistence: "0s", settle: "0s" },
    drain: { readinessDelay: "500ms", deadline: `${deadlineMillis}ms` }
  }
  host.disk.create(configFile).text = JSON.stringify(config)
  host.disk.sync(configFile)
  host.disk.sync("/etc")
}

/**
 * An agent ends only when it is told to, whatever its engine does. Without faults, its exit code is 0, or 130 before it
 * has started.
 */
const checkExit = ({ exitCode, name, terminated, world }: Process, ending: string): void => {
  if (ending === "SIGKILL") return
  if (terminated === undefined) world.violate("badExit", `${name} ended by itself with exit code ${exitCode}`)
  else if (exitCode === 1 && world.troubleUntilMillis < terminated.atMillis)
    world.violate("badExit", `${name} ended with exit code 1 after SIGTERM`)
}

/**
 * What a command has confirmed still holds, whatever has crashed since, and a drain that is reported as done has moved
 * the group.
 */
const checkDrains = async (world: World, operator: Operator, engine: Engine, hosts: ReadonlyArray<Host>) => {
  const run = (line: string) => operator.run(world.random.pick(hosts), line)
  const { exitCode, output } = await run("drain --json")
  if (exitCode !== 0) return world.violate("noRecovery", `without a fault, drain exited with ${exitCode}`)
  const { drained } = JSON.parse(output) as { readonly drained: ReadonlyArray<string> }
  for (const { name } of hosts) {
    const isDrained = drained.includes(name)
    if (isDrainedByCommands(operator.commands, name) === !isDrained)
      world.violate("lostDecision", `${name} is ${isDrained ? "" : "not "}drained, against what the commands said`)
    if (isDrained && (await run(`drain ${name} --wait`)).exitCode === 0 && engine.leader === name)
      world.violate("falseClaim", `drain --wait says that ${name} is empty, but it leads the group`)
  }
}
