/**
 * The operator who is called after an accident. She knows which cluster is the right one, and runs only commands that
 * the agents suggest, unless `check` shows damage.
 */
import type { Agent, Shown } from "../../entries/platform.ts"
import type { Process } from "../../world/Process.ts"
import type { World } from "../../world/World.ts"
import type { Replica } from "./Cluster.ts"
import type { Group } from "./Group.ts"
import type { Platform } from "./Platform.ts"

/** Longer than a step takes, so that no reading from before a recovery is still in use. */
const stepMillis = 20_000

/** How long a patient operator lets a replica that is no member be: once its group is whole, and at most. */
const patienceMillis = { whole: 3000, max: 30_000 }

/** Looks after the groups that have had an accident, and no others. */
export class OnCall {
  readonly #world: World
  readonly #platform: Platform
  /** A quick `discard` would hide a deletion that the agents make without it. */
  readonly #isPatient: boolean
  readonly #dueAtMillis = new Map<Replica, number>()

  constructor(world: World, platform: Platform) {
    this.#world = world
    this.#platform = platform
    this.#isPatient = world.random.chance(0.7)
  }

  async work(): Promise<never> {
    const { random, timeline } = this.#world
    for (;;) {
      await timeline.sleep(random.between(1000, this.#world.isStormy ? 12_000 : 4000))
      const groups = [...this.#platform.wanted.keys()].filter(({ hadAccident }) => hadAccident)
      const coordinator = this.#platform.agents.find(([, { token }]) => token() !== undefined)
      if (groups.length === 0 || coordinator === undefined) continue
      for (const group of groups) {
        const shown = await ask(coordinator, ({ show }) => show(group.name))
        if (shown !== undefined) await this.#lookAfter(group, shown)
      }
    }
  }

  async #lookAfter(group: Group, { leader: named, sentences }: Shown): Promise<void> {
    const { clusters, name, replicas, rightful } = group
    const { leader } = rightful
    if (leader === undefined) return
    this.#world.log("operator", `reads about ${name}: ${sentences.join(" | ")}`)
    const suggested = (verb: string) =>
      sentences
        .flatMap((text) => [...text.matchAll(new RegExp(`coterie group ${verb} ${name} (?:--from )?([\\w.]+)`, "g"))])
        .map(([, handle]) => handle)
    const isDisputed = clusters.some((one) => one.foundedBy === "hand")
    const isRecognized = !rightful.isRival && rightful.voters.some((voter) => voter.name === named)
    if (suggested("recover").length > 0 && !isRecognized && (isDisputed || this.#isCalm))
      return this.#recover(group, leader)
    if (!isRecognized) return
    const isCopying = (one: Replica) => one.copyMillis > 0 && rightful.memberOf(one) !== undefined
    const isWrong = (one: Replica) => one.listsOnlyItself || (!rightful.isSound(one) && !isCopying(one))
    for (const replica of replicas.filter(isWrong)) {
      const isSuggested = suggested("discard").some((handle) => handle === replica.name || handle === replica.host.name)
      // At rest no agent compares the data, so only her own `coterie check` shows this.
      const isFoundByCheck =
        this.#isCalm && replica.flaw === "damaged" && rightful.voters.includes(replica) && replica.isRunning
      if (!isSuggested && !isFoundByCheck) continue
      if (!this.#isDue(replica, group)) continue
      this.#platform.rules.discarded.add(replica)
      await this.#run("discard", group, replica.name)
    }
  }

  #isDue(replica: Replica, group: Group): boolean {
    const { rightful } = group
    if (!this.#isPatient || rightful.memberOf(replica) !== undefined) return true
    const { now } = this.#world.timeline
    const isWhole = rightful.voters.filter((one) => rightful.isSound(one)).length === this.#platform.wanted.get(group)
    const dueAtMillis = Math.min(
      this.#dueAtMillis.get(replica) ?? Infinity,
      now + (isWhole ? patienceMillis.whole : patienceMillis.max)
    )
    this.#dueAtMillis.set(replica, dueAtMillis)
    return now >= dueAtMillis
  }

  get #isCalm(): boolean {
    const { isStormy, timeline, troubleUntilMillis } = this.#world
    return !isStormy && timeline.now > troubleUntilMillis + stepMillis
  }

  async #recover(group: Group, survivor: Replica): Promise<void> {
    const { clusters, rightful } = group
    // A request that seems to fail may still take effect.
    rightful.isRival = false
    const outcome = await this.#run("recover", group, survivor.name)
    if (outcome?.includes("stop the other one") === true)
      for (const other of group.replicas.filter((one) => one.host === survivor.host && one.cluster !== rightful))
        Object.assign(other, { isRunning: false, joining: undefined })
    if (outcome !== "done") return
    void (async () => {
      do await this.#world.timeline.sleep(1000)
      while (!this.#isCalm)
      for (const cluster of clusters) cluster.isRival = cluster !== group.rightful
    })()
  }

  /** Resolves with `done`, with the refusal, or with undefined if no agent has responded. */
  async #run(verb: "recover" | "discard", { name }: Group, replica: string): Promise<string | undefined> {
    const { agents } = this.#platform
    if (agents.length === 0) return undefined
    const agent = this.#world.random.pick(agents)
    const outcome = await ask(agent, async ({ settle }) => (await settle(verb, name, replica)) ?? "done")
    this.#world.log("operator", `${verb} ${name} ${replica}: ${outcome ?? "the agent has ended"}`)
    return outcome
  }
}

/** Resolves with undefined if the agent ends first. */
export const ask = <A>([process, agent]: readonly [Process, Agent], question: (agent: Agent) => Promise<A>) =>
  Promise.race([
    new Promise<A | undefined>((resolve) =>
      process.post(() => void question(agent).then(resolve, () => resolve(undefined)))
    ),
    process.ended.then(() => undefined)
  ])
