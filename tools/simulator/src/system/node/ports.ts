/** Binding ports and finding machines. */
import type { Host } from "../world/Host.ts"
import type { Process } from "../world/Process.ts"

/** An error as Node makes it of a system call. */
export const systemError = (code: string): Error => Object.assign(new Error(code), { code })

/** The machine that a process reaches at an address. */
export const hostAt = ({ host, world }: Process, address: string): Host | undefined =>
  /^(127\.|localhost$)/.test(address) ? host : world.hosts.find((other) => other.address === address)

/** What listens at a port of a machine. */
export const listenerAt = ({ world }: Process, protocol: "tcp" | "udp", host: Host, port: number): unknown =>
  world.ports.get(`${protocol} ${host.address}:${port}`)

/** Takes a port, or a free one for 0, until `release` or the end of the process. Undefined if the port is in use. */
export const bindPort = (process: Process, protocol: "tcp" | "udp", wanted: number, listener: unknown) => {
  const { handles, host, random, world } = process
  const port = wanted === 0 ? Math.floor(random.between(32_768, 61_000)) : wanted
  const key = `${protocol} ${host.address}:${port}`
  if (world.ports.has(key) || !process.isAlive) return undefined
  const handle = {
    description: `the port ${key}`,
    hasRef: () => true,
    abandon: () => world.ports.delete(key)
  }
  world.ports.set(key, listener)
  handles.add(handle)
  return {
    address: { address: host.address, family: "IPv4", port },
    release: (): void => {
      if (handles.delete(handle) && process.isAlive) world.ports.delete(key)
    }
  }
}
