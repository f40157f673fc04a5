/** The faults of a system run. All of them stay within the conditions of the guarantees. */
import { fairWeather } from "./world/Network.ts"
import type { Process } from "./world/Process.ts"
import { serverTroubles } from "./world/Server.ts"
import type { World } from "./world/World.ts"

/** Strikes a process, or its surroundings, for so many ms. */
type Fault = (victim: Process, millis: number, world: World) => void

const neighboursOf = ({ host }: Process, world: World) => world.alive.filter((process) => process.host === host)

const faults: Readonly<Record<string, Fault>> = {
  stop: (victim) => victim.terminate(),
  crash: (victim) => victim.end("SIGKILL"),
  powerCut: (victim, millis, world) => {
    const hosts = world.hosts.filter(({ machine }) => machine === victim.host.machine)
    for (const host of hosts) host.losePower(millis)
    for (const process of world.alive) if (hosts.includes(process.host)) process.end("SIGKILL")
  },
  pause: (victim, millis) => victim.pause(millis),
  suspend: (victim, millis, world) => {
    victim.host.suspend(millis)
    for (const process of neighboursOf(victim, world)) process.pause(millis)
  },
  stalledDisk: ({ host, world }, millis) => void (host.disk.stalledUntilMillis = world.timeline.now + millis),
  isolate: ({ host, world }, millis) => world.network.cut((from, to) => from === host || to === host, millis),
  mute: ({ host, world }, millis) => world.network.cut((from) => from === host, millis),
  deafen: ({ host, world }, millis) => world.network.cut((_, to) => to === host, millis),
  cutLink: ({ host, world }, millis) => {
    const ends = new Set([host, world.random.pick(world.hosts)])
    world.network.cut((from, to) => ends.has(from) && ends.has(to), millis)
  },
  split: ({ world }, millis) => {
    const side = new Set(world.hosts.filter(() => world.random.chance(0.5)))
    world.network.cut((from, to) => side.has(from) !== side.has(to), millis)
  },
  badLinks: ({ world: { network, random, timeline } }, millis) => {
    network.weather = {
      delayMillisMax: random.pick([20, 300]),
      loss: random.pick([0, 0.2]),
      duplication: 0.1
    }
    timeline.after(millis, () => (network.weather = fairWeather))
  },
  ...Object.fromEntries(
    serverTroubles.map((kind): [string, Fault] => [
      `server ${kind}`,
      (_, millis, { random, servers }) => random.pick(servers).suffer(kind, millis)
    ])
  )
}

/**
 * Injects faults while the world is stormy. Each run has only some of the kinds, so that rare combinations come up more
 * often.
 */
export const injectFaults = async (
  world: World,
  { leader, leaseMillis }: { readonly leader: () => Process | undefined; readonly leaseMillis: number }
): Promise<void> => {
  const { random, timeline } = world
  const kinds = Object.entries(faults).filter(([name]) => name === "stop" || random.chance(0.4))
  const gapMillis = leaseMillis * random.pick([1.5, 3, 6])
  while (world.isStormy) {
    await timeline.sleep(random.between(0, gapMillis))
    if (world.alive.length === 0) continue
    const victim = (random.chance(0.6) ? leader() : undefined) ?? random.pick(world.alive)
    const [name, strike] = random.pick(kinds)
    const millis = leaseMillis * random.pick([0.3, 1.2, 4]) * random.between(0.3, 1)
    victim.afterSteps(Math.floor(random.between(1, 20)), () => {
      if (!world.isStormy || !victim.isAlive) return
      if (name !== "stop") {
        world.log("fault", `${name} at ${victim.name} for ${Math.round(millis)} ms`)
        world.troubleUntilMillis = Math.max(world.troubleUntilMillis, timeline.now + millis)
      }
      strike(victim, millis, world)
    })
  }
}
