/** One seeded removal or replacement: faults for a minute, then calm, with an operator who follows the remedies. */
import {
  type MemberChange,
  type MemberRemoval,
  type MembersReading,
  nextRemovalStep,
  type RemovalStep
} from "@coterie/election"

import { makeRandom, type Random } from "../Random.ts"
import { CarelessEngine, type EngineKind } from "./CarelessEngine.ts"
import { unsafeChange } from "./unsafeChange.ts"

/** Which run. */
export interface RemovalRun {
  readonly engine: EngineKind
  readonly seed: number
  /** In place of `nextRemovalStep`, to show that the simulation notices a wrong step. */
  readonly step?: typeof nextRemovalStep
}

/** How a run ended. */
export interface RemovalResult {
  /** The first rule that was broken. */
  readonly broken: string | undefined
  /** `done`, `cancelled`, or what the operation says that it waits for. */
  readonly end: string
  readonly changes: number
}

const calmAt = 60
const endAt = 400

/** Runs it. */
export const runRemoval = ({ engine: kind, seed, step = nextRemovalStep }: RemovalRun): RemovalResult => {
  const random = makeRandom(seed)
  const world = new World(kind, random)
  const { engine } = world
  let last: RemovalStep | undefined
  let changes = 0
  while (engine.now < endAt && last?._tag !== "Done") {
    const reading = world.tick()
    if (reading === undefined) continue
    last = step(world.removal, reading)
    if (last._tag === "Change") {
      changes++
      const broken = unsafeChange(last.change, world.removal, reading) ?? world.send(last.change)
      if (broken !== undefined)
        return { broken: `${last.summary} at ${engine.now} s breaks: ${broken}`, end: "", changes }
    } else if (last._tag !== "Done") world.respondTo(last)
  }
  return { ...world.verdict(last), changes }
}

/** The engine, the network to it, the coordinator's memory and the operator. */
class World {
  readonly engine: CarelessEngine
  removal: MemberRemoval
  readonly #random: Random
  /** Requests arrive at once and readings are fresh, so the real outcome of a change can be judged too. */
  readonly #isPrompt: boolean
  readonly #cancelAt: number
  readonly #neverStarts: boolean
  #inFlight: Array<{ readonly at: number; readonly change: MemberChange }> = []
  #silentSince = new Map<string, number>()
  #previous: MembersReading | undefined

  constructor(kind: EngineKind, random: Random) {
    this.#random = random
    this.engine = new CarelessEngine(kind, random.pick([3, 3, 4, 5]), random)
    const old = random.pick(this.engine.nodes)
    if (kind === "nats")
      for (const copies of [1, 3, 3]) this.engine.createStream(random.pick(this.engine.nodes).id, copies)
    const isDead = random.chance(0.3)
    if (isDead) old.upAt = random.chance(0.8) ? Infinity : random.between(1, calmAt)
    const replacement = { name: "new", peerAddress: "new:1", clientAddress: "new:2", wasListed: false }
    this.removal = {
      old: { id: old.id, name: old.name },
      isDead,
      replacement: random.chance(0.7) ? replacement : undefined
    }
    this.#isPrompt = random.chance(0.4)
    this.#cancelAt = random.chance(0.2) ? Math.floor(random.between(1, 40)) : Infinity
    this.#neverStarts = random.chance(0.05)
  }

  /** One second passes; returns what the coordinator reads then. */
  tick(): MembersReading | undefined {
    const { engine } = this
    if (engine.now < calmAt) this.#misbehave()
    engine.tick()
    for (const { change } of this.#inFlight.filter(({ at }) => at <= engine.now)) engine.apply(change)
    this.#inFlight = this.#inFlight.filter(({ at }) => at > engine.now)
    if (engine.now === this.#cancelAt) this.removal = { ...this.removal, isCancelled: true }
    const fresh = engine.read()
    const reading = this.#isLate(0.2) ? this.#previous : fresh
    this.#previous = fresh
    return reading && this.#withSilences(reading)
  }

  /** Sends a change, which may arrive late or never. Returns the harm that it did at once. */
  send(change: MemberChange): string | undefined {
    const { engine } = this
    if (this.#isLate(0.2)) return undefined
    if (this.#isLate(0.4)) {
      this.#inFlight.push({ at: engine.now + this.#random.between(1, 12), change })
      return undefined
    }
    engine.apply(change)
    if (!this.#isPrompt) return undefined
    if (!engine.hasQuorum) return "the group has a quorum"
    return engine.destroyed.length > 0 && this.removal.acceptsLoss !== true ? "no stream is destroyed" : undefined
  }

  /** The operator starts the new node, and adds the flags that remedies name; not at once. */
  respondTo(step: Exclude<RemovalStep, { readonly _tag: "Change" | "Done" }>): void {
    if (!this.#random.chance(0.3)) return
    if (step._tag === "Start" && !this.#neverStarts) this.engine.start(step.newcomer)
    const remedies = step._tag === "Blocked" ? step.blockers.map(({ remedy }) => remedy).join() : ""
    if (remedies.includes("--accept-loss")) this.removal = { ...this.removal, acceptsLoss: true }
    if (remedies.includes("--allow-fewer")) this.removal = { ...this.removal, allowsFewer: true }
  }

  /** Long after the last fault, an operation has ended, or names a cause that is true and lasts. */
  verdict(last: RemovalStep | undefined): Omit<RemovalResult, "changes"> {
    const { old, isCancelled, replacement } = this.removal
    const voters = this.engine.nodes.filter(({ isListed, isVoter }) => isListed && isVoter)
    if (last?._tag === "Done") {
      if (isCancelled === true) return { broken: this.#leftByCancel(), end: "cancelled" }
      const isWhole = replacement === undefined || voters.some(({ name }) => name === replacement.name)
      const isOut = !this.#isPrompt || voters.every(({ id }) => id !== old.id)
      return { broken: isWhole && isOut ? undefined : "done too early", end: "done" }
    }
    if (last?._tag === "Start" && this.#neverStarts) return { broken: undefined, end: "the new node to start" }
    const hasNoRoom =
      replacement === undefined && this.engine.streams.some(({ copies }) => copies.size === voters.length)
    if (last?._tag === "Blocked" && hasNoRoom) return { broken: undefined, end: "room for a copy" }
    return { broken: `it does not end: ${JSON.stringify(last)}`, end: "" }
  }

  /** A request that arrives late may still add a learner or begin a move, so only prompt runs are judged. */
  #leftByCancel(): string | undefined {
    const { nodes, streams } = this.engine
    if (!this.#isPrompt) return undefined
    if (nodes.some(({ isListed, isVoter }) => isListed && !isVoter)) return "a cancel leaves its learner"
    return streams.some(({ move }) => move !== undefined) ? "a cancel leaves a move" : undefined
  }

  #misbehave(): void {
    const { engine } = this
    const random = this.#random
    const node = random.pick(engine.nodes)
    if (random.chance(0.08) && node.upAt <= engine.now) {
      node.upAt = engine.now + random.between(1, 12)
      node.caughtUpAt = node.upAt + random.between(0, 4)
    }
    if (random.chance(0.05)) engine.leader = undefined
    // A new coordinator remembers nothing.
    if (random.chance(0.05)) this.#silentSince = new Map()
    if (random.chance(0.03) && engine.streams.length > 0) engine.createStream(this.removal.old.id, 1)
  }

  #isLate(probability: number): boolean {
    return !this.#isPrompt && this.engine.now < calmAt && this.#random.chance(probability)
  }

  #withSilences(reading: MembersReading): MembersReading {
    const { now } = this.engine
    const silent = reading.members.filter(({ answers }) => !answers)
    const since = new Map(silent.map(({ id }) => [id, this.#silentSince.get(id) ?? now]))
    this.#silentSince = since
    const members = reading.members.map((member) => ({
      ...member,
      silentMillis: 1000 * (now - (since.get(member.id) ?? now))
    }))
    return { ...reading, members }
  }
}
