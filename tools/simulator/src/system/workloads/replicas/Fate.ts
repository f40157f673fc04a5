/** Chooses a run's accidents and hazards, and their moments. */
import { ledgerOf, unsettledGroup } from "../../promises/replicas.ts"
import type { Host } from "../../world/Host.ts"
import type { World } from "../../world/World.ts"
import { type AccidentName, accidents } from "./accidents.ts"
import { isUp } from "./Cluster.ts"
import type { Group } from "./Group.ts"
import { type HazardName, hazards } from "./hazards.ts"
import type { Platform } from "./Platform.ts"

/** Agents that have run for this long without a fault have seen every group. */
const learnMillis = 10_000

/** A run with neither accidents nor hazards must end without an operator, like the groups that no accident has touched. */
export class Fate {
  readonly accidents: ReadonlyArray<AccidentName>
  readonly hazards: ReadonlyArray<HazardName>
  /** Whether an accident is yet to come. */
  isPending = false
  readonly #world: World

  constructor(world: World) {
    const { random } = world
    this.#world = world
    const count = random.pick([0, 0, 1, 1, 1, 1, 1, 1, 1, 2])
    this.accidents = Array.from({ length: count }, () => random.pick(Object.keys(accidents) as Array<AccidentName>))
    this.hazards = (Object.keys(hazards) as Array<HazardName>).filter((name) =>
      random.chance(name === "slowOpening" ? 0.08 : 0.2)
    )
  }

  /** A run without a storm is spared. */
  async work(platform: Platform, hosts: ReadonlyArray<Host>): Promise<void> {
    const world = this.#world
    const { random, timeline } = world
    const outside = world.addHost("outside")
    await timeline.sleep(3000)
    if (!world.isStormy) return
    for (const name of this.hazards) for (const host of hosts.slice(-1)) hazards[name]({ platform, host, outside })
    this.isPending = this.accidents.length > 0
    await timeline.sleep(random.between(2000, 20_000))
    const untilWhole = async () => {
      while (![...platform.wanted.keys()].every((group) => this.#isWhole(group, platform, hosts)))
        await timeline.sleep(250)
    }
    for (const name of this.accidents) {
      await untilWhole()
      const group = random.pick([...platform.wanted.keys()])
      const victim = random.pick(group.rightful.voters.filter(({ host }) => hosts.includes(host)))
      world.log("accident", `${name}: ${victim.name} of ${group.name}`)
      group.hadAccident = true
      await accidents[name]({ world, platform, hosts, group, victim, untilWhole })
      await timeline.sleep(1000)
    }
    this.isPending = false
  }

  /**
   * Moves may be under way, but an earlier accident must be over. Nothing can protect a group that its nodes have never
   * seen.
   */
  #isWhole(group: Group, { rules, wanted }: Platform, hosts: ReadonlyArray<Host>): boolean {
    const { isStormy, timeline, troubleUntilMillis } = this.#world
    const { voters } = group.rightful
    const living = hosts.filter((host) => !rules.lost.has(host))
    const hasSeen = (host: Host) =>
      !hosts.includes(host) ||
      host.disk.files.get(ledgerOf(host))?.syncedText.includes(`"${group.name}"`) === true ||
      (!isStormy && timeline.now > troubleUntilMillis + learnMillis)
    const goal = { living, open: living, foreign: rules.foreign }
    const isOver = () => unsettledGroup(group, wanted.get(group) ?? 0, goal) === undefined
    return (
      voters.length >= 3 &&
      living.every(({ isOn }) => isOn) &&
      voters.every((voter) => group.rightful.isSound(voter) && isUp(voter, timeline.now) && hasSeen(voter.host)) &&
      (!group.hadAccident || isOver())
    )
  }
}
