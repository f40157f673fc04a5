/**
 * Failures and operators' work follow each other. After each, the status must return to ok, and be true. In the end, a
 * machine or zone is lost.
 */
import type { Host } from "../../world/Host.ts"
import type { World } from "../../world/World.ts"
import { eraseState } from "../machines.ts"
import { erase } from "../replicas/Cluster.ts"
import type { Platform } from "../replicas/Platform.ts"
import type { Owner } from "./Owner.ts"
import type { StatusWatch } from "./StatusWatch.ts"

interface Scene {
  readonly world: World
  readonly hosts: ReadonlyArray<Host>
  readonly platform: Platform
  readonly owner: Owner
  readonly status: StatusWatch
}

type Step = (scene: Scene, target: { readonly group: string; readonly host: Host }) => Promise<unknown>

/** A vote takes `replaceAfter` to leave, and as long to return. */
const patienceMillis = 120_000

const until = async ({ world }: Scene, event: string, lack: () => Promise<string | undefined>): Promise<void> => {
  const { timeline } = world
  const endMillis = timeline.now + patienceMillis
  for (let found; (found = await lack()) !== undefined; await timeline.sleep(1000))
    if (timeline.now > endMillis) return world.violate("notHealed", `after ${event}, ${found}`)
}

/** Repeats a command until it is confirmed. Meanwhile, a machine may be down. */
const command = (scene: Scene, send: () => Promise<boolean>, absent?: Host): Promise<void> => {
  if (absent !== undefined && scene.world.random.chance(0.5)) scene.platform.powerOff(absent, 10_000)
  return until(scene, "many attempts", async () => ((await send()) ? undefined : "a command is refused"))
}

/** Takes the machine's whole zone, if there are zones. */
const switchOff = ({ hosts, platform }: Scene, host: Host, millis: number): void => {
  const zones = new Set(hosts.flatMap(({ isOn, zone }) => (isOn ? [zone] : [])))
  for (const one of hosts)
    if (one === host || (zones.size >= 3 && one.zone === host.zone)) platform.powerOff(one, millis)
}

const steps = {
  outage: async (scene, { host }) => switchOff(scene, host, scene.world.random.between(25_000, 45_000)),
  reinstall: async ({ platform, world: { random } }, { host }) => {
    platform.powerOff(host, random.pick([6000, 35_000]))
    platform.rules.forgetFence(host)
    eraseState(host, random.chance(0.7))
    platform.replicasOn(host).forEach(erase)
  },
  restore: (scene, { group, host }) => command(scene, () => scene.owner.restore(group), host),
  recover: ({ owner }, { group }) => owner.recover(group),
  resize: async (scene, { group, host }) => {
    const { owner, platform, status } = scene
    await command(scene, () => owner.resize(group, 4), host)
    // Four voters in three zones need one of the zones, and the status must say so.
    await until(scene, "a resize", async () => {
      if (platform.groups.get(group)?.rightful.voters.length !== 4) return `${group} has not grown`
      await scene.world.timeline.sleep(5000)
      return (await status.warning()) === undefined ? status.weakness() : undefined
    })
    await command(scene, () => owner.resize(group, 3))
  },
  createAgain: async (scene, { group, host }) => {
    await command(scene, () => scene.owner.delete(group), host)
    await command(scene, () => scene.owner.create(group))
  }
} satisfies Record<string, Step>

/** It leaves no spare, so no other step follows it. */
const replace: Step = (scene) => {
  const { hosts, owner, platform, status, world } = scene
  const { false: [spare] = [], true: voters = [] } = Object.groupBy(hosts, ({ name }) =>
    String(status.agentVoters().includes(name))
  )
  const dead = world.random.pick(voters)
  platform.powerOff(dead, Infinity)
  return command(scene, () => owner.replace(dead.name, spare?.name ?? ""))
}

/** Call it while all groups are whole. */
export const liveThroughHistory = async (scene: Scene): Promise<void> => {
  const { hosts, owner, platform, status, world } = scene
  const { random, timeline } = world
  const anyHost = () => random.pick(hosts.filter(({ isOn }) => isOn))
  const untilOk = async (event: string) => {
    await timeline.sleep(Math.max(1000, world.troubleUntilMillis - timeline.now))
    await until(scene, event, async () => owner.missing() ?? status.weakness() ?? status.warning())
  }
  await untilOk("the storm")
  for (const choices of [steps, steps, { ...steps, replace }]) {
    const [name, step] = random.pick(Object.entries<Step>(choices))
    world.log("history", name)
    await step(scene, { group: random.pick([...owner.wanted.keys()]), host: anyHost() })
    await untilOk(name)
  }
  switchOff(scene, anyHost(), Infinity)
  await timeline.sleep(5000)
  for (const group of owner.wanted.keys()) {
    if (platform.groups.get(group)?.rightful.leader === undefined)
      world.violate("falseOk", `${group} has not survived the next failure`)
    // Only a coordinator that knows the group can confirm this.
    await command(scene, () => owner.resize(group, 3))
  }
}
