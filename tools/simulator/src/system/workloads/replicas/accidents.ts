/**
 * What befalls replicas and machines beyond the common faults. No accident destroys the last sound copy of a group's
 * data.
 */
import { ledgerOf } from "../../promises/replicas.ts"
import type { Host } from "../../world/Host.ts"
import type { World } from "../../world/World.ts"
import { erase, noData, type Replica } from "./Cluster.ts"
import type { Group } from "./Group.ts"
import type { Platform } from "./Platform.ts"

/** Where an accident strikes. */
export interface Scene {
  readonly world: World
  readonly platform: Platform
  /** The agents' machines. The first three are their voters. */
  readonly hosts: ReadonlyArray<Host>
  readonly group: Group
  /** One of the group's voters. */
  readonly victim: Replica
  /** Resolves once every group can spare any one machine. */
  readonly untilWhole: () => Promise<void>
}

const breakDown = (replica: Replica, { random }: World) =>
  Object.assign(replica, { isRunning: false, breakage: random.pick(["reported", "unnoticed"] as const) })

const othersOf = ({ group, victim }: Scene) => group.rightful.voters.filter((voter) => voter !== victim)

/** The machines return one by one. */
const takeDown = (voters: ReadonlyArray<Replica>, { platform, world: { random } }: Scene) => {
  for (const { host } of voters) platform.powerOff(host, random.between(3000, 18_000))
}

const emptied = (scene: Scene) => {
  const { group, victim, world } = scene
  if (world.random.chance(0.5)) takeDown(othersOf(scene), scene)
  Object.assign(victim, noData(0), { joining: undefined })
  if (group.joinsAs === "learner" || world.random.chance(0.2)) return void breakDown(victim, world)
  group.conditions.refills = world.random.chance(0.5)
  group.found([victim], "accident")
}

const damaged = ({ victim, world }: Scene) => {
  victim.flaw = "damaged"
  if (world.random.chance(0.5)) breakDown(victim, world)
}

const readdressed = ({ group, victim }: Scene) => group.addresses.assign(victim)

/** The election's own files are outside these promises, so its voters keep them. */
const stateFiles = (host: Host, { hosts }: Scene) =>
  hosts.indexOf(host) < 3
    ? [ledgerOf(host)]
    : [ledgerOf(host), ...[...host.disk.files.keys()].filter((path) => path.startsWith("/state/"))]

/** Switches a machine off, and replaces its agent's state. */
const resetState = (host: Host, scene: Scene, texts = new Map<string, string | undefined>()) => {
  const { platform, world } = scene
  platform.powerOff(host, world.random.between(500, 8000))
  platform.rules.forgetFence(host)
  for (const { group } of platform.replicasOn(host)) markAccident(group, platform)
  for (const path of new Set([...stateFiles(host, scene), ...texts.keys()])) host.disk.replace(path, texts.get(path))
}

const markAccident = (name: string, { groups }: Platform) =>
  Object.assign(groups.get(name) ?? {}, { hadAccident: true })

const stateLost = (scene: Scene) => {
  const { hosts, victim, world } = scene
  const others = world.random.chance(0.3) ? othersOf(scene) : []
  for (const { host } of [victim, ...others]) if (hosts.includes(host)) resetState(host, scene)
}

const reinstalled = (scene: Scene) => {
  const { group, platform, victim } = scene
  resetState(victim.host, scene)
  for (const replica of platform.replicasOn(victim.host)) erase(replica)
  group.addresses.counts.delete(victim.host)
}

const restored = async (scene: Scene) => {
  const { group, platform, untilWhole, victim, world } = scene
  const { host } = victim
  const texts = new Map(stateFiles(host, scene).map((path) => [path, host.disk.files.get(path)?.text]))
  const image = new Map(platform.replicasOn(host).map((replica) => [replica, { ...replica }]))
  const count = group.addresses.counts.get(host) ?? 0
  await world.timeline.sleep(world.random.between(5000, 25_000))
  await untilWhole()
  if (!host.isOn) return
  resetState(host, scene, texts)
  for (const replica of platform.replicasOn(host)) erase(replica)
  for (const [replica, then] of image) {
    Object.assign(replica, then, { joining: undefined })
    markAccident(replica.group, platform)
    // etcd exits if its leader knows that it once had more of the log.
    if (group.joinsAs === "learner" && then.cluster?.memberOf(replica) && world.random.chance(0.5))
      breakDown(replica, world)
  }
  group.addresses.counts.set(host, count)
}

/** The platform takes the group for lost. Afterwards its owner wants either the new one or the old one. */
const createdAgain = (scene: Scene) => {
  const { group, hosts, platform, world } = scene
  takeDown(group.rightful.voters, scene)
  const homes = hosts.filter((host) => host.isOn && !platform.rules.lost.has(host)).slice(0, 3)
  if (homes.length === 0) return
  const founders = homes.map((host) => ({ host, name: `${host.name}.0000000${group.clusters.length}` }))
  const cluster = group.found(group.makeFounders(founders, 0), "hand")
  if (world.random.chance(0.6)) group.rightful = cluster
}

/** Only the lost machines have the last writes. */
const recoveredByHand = (scene: Scene) => {
  const { group, victim } = scene
  takeDown(othersOf(scene), scene)
  victim.position -= 3
  victim.joining = undefined
  // Nothing else shuts rqlite's old members out.
  if (group.joinsAs === "voter") group.addresses.assign(victim)
  group.rightful = Object.assign(group.found([victim], "hand"), { isRival: true })
}

/** The accidents by name. */
export const accidents = {
  emptied,
  damaged,
  readdressed,
  stateLost,
  reinstalled,
  restored,
  createdAgain,
  recoveredByHand
} satisfies Record<string, (scene: Scene) => void | Promise<void>>

/** The name of an accident. */
export type AccidentName = keyof typeof accidents
