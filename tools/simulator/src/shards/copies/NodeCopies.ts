/**
 * The copies of one simulated process: the real core and the real gate, with a program that raises a counter in each
 * shard and reads at every level.
 */
import { mayServeRead, replicaAgeMillis } from "@coterie/election"
import type { ShardTiming } from "@coterie/rebalancer/-/src/shards/coordinator/core/coordinatorState.ts"
import type { HostCopies } from "@coterie/rebalancer/-/src/shards/core/copyMessages.ts"
import {
  type CopiesEffect,
  type CopiesEvent,
  type CopiesState,
  hasCaughtUp,
  startCopies,
  stepCopies,
  type StepResult,
  writeStates
} from "@coterie/rebalancer/-/src/shards/host/core/hostCopies.ts"

import type { BrokenRule } from "../brokenRules.ts"
import type { StateWorld } from "./StateWorld.ts"

type Action = (nowMillis: number) => void

/** The process around the copies. */
export interface CopiesOwner {
  readonly id: string
  readonly timing: ShardTiming
  readonly drift: number
  readonly broken: BrokenRule | undefined
  readonly after: (millis: number, action: Action) => void
  readonly announce: (copies: HostCopies, nowMillis: number) => void
}

/** Is told whether the catch-up succeeded. */
type Waiter = (succeeded: boolean, nowMillis: number) => void

/** What `open` has returned. */
interface Held {
  /** The position that it asks from, and the counter: the number of entries that it has applied. */
  position: number
  value: number
  current: Array<Waiter> | undefined
  next: Array<Waiter>
}

/** One run of a shard's work. */
interface Work {
  readonly shard: number
  readonly token: number
}

/** Longer than the catch-up of a warm copy may take. */
const slowMillis = 3000

const stalenesses = [0, 300, 1000, 2500, Number.POSITIVE_INFINITY]

/**
 * The copies of one process. One without the option `state` loads a shard when it gets it, and tells the coordinator
 * nothing.
 */
export class NodeCopies {
  readonly state: CopiesState
  readonly isStateless: boolean
  readonly id: string
  readonly #data: StateWorld
  readonly #owner: CopiesOwner
  readonly #held = new Map<number, Held>()
  readonly #opening = new Set<number>()
  readonly #work = new Map<number, Work>()
  #tickMillis = Number.POSITIVE_INFINITY

  constructor(data: StateWorld, owner: CopiesOwner) {
    this.#data = data
    this.#owner = owner
    this.id = owner.id
    this.isStateless = data.random.chance(data.setup.statelessChance)
    this.state = startCopies({
      ...owner.timing,
      shards: data.shards,
      warmUpMillis: data.setup.warmUpMillis,
      loadsAtOnce: 2
    })
  }

  start(nowMillis: number): void {
    this.#announce(nowMillis)
    if (!this.isStateless) this.#keepReading()
  }

  assign(roles: string | undefined, nowMillis: number): void {
    this.#step({ _tag: "Assigned", roles }, nowMillis)
  }

  own(shard: number, token: number, nowMillis: number): void {
    const copy = this.state.copies.get(shard)
    if (copy === undefined || !hasCaughtUp(copy)) this.#data.count("coldStarts")
    this.#step({ _tag: "Owned", shard }, nowMillis)
    this.#promote({ shard, token })
  }

  interrupt(shard: number): void {
    this.#work.delete(shard)
    this.#data.workEnds(shard)
  }

  release(shard: number, nowMillis: number): void {
    this.#step({ _tag: "Released", shard }, nowMillis)
  }

  #announce(nowMillis: number): void {
    const { standbys, warmUpMillis } = this.#data.setup
    if (!this.isStateless)
      this.#owner.announce(
        { standbys, warmUpMillis, states: writeStates(this.state), roles: this.state.roles },
        nowMillis
      )
  }

  #step(event: CopiesEvent, nowMillis: number): void {
    const effects = stepCopies(this.state, event, nowMillis)
    for (const effect of effects) this.#perform(effect, nowMillis)
    const { tickAtMillis } = this.state
    if (tickAtMillis >= this.#tickMillis) return
    this.#tickMillis = tickAtMillis
    this.#owner.after(Math.max(0, tickAtMillis - nowMillis) + 0.01, (now) => {
      if (this.#tickMillis !== tickAtMillis) return
      this.#tickMillis = Number.POSITIVE_INFINITY
      this.#step({ _tag: "Tick" }, now)
    })
  }

  #perform(effect: CopiesEffect, nowMillis: number): void {
    if (effect._tag === "Changed") return this.#announce(nowMillis)
    const { shard } = effect
    const held = this.#held.get(shard)
    if ("step" in effect) {
      const ended = (result: StepResult, now: number) =>
        this.#step({ _tag: "Ended", shard, step: effect.step, result }, now)
      return effect._tag === "Open" ? this.#open(shard, effect.step, ended) : held && this.#catchUp(shard, held, ended)
    }
    this.#wake(effect, nowMillis)
  }

  /** Tells those who wait how their catch-up has ended. */
  #wake(effect: Exclude<CopiesEffect, { _tag: "Changed" | "Open" | "CatchUp" }>, nowMillis: number): void {
    const { shard } = effect
    const copy = this.state.copies.get(shard)
    const held = this.#held.get(shard)
    if (effect._tag === "CaughtUp" && this.#owner.broken === "K2" && copy) copy.closedMillis = nowMillis
    const waiters = [...(held?.current ?? []), ...(effect._tag === "Close" ? (held?.next ?? []) : [])]
    if (held !== undefined) held.current = undefined
    if (effect._tag === "Close") this.#close(shard, effect.reason)
    if (waiters.length > 0)
      this.#owner.after(0, (now) => waiters.forEach((waiter) => waiter(effect._tag === "CaughtUp", now)))
  }

  #close(shard: number, reason: string): void {
    const wasOpening = this.#opening.delete(shard)
    if (!this.#held.delete(shard) && !wasOpening) return
    this.#data.count(wasOpening ? "abandoned" : "closes")
    this.#data.say(`${this.id} drops its copy of shard ${shard}: ${reason}`)
  }

  #open(shard: number, step: number, ended: (result: StepResult, nowMillis: number) => void): void {
    const data = this.#data
    data.count("opens")
    data.say(`${this.id} opens shard ${shard} as ${this.state.owned.has(shard) ? "o" : this.state.roles[shard]}`)
    this.#opening.add(shard)
    if (data.stuck.has(this.id) || this.#goesWrong(0.03)) return
    const position = data.position(shard)
    this.#owner.after(data.setup.openMillis * data.random.between(0.9, 1.1), (now) => {
      if (this.state.copies.get(shard)?.step?.id !== step) return
      if (data.isDown || this.#goesWrong(0.15)) return ended({ _tag: "Failed", error: "open failed" }, now)
      this.#opening.delete(shard)
      this.#held.set(shard, { position, value: position, current: undefined, next: [] })
      ended({ _tag: "Opened" }, now)
    })
  }

  #catchUp(shard: number, held: Held, ended: (result: StepResult, nowMillis: number) => void): void {
    held.current = held.next
    held.next = []
    if (this.#goesWrong(0.0003)) return
    const data = this.#data
    const from = held.position
    const apply = (position: number | undefined, now: number): void => {
      if (position === undefined || data.failing.has(this.id))
        return ended({ _tag: "Failed", error: "catchUp failed" }, now)
      held.value += position - from
      held.position = position
      if (held.value !== position) data.fail(`a copy of shard ${shard} is no prefix of the log`)
      ended({ _tag: "CaughtUp", position: this.#goesWrong(0.001) ? "reopen" : position }, now)
    }
    const ask = () => this.#ask(() => data.position(shard), apply)
    if (data.slow.has(this.id)) this.#owner.after(slowMillis, ask)
    else ask()
  }

  /** Runs a statement. The result is undefined when it failed, before or after it ran. */
  #ask<A>(statement: () => A, then: (result: A | undefined, nowMillis: number) => void): void {
    this.#owner.after(this.#data.latencyMillis(), () => {
      const result = this.#data.isDown || this.#goesWrong(0.01) ? undefined : statement()
      this.#owner.after(this.#data.latencyMillis(), (now) => then(this.#goesWrong(0.01) ? undefined : result, now))
    })
  }

  #goesWrong(chance: number): boolean {
    return this.#data.isWild && this.#data.random.chance(chance)
  }

  #awaitCatchUp(shard: number, held: Held, nowMillis: number, waiter: Waiter): void {
    if (this.#held.get(shard) !== held) return waiter(false, nowMillis)
    if (this.#owner.broken === "K1" && held.current !== undefined) return void held.current.push(waiter)
    held.next.push(waiter)
    this.#step({ _tag: "Awaited", shard }, nowMillis)
  }

  /** Waits for the copy, fences, catches up and runs; after a failure it begins anew. */
  #promote({ shard, token }: Work): void {
    const work = { shard, token }
    this.#work.set(shard, work)
    const isCurrent = () => this.#work.get(shard) === work
    const again = (millis: number) => this.#owner.after(millis, () => isCurrent() && this.#promote(work))
    const held = this.#held.get(shard)
    if (held === undefined) return again(100)
    const onSuccess =
      (next: Action): Waiter =>
      (succeeded, now) =>
        succeeded ? isCurrent() && next(now) : again(1000)
    // Writes and fences wait for the row's lock, so an old owner's write is often still under way when the next owner starts.
    const statement = (run: () => void, next: Action) =>
      this.#owner.after(this.#data.isWild ? this.#data.random.between(0, 600) : 0, () =>
        this.#ask(
          () => (run(), true),
          (result, now) => onSuccess(next)(result === true, now)
        )
      )
    const fence = (next: Action) => statement(() => this.#data.fence(shard, token), next)
    const catchUp =
      (next: Action): Action =>
      (now) =>
        this.#awaitCatchUp(shard, held, now, onSuccess(next))
    const raise = (): void => {
      const value = held.value + 1
      const pause = () => this.#owner.after(this.#data.random.between(0, 1500), () => isCurrent() && raise())
      statement(() => this.#data.write(shard, token, value), catchUp(pause))
    }
    const run = (): void => {
      this.#data.workStarts(shard, token, held.value)
      raise()
    }
    if (this.#owner.broken === "K5")
      this.#owner.after(
        0,
        catchUp(() => fence(run))
      )
    else fence(catchUp(run))
  }

  #keepReading(): void {
    const { random, shards } = this.#data
    this.#owner.after(random.between(0, 500), (now) => {
      this.#read(Math.floor(random.between(0, shards)), now)
      this.#keepReading()
    })
  }

  /** The copy decides, so it is enough to read where the copy is. */
  #read(shard: number, askedAtMillis: number): void {
    const data = this.#data
    const copy = this.state.copies.get(shard)
    const held = this.#held.get(shard)
    if (copy === undefined || held === undefined || !hasCaughtUp(copy)) return
    const stalenessMillis = data.random.pick(stalenesses)
    const after = data.random.chance(0.2) ? data.position(shard) : undefined
    const beganAtMillis = data.now
    const answer = (): void => {
      if (this.#held.get(shard) !== held) return
      const ageMillis = Math.min(stalenessMillis, replicaAgeMillis(copy, askedAtMillis, this.#owner.drift))
      const least = Math.max(after ?? 0, data.positionAt(shard, beganAtMillis - ageMillis))
      if (held.value < least)
        data.fail(
          `a read of shard ${shard} at ${this.id}, at most ${ageMillis.toFixed(0)} ms old, gave ${held.value} instead of ${least}`
        )
    }
    if (mayServeRead(copy, { stalenessMillis, after, askedAtMillis }, this.#owner.drift)) answer()
    else this.#awaitCatchUp(shard, held, askedAtMillis, (succeeded) => succeeded && answer())
  }
}
