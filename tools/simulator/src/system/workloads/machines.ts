/** What the workloads `tenants` and `votes` do to whole machines, and read from them. */
import { type PlatformFacts, readAgentVoters } from "../promises/okStatus.ts"
import type { Host } from "../world/Host.ts"
import type { World } from "../world/World.ts"

/** Each agent's configuration. */
export const configFile = "/etc/coterie.json"

/** Two seeds in five go on with operators' work after the storm, and may have zones. */
export const hasHistory = ({ seed }: World): boolean => [0, 2].includes(seed % 5)

/** The machines go to three zones in turn. Call it before they are configured. */
export const drawZones = (world: World, hosts: ReadonlyArray<Host>): void => {
  if (!hasHistory(world) || world.random.chance(0.3)) return
  for (const [index, host] of hosts.entries()) host.zone = `z${index % 3}`
}

/** Empties the state directory of a machine that is off. The guide says to set `membership.join`. */
export const eraseState = ({ disk }: Host, join: boolean): void => {
  for (const path of disk.files.keys()) if (path.startsWith("/state/")) disk.replace(path, undefined)
  const config = JSON.parse(disk.find(configFile).text) as { readonly membership: object }
  disk.replace(configFile, JSON.stringify({ ...config, membership: { ...config.membership, join } }))
}

/** The machines whose agents run and can write. */
export const readMachines = (
  { alive, hosts }: World,
  founders: ReadonlyArray<string>
): Omit<PlatformFacts, "groups"> => {
  const machines = hosts.filter((host) => !host.disk.isFull && alive.some((one) => one.host === host))
  const directories = machines.map(({ disk, name }) => ({
    name,
    joins: disk.find(configFile).text.includes('"join":true'),
    read: (file: string) => disk.files.get(`/state/app/${name}/${file}`)?.text
  }))
  return { machines, agents: readAgentVoters(directories, founders) }
}
