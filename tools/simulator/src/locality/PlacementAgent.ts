/** Locality's core beside an engine node, in a world of faults. */
import type { HeardReport, RowReport } from "@coterie/locality"
import { stepPlacement } from "@coterie/locality/-/src/placement/core/placement.ts"
import {
  type PlacementLimits,
  type PlacementQuestion,
  type PlacementState,
  startPlacement
} from "@coterie/locality/-/src/placement/core/placementState.ts"
import { wakeMillis } from "@coterie/locality/-/src/placement/core/schedule/passSchedule.ts"

import type { NodeContext, SimulatedNode } from "../World.ts"
import { answerQuestion, type UndatedEvent } from "./answerQuestion.ts"
import type { EngineGroup } from "./EngineGroup.ts"
import { shifted } from "./shifted.ts"

/** What an agent says to the others, and when by its own clock. */
export interface SentReport {
  readonly atMillis: number
  readonly report: RowReport
}

/** The world around all agents. */
export interface Grounds {
  readonly group: EngineGroup
  readonly limits: PlacementLimits
  /** Real time. */
  readonly now: () => number
  /** Does something after a real time, whoever lives then. */
  readonly later: (millis: number, action: () => void) => void
  /** Round trip between two nodes in ms, without noise. */
  readonly rtt: (from: string, to: string) => number
  /** Is called when an agent has called for a handover that is not over yet. */
  readonly onCall: (from: string) => void
}

/** Reports ride on heartbeats. */
const beatMillis = 5000

/** How much more a write may cost where a balancer wants the leader. */
const detourMillisMax = 10

/** An agent that lives until its node crashes. */
export class PlacementAgent implements SimulatedNode<SentReport> {
  readonly #context: NodeContext<SentReport>
  readonly #grounds: Grounds
  readonly #heard = new Map<string, { readonly told: RowReport; readonly heard: HeardReport }>()
  readonly #answers = new Map<string, (nowMillis: number) => UndatedEvent>()
  /** The newest decision's rule, and when it was made in real time. */
  newest: { readonly rule: string; readonly atMillis: number } | undefined
  #state: PlacementState
  #report: RowReport | undefined
  #timers = 0
  #wake = { name: "", atMillis: Number.POSITIVE_INFINITY }

  constructor(context: NodeContext<SentReport>, nowMillis: number, grounds: Grounds) {
    this.#context = context
    this.#grounds = grounds
    this.#state = startPlacement(grounds.limits, { nowMillis, random: context.random.next() })
    this.#setAlarm(nowMillis)
    context.after(beatMillis, "beat")
  }

  /** The operator drains the node, or ends that. */
  drain(nowMillis: number, isDraining: boolean): void {
    this.#apply({ _tag: "StanceSet", stance: isDraining ? "draining" : "normal" }, nowMillis)
  }

  /** A balancer tells from where it wants the group to be led, if from anywhere. */
  assign(nowMillis: number, group: string, node: string | undefined): void {
    const wanted = new Map(node === undefined ? [] : [[group, node]])
    this.#apply({ _tag: "Assigned", wanted, maxDetourMillis: detourMillisMax }, nowMillis)
  }

  receive(nowMillis: number, from: string, { atMillis, report }: SentReport): void {
    if (this.#heard.get(from)?.told === report) return
    this.#heard.set(from, { told: report, heard: { agent: from, ...shifted(report, nowMillis - atMillis) } })
  }

  timer(nowMillis: number, name: string): void {
    if (name === "beat") {
      this.#context.after(beatMillis, "beat")
      const { members, id } = this.#context
      if (this.#report === undefined) return
      for (const to of members) if (to !== id) this.#context.send(to, { atMillis: nowMillis, report: this.#report })
    } else if (name === this.#wake.name) {
      // Rounding may have the clock show a little less than was set: then the same alarm is set again.
      this.#wake = { name: "", atMillis: Number.POSITIVE_INFINITY }
      const heard = [...this.#heard.values()].map(({ heard: report }) => report)
      this.#apply({ _tag: "Woke", asked: false, random: this.#context.random.next(), heard }, nowMillis)
    } else {
      const answer = this.#answers.get(name)
      this.#answers.delete(name)
      if (answer !== undefined) this.#apply(answer(nowMillis), nowMillis)
    }
  }

  #apply(event: UndatedEvent, nowMillis: number): void {
    const [state, effects] = stepPlacement(this.#state, { ...event, nowMillis })
    this.#state = state
    for (const effect of effects) {
      if (effect._tag === "Publish") this.#report = effect.report
      else if (effect._tag === "Decide") {
        const { action } = effect.decision
        const rule = action._tag === "Stay" ? action.reason._tag : action.outcome._tag
        this.newest = { rule, atMillis: this.#grounds.now() }
      } else if (effect._tag !== "EndPass") this.#ask(effect)
    }
    this.#setAlarm(nowMillis)
  }

  #setAlarm(nowMillis: number): void {
    const atMillis = wakeMillis(this.#state)
    if (atMillis === this.#wake.atMillis && atMillis > nowMillis) return
    this.#wake = { name: `wake ${this.#timers++}`, atMillis }
    if (Number.isFinite(atMillis)) this.#context.after(Math.max(0, atMillis - nowMillis), this.#wake.name)
  }

  /** The answer tells how things are when it is given. A handover goes on when the agent that called for it dies. */
  #ask(question: PlacementQuestion): void {
    const { group, later, now, onCall } = this.#grounds
    const { id, random } = this.#context
    const name = `answer ${this.#timers++}`
    const answer = (agentMillis: number) =>
      answerQuestion(question, {
        group,
        self: id,
        nowMillis: now(),
        agentMillis,
        probe: (to) => this.#probe(to)
      })
    if (question._tag === "Transfer") {
      const tookMillis = random.between(300, 3000)
      let outcome: UndatedEvent | undefined
      later(tookMillis / 2, () => {
        outcome = answer(0)
      })
      this.#answers.set(name, (nowMillis) => outcome ?? answer(nowMillis))
      this.#context.after(tookMillis, name)
      onCall(id)
    } else {
      this.#answers.set(name, answer)
      const isSilent = question._tag === "Probe" && group.down.has(question.link.to)
      this.#context.after(isSilent ? 3000 : random.between(1, 400), name)
    }
  }

  /** The fastest of three probes: 1 % of noise, and now and then a queue. */
  #probe(to: string): number | undefined {
    const { group, rtt } = this.#grounds
    const { id, random } = this.#context
    if (group.down.has(to)) return undefined
    const queueMillis = random.chance(0.01) ? random.between(0, 80) : 0
    return rtt(id, to) * random.between(1, 1.01) + random.between(0, 0.5) + queueMillis
  }
}
