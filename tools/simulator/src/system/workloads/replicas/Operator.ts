/**
 * What happens to a platform beyond the common faults: drains, pauses, new numbers of replicas, and machines that die
 * for long.
 */
import type { Decision } from "@coterie/rebalancer"

import { ledgerOf } from "../../promises/replicas.ts"
import type { Host } from "../../world/Host.ts"
import type { World } from "../../world/World.ts"
import type { Platform } from "./Platform.ts"

/**
 * Acts while the world is stormy, and then leaves at most one machine drained and one dead. Neither is one of the
 * agents' voters.
 */
export class Operator {
  /** The machine that stays drained. */
  readonly drained: Host | undefined
  /** Whether the last decisions are confirmed. */
  isDone = false
  readonly #world: World
  readonly #platform: Platform
  readonly #hosts: ReadonlyArray<Host>
  /** The nodes, and `paused`, about which anything was decided. */
  readonly #subjects = new Set<string>()
  /** Those of them with a decision that was not confirmed, and may take effect later. */
  readonly #unsure = new Set<string>()

  constructor(world: World, platform: Platform, hosts: ReadonlyArray<Host>) {
    this.#world = world
    this.#platform = platform
    this.#hosts = hosts
    this.drained = world.random.chance(0.3) ? world.random.pick(hosts.slice(3)) : undefined
  }

  async work(): Promise<void> {
    const world = this.#world
    const { random, timeline } = world
    const { wanted } = this.#platform
    const acts = [
      () => this.#set(random.pick(this.#hosts).name, true),
      () => this.#set(random.pick([...this.#subjects, "paused"]), false),
      () => this.#set("paused", random.chance(0.5)),
      async () => wanted.set(random.pick([...wanted.keys()]), random.pick([3, 4, 5])),
      async () => this.#kill(random.pick(this.#hosts))
    ].filter((_, index) => index === 1 || random.chance(0.7))
    for (await timeline.sleep(3000); world.isStormy; await timeline.sleep(random.between(500, 7000)))
      await random.pick(acts)()
    for (const group of wanted.keys()) wanted.set(group, 3)
    await timeline.sleep(world.troubleUntilMillis - timeline.now + (this.#unsure.size > 0 ? 5000 : 0))
    for (const subject of new Set([...this.#subjects, this.drained?.name ?? "paused"]))
      while (!(await this.#set(subject, subject === this.drained?.name))) await timeline.sleep(1000)
    this.isDone = true
  }

  /** Drains a node or pauses, or takes that back. Resolves with whether it was confirmed. */
  async #set(subject: string, isOn: boolean): Promise<boolean> {
    const world = this.#world
    const { agents, rules } = this.#platform
    if (agents.length === 0) return false
    const [process, { decide }] = world.random.pick(agents)
    const decision: Decision =
      subject === "paused"
        ? isOn
          ? { _tag: "pause", untilMillis: process.host.wallMillis() + 3_600_000 }
          : { _tag: "resume" }
        : { _tag: isOn ? "drain" : "undrain", node: subject }
    this.#subjects.add(subject)
    rules.confirmed.delete(subject)
    const decided = new Promise<boolean>((resolve) => process.post(() => void decide(decision).then(resolve)))
    const isConfirmed = await Promise.race([decided, process.ended.then(() => false)])
    world.log("operator", `${JSON.stringify(decision)} is ${isConfirmed ? "" : "not "}confirmed`)
    if (!isConfirmed) this.#unsure.add(subject)
    if (isOn && !this.#unsure.has(subject)) rules.confirmed.set(subject, this.#platform.highestToken())
    return isConfirmed
  }

  /** For longer than `replaceAfter`, or for good if every group can spare the machine. */
  #kill(host: Host): void {
    const { random } = this.#world
    const groups = [...this.#platform.groups.values()]
    if (!this.#hosts.every(({ isOn }) => isOn)) return
    const isSpare = groups.every(({ rightful }) =>
      rightful.hasMajority((voter) => rightful.isSound(voter) && voter.isRunning && voter.host !== host)
    )
    // The members of a node whose agent nobody has ever seen are not the agents' to replace.
    const isKnown = this.#hosts
      .slice(0, 3)
      .every(({ disk, name }) =>
        disk.files.get(ledgerOf({ name }))?.syncedText.match(`"knownNodes":[^\\]]*"${host.name}"`)
      )
    const isLost = isSpare && isKnown && this.#hosts.indexOf(host) > 2 && random.chance(0.5)
    this.#platform.powerOff(host, isLost ? Infinity : random.between(12_000, 22_000))
    // A careless host restarts its replicas with the flag that makes them join again.
    if (this.#platform.site.joinsAs === "learner" || random.chance(0.5)) return
    for (const { rightful } of groups)
      for (const voter of rightful.voters)
        if (voter.host === host && rightful.isSound(voter)) voter.joining = { role: "voter", isOrdered: false }
  }
}
