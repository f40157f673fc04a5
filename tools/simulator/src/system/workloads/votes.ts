/**
 * Agents that replace their own voters. Votes move during the faults, and afterwards voters fail for good, one after
 * the other.
 */
import { createHash } from "node:crypto"

import type * as Api from "../entries/voter.ts"
import { checkLeaders, missingLeader } from "../promises/leader.ts"
import { findWeaknesses } from "../promises/okStatus.ts"
import { VoteHistory } from "../promises/votes.ts"
import type { Workload } from "../Workload.ts"
import type { Host } from "../world/Host.ts"
import type { Process } from "../world/Process.ts"
import type { World } from "../world/World.ts"
import { watchLeaders } from "./agents/watchLeaders.ts"
import { configFile, drawZones, eraseState, hasHistory, readMachines } from "./machines.ts"

const leaseMillis = 2000
const recoveryMillis = 60_000

/** The workload. */
export const votes: Workload<typeof Api> = {
  entry: new URL("../entries/voter.ts", import.meta.url),
  setUp: (world) => {
    const { random, timeline } = world
    const { hosts, voters } = addMachines(world)
    const history = new VoteHistory(world, voters)
    const leaders = watchLeaders(world)
    const agents = new Map<Process | undefined, Api.Voter>()
    const append = async (note: keyof Api.Voter["append"]) => {
      const process = leaders.leader()
      const entry = `${Math.round(timeline.now)};`
      const agent = agents.get(process)
      await process?.sleep(0)
      return agent !== undefined && history.append(note, () => agent.append[note](entry))
    }
    const missing = (sinceMillis: number) => weaknessOf(world, voters) ?? missingLeader(leaders.events, sinceMillis, 0)
    void repeat(world, 50, () => history.poll())
    void repeat(world, 700, () => world.isStormy && void append(random.pick(["decisions", "registry"] as const)))
    for (const millis of [3000, 13_000]) timeline.after(millis, () => world.isStormy && strikeVoter(world, history))
    return {
      hosts,
      args: ["agent", "--config", configFile],
      // Shortens the storm to 21 s.
      leaseMillis: 1400,
      leaseName: undefined,
      stopMillis: 25_000,
      recoveryMillis,
      main: (process, api) => {
        api.main(
          () => process.random.pick([0, 0, 1500]),
          (agent) => {
            agents.set(process, agent)
            void leaders.watch(process, agent.token)
          }
        )
        return process.ended
      },
      leader: leaders.leader,
      missing,
      whenRecovered: () =>
        loseVoters(
          world,
          history,
          hosts.length - voters.length,
          async (sinceMillis) =>
            missing(sinceMillis) ??
            ((await append("registry")) && (await append("decisions")) ? undefined : "no change is stored")
        ),
      violations: () => checkLeaders(leaders.events, leaseMillis)
    }
  }
}

/** The voters must become as sound as an ok status promises. Once all machines vote, nothing can improve their zones. */
const weaknessOf = (world: World, founders: ReadonlyArray<string>): string | undefined => {
  const facts = readMachines(world, founders)
  if (facts.agents.listed > founders.length) return "there is a surplus voter"
  const machines =
    facts.machines.length > founders.length ? facts.machines : facts.machines.map(({ name }) => ({ name }))
  return findWeaknesses({ ...facts, machines, groups: [] })[0]
}

const addMachines = (world: World) => {
  const { random } = world
  const names = ["a", "b", "c", "d", "e", "f", "g"].slice(0, random.chance(0.05) ? 7 : random.pick([4, 4, 5]))
  const hosts = names.map((name) => world.addHost(name))
  drawZones(world, hosts)
  const voters = names.slice(0, names.length === 7 ? 5 : 3)
  const settings = {
    voters,
    // Heartbeats over HTTP take several times as long to simulate.
    mode: names.length < 7 && random.chance(0.15) ? "heartbeat" : "swim",
    replaceAfter: random.pick([1, 1, 1000])
  }
  for (const host of hosts) host.disk.replace(configFile, JSON.stringify(configOf(host, hosts, settings)))
  world.log("run", JSON.stringify(settings))
  return { hosts, voters }
}

const configOf = (
  host: Host,
  hosts: ReadonlyArray<Host>,
  { mode, replaceAfter, voters }: { mode: string; replaceAfter: number; voters: ReadonlyArray<string> }
) => ({
  cluster: "app",
  node: { id: host.name, stateFolder: "/state", zone: host.zone },
  peer: { listen: `${host.address}:7481` },
  membership: {
    mode,
    interval: "650ms",
    deadAfter: `${leaseMillis}ms`,
    keys: [createHash("sha256").update("simulator").digest("base64")],
    peers: hosts.map(({ address, name }) => ({
      id: name,
      address: `${mode === "swim" ? "" : "http://"}${address}:7481`
    }))
  },
  election: { voters, lease: `${leaseMillis}ms` },
  drain: { readinessDelay: "500ms", deadline: "25s" },
  decommission: { enabled: true },
  replicas: { host: "simulated", mode: "act", replaceAfter }
})

const repeat = async ({ timeline }: World, millis: number, act: () => unknown): Promise<never> => {
  for (;;) {
    await timeline.sleep(millis)
    act()
  }
}

const anyVoter = ({ hosts, random }: World, { latest }: VoteHistory): Host =>
  random.pick(hosts.filter(({ name }) => latest.voters.includes(name)))

/** The common faults are mostly too short to move a vote. */
const strikeVoter = (world: World, history: VoteHistory): void => {
  const { network, random, timeline } = world
  const host = anyVoter(world, history)
  const millis = random.between(7000, 11_000)
  const isFull = random.chance(0.6)
  world.log("fault", `${host.name} is ${isFull ? "full" : "cut off"} for ${Math.round(millis)} ms`)
  world.troubleUntilMillis = Math.max(world.troubleUntilMillis, timeline.now + millis)
  if (!isFull) return network.cut((from, to) => from === host || to === host, millis)
  host.disk.isFull = true
  timeline.after(millis, () => (host.disk.isFull = false))
}

/** It may be back before its forgotten grant has expired, while one more machine is cut off. */
const reinstall = (world: World, host: Host): string => {
  const { network, random } = world
  const cutOff = random.pick(world.hosts)
  host.losePower(random.pick([1, 1, 5000]))
  for (const process of world.alive) if (process.host === host) process.end("SIGKILL")
  eraseState(host, true)
  network.cut((from, to) => from === cutOff || to === cutOff, random.between(0, 3 * leaseMillis))
  return `the reinstall of ${host.name}`
}

/** Uses up all spares. The former voters then return together, and at first reach only each other. */
const loseVoters = async (
  world: World,
  history: VoteHistory,
  spares: number,
  missing: (sinceMillis: number) => Promise<string | undefined>
): Promise<void> => {
  const { network, random, timeline } = world
  const recoverFrom = async (event: string) => {
    world.log("fault", event)
    const sinceMillis = timeline.now
    for (let lack; (lack = await missing(sinceMillis)) !== undefined; await timeline.sleep(250))
      if (timeline.now > sinceMillis + recoveryMillis) return world.violate("noRecovery", `after ${event}, ${lack}`)
  }
  const lost = new Set<Host>()
  await recoverFrom("the last fault")
  const reinstallOne = async () => {
    if (hasHistory(world)) await recoverFrom(reinstall(world, anyVoter(world, history)))
  }
  await reinstallOne()
  while (lost.size < spares) {
    const host = anyVoter(world, history)
    lost.add(host)
    if (random.chance(0.3)) host.disk.isFull = true
    else {
      host.isOn = false
      for (const process of world.alive) if (process.host === host) process.end("SIGKILL")
    }
    await recoverFrom(`the ${host.isOn ? "full disk" : "death"} of ${host.name}`)
  }
  await reinstallOne()
  network.cut((from, to) => lost.has(from) !== lost.has(to), 2.5 * leaseMillis)
  for (const host of lost) [host.isOn, host.disk.isFull] = [true, false]
  await timeline.sleep(3.5 * leaseMillis)
  await recoverFrom("the return of the former voters")
}
