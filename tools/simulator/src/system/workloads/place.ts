/** Where the processes of a run meet: at the store, or among themselves. */
import type { Process } from "../world/Process.ts"
import type { World } from "../world/World.ts"

/** The name of every simulated election. */
const name = "app"

/** Where a peer keeps its votes. */
export const stateFile = "/state/votes"

/** Draws a place and adds its machines. In the store, a process holds the lease under its own name. */
export const drawPlace = (world: World, peersShare: number) => {
  const hasStore = !world.random.chance(peersShare)
  const count = world.random.pick(hasStore ? [1, 2, 3, 3, 4] : [3, 3, 3, 3, 5])
  const hosts = ["a", "b", "c", "d", "e"].slice(0, count).map((host) => world.addHost(host))
  world.shareMachines(hosts)
  const peers = Object.fromEntries(hosts.map((host) => [host.name, `http://${host.address}:7070`]))
  let leader: Process | undefined
  const onLog = (process: Process) => (message: string) => {
    if (message === "this node leads") leader = process
  }
  return {
    hosts,
    /** The last process to win the election, by its own log. */
    leader: () => (leader?.isAlive === true ? leader : undefined),
    leaseName: hasStore ? name : undefined,
    optionsOf: (process: Process) => ({
      name,
      logger: loggerOf(process, onLog(process)),
      ...(hasStore ? { store: world.store.url, self: process.name } : { peers, self: process.host.name, stateFile })
    })
  }
}

/** Writes the product's log to the trace. A defect that the product catches and logs is still a fault. */
export const loggerOf = ({ name, world }: Process, onLog?: (message: string) => void) => {
  const at = (level: string) => (fields: Record<string, unknown>, message: string) => {
    const { defect, err } = fields
    const text = `${level}: ${message} ${JSON.stringify({ ...fields, err: err instanceof Error ? err.message : err })}`
    world.log(name, text)
    onLog?.(message)
    if (defect !== undefined || err instanceof TypeError) world.violate("defect", `${name} ${text}`)
  }
  return { info: at("info"), warn: at("warn"), error: at("error") }
}
