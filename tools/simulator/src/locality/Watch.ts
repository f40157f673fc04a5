/** What must hold of the handovers in a group, whatever happens around it; the first thing that does not is kept. */
import type { EngineGroup, HandOver } from "./EngineGroup.ts"

/** After a change it takes up to so long until the measurements of all agents show it, in ms. */
const measuredMillis = 900_000
/** News of attempts and drains are everywhere after so long, in ms. */
const newsMillis = 60_000
/** A target may die, or begin to drain, between the last look at it and the call. */
const callMillis = 30_000

/**
 * The engine hands over some time after the attempt began, from which the rest is counted; this time may be shorter
 * than the last one, in ms.
 */
const engineMillis = 3000

/** Watches the handovers of one group. */
export class Watch {
  readonly #group: EngineGroup
  readonly #cooldownMillis: number
  readonly #draining = new Map<string, number>()
  /** When the topology changed last: who lives, who drains, how far they are, and every election of the engine's own. */
  #changedMillis = 0
  /** Agents that are dead or cut off: what they know, or should, is lost for a while; */
  #deaf = 0
  /** and when the last one was back. */
  #heardMillis = Number.NEGATIVE_INFINITY
  #last: HandOver | undefined
  broken: string | undefined

  constructor(group: EngineGroup, cooldownMillis: number) {
    this.#group = group
    this.#cooldownMillis = cooldownMillis
  }

  changed(nowMillis: number): void {
    this.#changedMillis = nowMillis
  }

  /** An agent dies or is cut off. */
  deaf(): void {
    this.#deaf += 1
  }

  /** It is back. */
  hears(nowMillis: number): void {
    this.#deaf -= 1
    this.#heardMillis = nowMillis
  }

  drains(id: string, nowMillis: number | undefined): void {
    if (nowMillis === undefined) this.#draining.delete(id)
    else this.#draining.set(id, nowMillis)
  }

  /** Looks at a handover that the engine has just carried out, or tried to. */
  handedOver(handOver: HandOver): void {
    // A node that drains hands over whatever was before.
    const isVoluntary = !this.#draining.has(handOver.from)
    this.broken ??= this.#onto(handOver) ?? (isVoluntary ? this.#tooSoon(handOver) : undefined)
    if (isVoluntary) this.#last = handOver
  }

  #onto({ atMillis, target }: HandOver): string | undefined {
    const since = (known: number | undefined) => atMillis - (known ?? Number.POSITIVE_INFINITY)
    if (!this.#group.voters.includes(target)) return `handed over to ${target}, which does not vote`
    if (since(this.#group.down.get(target)) > callMillis) return `handed over to ${target}, which is dead`
    return this.#allKnow(atMillis) && since(this.#draining.get(target)) > callMillis
      ? `handed over to ${target}, which drains`
      : undefined
  }

  /** Whether every agent knows by now what happened then. */
  #allKnow(thenMillis: number): boolean {
    return this.#deaf === 0 && thenMillis > this.#heardMillis + newsMillis
  }

  #tooSoon({ atMillis }: HandOver): string | undefined {
    const last = this.#last
    if (last === undefined) return undefined
    const restedMillis = atMillis - last.atMillis
    if (this.#allKnow(last.atMillis) && restedMillis < this.#cooldownMillis - engineMillis)
      return `handed over ${Math.round(restedMillis / 1000)} s after the last time`
    const isStable = last.atMillis > this.#changedMillis + measuredMillis
    return isStable && last.outcome._tag === "moved" ? "handed over twice while nothing changed" : undefined
  }
}
