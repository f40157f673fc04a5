/** The fault that a quick failover must survive: a process ends while another one, which still has leases, is cut off. */
import type { Process } from "../../world/Process.ts"
import type { World } from "../../world/World.ts"

/** Strikes while the world is stormy. Usually it is the coordinator that ends. */
export const strandHosts = async (
  world: World,
  leader: () => Process | undefined,
  leaseMillis: number
): Promise<void> => {
  const { network, random, timeline } = world
  for (;;) {
    await timeline.sleep(random.between(3, 6) * leaseMillis)
    if (!world.isStormy) return
    if (world.alive.length < 2) continue
    const victim = (random.chance(0.7) ? leader() : undefined) ?? random.pick(world.alive)
    const { host, name } = random.pick(world.alive.filter((process) => process !== victim))
    const millis = 2 * leaseMillis
    world.log("fault", `${name} is cut off for ${millis} ms, and ${victim.name} ends`)
    world.troubleUntilMillis = Math.max(world.troubleUntilMillis, timeline.now + millis)
    network.cut((from, to) => from === host || to === host, millis)
    if (random.chance(0.7)) victim.end("SIGKILL")
    else victim.terminate()
  }
}
