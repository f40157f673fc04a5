/**
 * A disk fails or a voter hangs, while its agent stays alive. Nobody gives a command, and every group must get all its
 * voters back.
 */
import type { ReplicaHost } from "@coterie/rebalancer"

import { unsettledGroup } from "../../promises/replicas.ts"
import type { Host } from "../../world/Host.ts"
import type { World } from "../../world/World.ts"
import { isUp, type Replica } from "../replicas/Cluster.ts"
import type { Group } from "../replicas/Group.ts"
import type { Platform } from "../replicas/Platform.ts"

/** To the agents, a read-only disk is a dead one. A restart does not help against `lastingHang`. */
const kinds = ["deadDisk", "fullDisk", "lateMount", "hang", "lastingHang"] as const

/** A lasting hang takes `replaceAfter` twice before its rebuild begins. */
const healMillis = 120_000

const totalBytes = 1e12

const missing = ({ hosts, timeline }: World, groups: ReadonlyArray<Group>): string | undefined =>
  groups.flatMap((group) => {
    const silent = group.rightful.voters.find((voter) => !isUp(voter, timeline.now))
    if (silent !== undefined) return `the voter ${silent.name} of ${group.name} does not respond`
    return unsettledGroup(group, 3, { living: [], open: hosts, foreign: new Set() }) ?? []
  })[0]

/** Every group must get three sound voters that respond. */
export const untilHealed = async (world: World, groups: ReadonlyArray<Group>, cause: string): Promise<void> => {
  const { timeline } = world
  const endMillis = timeline.now + healMillis
  for (let lack; (lack = missing(world, groups)) !== undefined; await timeline.sleep(250))
    if (timeline.now > endMillis) return world.violate("notHealed", `after ${cause}, ${lack}`)
}

/** At most one breakdown in a run. */
export class Breakdowns {
  readonly #world: World
  readonly #platform: Platform
  #current: { readonly kind: (typeof kinds)[number]; readonly victim: Replica } | undefined
  #restarts = 0

  constructor(world: World, platform: Platform) {
    this.#world = world
    this.#platform = platform
  }

  /** Call it while all groups are whole. */
  async strike(groups: ReadonlyArray<Group>): Promise<void> {
    const world = this.#world
    const { random } = world
    const kind = random.pick(kinds)
    const victim = random.pick(random.pick(groups).rightful.voters)
    world.log("accident", `${kind}: ${victim.name} of ${victim.group}`)
    this.#current = { kind, victim }
    if (kind === "hang" || kind === "lastingHang") victim.opensAtMillis = Number.MAX_VALUE
    else this.#failDisk(victim.host, kind === "lateMount")
    await untilHealed(world, groups, kind)
  }

  /** The host as its machine's breakdown leaves it. */
  affect(sound: ReplicaHost["Service"], machine: Host): ReplicaHost["Service"] {
    const kind = () => (this.#current?.victim.host === machine ? this.#current.kind : undefined)
    const onDisk = async <A>(call: () => Promise<A>): Promise<A> => {
      if (kind() === "deadDisk" || kind() === "lateMount") throw new Error("the data directory has failed")
      return call()
    }
    const process = () => ({ id: String(this.#restarts), isBusy: false, isSuspended: false })
    return {
      ...sound,
      list: async () =>
        (await sound.list()).map((one) => Object.assign({}, one, kind() && one.isRunning && { process: process() })),
      disk: () => onDisk(async () => ({ totalBytes, freeBytes: kind() === "fullDisk" ? 0 : totalBytes })),
      prepare: (...args) => onDisk(() => sound.prepare(...args)),
      start: (...args) => onDisk(() => sound.start(...args)),
      destroy: (...args) => onDisk(() => sound.destroy(...args)),
      restart: async ({ name }) => {
        if (name !== this.#current?.victim.name)
          return this.#world.violate("needlessRestart", `${name} is restarted, although it responds`)
        this.#restarts++
        if (kind() === "hang") this.#current.victim.opensAtMillis = 0
      }
    }
  }

  /** A late disk appears before, during or after the repair. */
  #failDisk(machine: Host, isLate: boolean): void {
    const { random, timeline } = this.#world
    const stopped = this.#platform.replicasOn(machine).filter(({ isRunning }) => isRunning)
    for (const replica of stopped) replica.isRunning = false
    if (!isLate) return
    timeline.after(random.between(15_000, 30_000), () => {
      this.#current = undefined
      for (const replica of stopped) replica.isRunning = replica.exists
    })
  }
}
