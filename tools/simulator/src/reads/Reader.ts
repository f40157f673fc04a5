/**
 * A program that reads through the gate and a cache: the real core and gate, driven as `trackReplica`, `gatedRead` and
 * rqlite's driver drive them.
 */
import { readRoute } from "@coterie/locality"
import {
  awaitsObservation,
  closedMillisOf,
  confirm,
  type Observation,
  observe,
  type Stamp,
  untracked
} from "@coterie/locality/-/src/reads/core/closedTime.ts"

import type { NodeContext, SimulatedNode } from "../World.ts"
import type { Message, SendLocally } from "./messages.ts"

/** Rules that a simulation can leave out, to show what each is for. */
export const rules = {
  G1: "a round notes its time before it asks the majority",
  G2: "a read counts only if the replica's process is still the same after it",
  G3: "a replica that reports no position has applied nothing",
  identity: "the last status stands in for a blocked one only if the same process still answers",
  drift: "the age allows for a clock that runs slow"
} as const
/** A rule's name. */
export type Rule = keyof typeof rules

/** How much a simulated clock may be off; the gate allows for as much. */
export const clockSkew = 0.025

/** What a reader is given. */
export interface ReaderOptions {
  readonly stalenessMillis: number
  readonly without: Rule | undefined
  readonly sendLocally: SendLocally
  /** Tells the judge that a read begins. Returns the function that takes the position which it was served. */
  readonly beginRead: (kind: "gate" | "cache") => (position: number) => void
}

const roundMillis = 500
const pollMillis = 40
/** The driver waits longer for a status. A short wait has more observations take the other way. */
const patienceMillis = 60
const timeoutMillis = 3000

/** The reader. Strong reads are the engine's own, so a read that the gate refuses just ends. */
export class Reader implements SimulatedNode<Message> {
  readonly #context: NodeContext<Message>
  readonly #options: ReaderOptions
  #tracker = untracked
  #entry: (Stamp & { readonly position: number }) | undefined
  #lastId: number
  #lastStatus: Observation | undefined
  readonly #rounds = new Map<number, number>()
  readonly #reads = new Map<number, (position: number, nowMillis: number) => void>()
  /** The observation under way with the checks that wait for it, and the checks that wait for the next. */
  #observing:
    | { readonly id: number; readonly sinceMillis: number; readonly checks: ReadonlyArray<() => void> }
    | undefined
  #checks: Array<() => void> = []

  constructor(context: NodeContext<Message>, options: ReaderOptions) {
    this.#context = context
    this.#options = options
    // An answer to an earlier process must not fit: that would have had a connection of its own.
    this.#lastId = Math.floor(context.random.next() * 2 ** 40)
    for (const name of ["round", "poll", "read"]) context.after(0, name)
  }

  timer(nowMillis: number, name: string): void {
    const context = this.#context
    if (name === "round") {
      for (const [id, began] of this.#rounds) if (nowMillis - began > timeoutMillis) this.#rounds.delete(id)
      if (this.#rounds.size < 4) {
        this.#rounds.set(++this.#lastId, nowMillis)
        context.send("majority", { _tag: "Confirm", id: this.#lastId })
      }
      context.after(roundMillis, name)
    } else if (name === "poll") {
      // A replica that died never answers, and the checks that waited for it fail.
      if (nowMillis - (this.#observing?.sinceMillis ?? nowMillis) > 200) this.#observing = undefined
      if (this.#observing !== undefined && nowMillis - this.#observing.sinceMillis > patienceMillis)
        this.#options.sendLocally("replica", { _tag: "Identify", id: this.#observing.id })
      if (awaitsObservation(this.#tracker) || this.#checks.length > 0) this.#observe(nowMillis)
      context.after(pollMillis, name)
    } else {
      this.#read(nowMillis)
      context.after(context.random.between(1, 200), name)
    }
  }

  receive(nowMillis: number, _: string, message: Message): void {
    if (message._tag === "Confirmed") {
      const began = this.#rounds.get(message.id)
      if (began === undefined) return
      this.#rounds.delete(message.id)
      const beganMillis = this.#options.without === "G1" ? nowMillis : began
      this.#tracker = confirm(this.#tracker, { beganMillis, position: message.position })
      this.#observe(nowMillis)
    } else if (message._tag === "Answer") {
      this.#reads.get(message.id)?.(message.position, nowMillis)
      this.#reads.delete(message.id)
    } else if (message._tag === "Observed" && message.id === this.#observing?.id) {
      this.#lastStatus = message.observation
      this.#observed(nowMillis, message.observation)
    } else if (message._tag === "Identified" && message.id === this.#observing?.id) {
      const last = this.#lastStatus
      if (last !== undefined && (last.run === message.run || this.#options.without === "identity"))
        this.#observed(nowMillis, { ...last, lastChange: undefined })
    }
  }

  #observed(nowMillis: number, observation: Observation): void {
    const checks = this.#observing?.checks ?? []
    this.#observing = undefined
    this.#tracker = observe(this.#tracker, this.#believed(observation))
    for (const check of checks) check()
    if (this.#checks.length > 0) this.#observe(nowMillis)
  }

  #believed(observation: Observation): Observation {
    return this.#options.without === "G3" ? { ...observation, position: observation.position ?? Infinity } : observation
  }

  #observe(nowMillis: number): void {
    if (this.#observing !== undefined) return
    this.#observing = { id: ++this.#lastId, sinceMillis: nowMillis, checks: this.#checks }
    this.#checks = []
    this.#options.sendLocally("replica", { _tag: "Observe", id: this.#lastId })
  }

  #read(askedAtMillis: number): void {
    const { beginRead, sendLocally, stalenessMillis, without } = this.#options
    const demand = {
      askedAtMillis,
      stalenessMillis: stalenessMillis / (without === "drift" ? 1 - clockSkew : 1)
    }
    const before = this.#tracker
    const entry = this.#entry
    const isCached =
      entry !== undefined &&
      readRoute({ closedMillis: closedMillisOf(entry, before), position: 0 }, demand) === "replica"
    if (isCached) beginRead("cache")(entry.position)

    const serve = beginRead("gate")
    if (readRoute(before, demand) !== "replica") return
    this.#reads.set(++this.#lastId, (position, nowMillis) => {
      const accept = () => {
        serve(position)
        if (!isCached) this.#entry = { closedMillis: before.closedMillis, dataVersion: before.dataVersion, position }
      }
      if (without === "G2") return accept()
      this.#checks.push(() => {
        if (this.#tracker.life === before.life) accept()
      })
      this.#observe(nowMillis)
    })
    sendLocally("replica", { _tag: "Read", id: this.#lastId })
  }
}
