/** `LeaseElection`'s core in a simulated world, and the store that its nodes call over the links of that world. */
import { startContender, stepContender } from "@coterie/election/-/src/strategies/lease/core/leaseContender.ts"
import {
  type ContenderEffect,
  type ContenderEvent,
  type ContenderState,
  type ContenderTiming,
  dueAtMillis,
  holderName,
  type LeaseAnswer,
  proofOf
} from "@coterie/election/-/src/strategies/lease/core/leaseContenderState.ts"

import type { NodeContext } from "../World.ts"
import type { Contender } from "./Contender.ts"
import type { LeaseRecord, LeaseRequest } from "./leaseRecord.ts"
import type { MachineProcess } from "./Machines.ts"

/** The store's place in the world. */
export const storeId = "store"

/** A call to the store, or its answer to the run that asked. */
export type StoreMessage =
  | ({ readonly kind: "call"; readonly id: number } & LeaseRequest)
  | { readonly kind: "answer"; readonly id: number; readonly holder: string; readonly answer: LeaseAnswer }

/** What a follower and its leader say to each other. `told` must send it. */
export type FailsafeMessage = Extract<ContenderEffect, { readonly _tag: "Follow" | "Reply" }>

/** What a contender is made of. */
export interface StoreContenderOptions {
  readonly timing: ContenderTiming
  /** How long the leader's work may need to stop. */
  readonly stopMillisMax: number
  /** Is given every effect of the core. */
  readonly told?: (effect: ContenderEffect) => void
  /** Changes the state after each event, to leave a rule out. */
  readonly amend?: (state: ContenderState, nowMillis: number) => ContenderState
  /** Without it, the contender neither offers nor uses proofs of death. */
  readonly process?: MachineProcess
}

/** A contender for the lease. */
export class StoreContender implements Contender<StoreMessage> {
  readonly #context: NodeContext<StoreMessage>
  readonly #stopMillisMax: number
  readonly #told: StoreContenderOptions["told"]
  readonly #amend: StoreContenderOptions["amend"]
  readonly process: MachineProcess | undefined
  #state: ContenderState
  #heldSinceMillis: number | undefined
  /** The last holder whose death the core was told of. */
  #mourned: string | undefined
  /** Which alarm counts: timers of a world cannot be taken back. */
  #alarm = 0

  constructor(
    context: NodeContext<StoreMessage>,
    nowMillis: number,
    { amend, process, stopMillisMax, timing, told }: StoreContenderOptions
  ) {
    this.#context = context
    this.#stopMillisMax = stopMillisMax
    this.#told = told
    this.#amend = amend
    this.process = process
    process?.watch(() => context.after(1, "death"))
    const run = Math.floor(context.random.between(0, 2 ** 53)).toString(36)
    const holder = holderName(context.id, run, process?.proof)
    this.#state = startContender({ node: context.id, holder, timing, nowMillis, keepsReleased: true })
    context.after(0, "alarm 0")
  }

  /** To be read only. */
  get state(): ContenderState {
    return this.#state
  }

  get token(): number {
    return this.#state.role._tag === "Holding" ? this.#state.role.epoch : 0
  }

  leadsUntil(): number | undefined {
    // Work that was told to stop may still run, so it counts as leading.
    return this.#state.role._tag === "Holding" ? this.#state.role.validUntilMillis : undefined
  }

  receive(nowMillis: number, _from: string, message: StoreMessage): void {
    // A connection does not outlive its process: an answer to an earlier run reaches nobody.
    if (message.kind !== "answer" || message.holder !== this.#state.holder) return
    this.#apply({ _tag: "Answered", id: message.id, answer: message.answer, ...this.#moment(nowMillis) })
    if (this.#state.role._tag === "Holding" && message.answer._tag !== "Unknown") this.process?.renew()
    this.#lookForDeath(nowMillis)
  }

  timer(nowMillis: number, name: string): void {
    if (name === "death") return this.#lookForDeath(nowMillis)
    const [kind, text] = name.split(" ")
    const number = Number(text)
    const moment = this.#moment(nowMillis)
    if (kind === "alarm") {
      if (number === this.#alarm) this.#apply({ _tag: "Tick", ...moment })
    } else if (kind === "timeout") {
      this.#apply({ _tag: "Answered", id: number, answer: { _tag: "Unknown" }, ...moment })
    } else {
      this.#apply({ _tag: "WorkStopped", epoch: number, ...moment })
    }
  }

  stepDown(nowMillis: number): void {
    this.#apply({ _tag: "StepDown", ...this.#moment(nowMillis) })
  }

  /** Takes a message of failsafe mode. */
  hear(nowMillis: number, message: FailsafeMessage): void {
    const moment = this.#moment(nowMillis)
    this.#apply(
      message._tag === "Follow"
        ? { _tag: "Followed", request: message.request, ...moment }
        : { _tag: "Replied", reply: message.reply, ...moment }
    )
  }

  #lookForDeath(nowMillis: number): void {
    const holder = this.#state.observation?.lease?.holder
    if (holder === undefined || holder === this.#mourned || holder === this.#state.holder) return
    const death = this.process?.deaths().find(({ proof }) => proof === proofOf(holder))
    if (death === undefined) return
    this.#mourned = holder
    this.#apply({ _tag: "Died", holder, death, ...this.#moment(nowMillis) })
  }

  #moment(nowMillis: number) {
    return { nowMillis, random: this.#context.random.next() }
  }

  #apply(event: ContenderEvent): void {
    const [stepped, effects] = stepContender(this.#state, event)
    const state = this.#amend?.(stepped, event.nowMillis) ?? stepped
    this.#state = state
    this.#heldSinceMillis = state.role._tag === "Holding" ? (this.#heldSinceMillis ?? event.nowMillis) : undefined
    this.process?.hold(event.nowMillis - (this.#heldSinceMillis ?? event.nowMillis))
    for (const effect of effects) this.#do(effect)
    const due = dueAtMillis(state, event.nowMillis)
    this.#alarm++
    // In whole milliseconds, as timers are: an alarm that rounding makes early would ring for ever.
    if (due !== undefined) this.#context.after(Math.max(0, Math.ceil(due - event.nowMillis)), `alarm ${this.#alarm}`)
  }

  #do(effect: ContenderEffect): void {
    const { holder, timing } = this.#state
    this.#told?.(effect)
    switch (effect._tag) {
      case "Ask":
        this.#context.send(storeId, {
          kind: "call",
          id: effect.id,
          call: effect.call,
          holder,
          ttlMillis: timing.outageMillis ?? timing.ttlMillis
        })
        // As the shell waits for a store.
        this.#context.after(timing.ttlMillis / 3, `timeout ${effect.id}`)
        return
      case "StopLeading":
        this.#context.after(this.#context.random.between(0, this.#stopMillisMax), `stopped ${effect.epoch}`)
        return
      case "Follow":
      case "Reply":
      case "Lead":
      case "Lost":
      case "WentBack":
    }
  }
}

/**
 * The store: linearizable, durable, and a place like any other, so that all faults can hit it. While it is paused it
 * hangs, and does late what it was asked meanwhile; cut off in one direction it loses calls or only its answers.
 */
export class StoreSeat implements Contender<StoreMessage> {
  readonly #context: NodeContext<StoreMessage>
  readonly #record: LeaseRecord
  readonly #realMillis: () => number
  readonly token = 0

  constructor(context: NodeContext<StoreMessage>, record: LeaseRecord, realMillis: () => number) {
    this.#context = context
    this.#record = record
    this.#realMillis = realMillis
  }

  leadsUntil(): undefined {}

  receive(_nowMillis: number, from: string, message: StoreMessage): void {
    if (message.kind !== "call") return
    const { holder, id } = message
    const answer = this.#record.answer(message, this.#realMillis())
    this.#context.send(from, { kind: "answer", id, holder, answer })
  }

  stepDown(): void {}

  timer(): void {}
}
