/**
 * Agents beside the nodes of a healthy group, whose engine answers at once and whose reports arrive at once: cheap
 * enough for hundreds of thousands of groups. Every change of leadership is one that the agents wanted.
 */
import type { RowReport } from "@coterie/locality"
import { stepPlacement } from "@coterie/locality/-/src/placement/core/placement.ts"
import {
  type PlacementEffect,
  type PlacementEvent,
  type PlacementLimits,
  type PlacementState,
  startPlacement
} from "@coterie/locality/-/src/placement/core/placementState.ts"

import { answerQuestion } from "./answerQuestion.ts"
import { EngineGroup } from "./EngineGroup.ts"

/** A group and the agents beside it. */
export interface CalmFleetOptions {
  readonly ids: ReadonlyArray<string>
  readonly leader: string
  readonly limits: PlacementLimits
  /** The fastest probe of a round, in ms. */
  readonly probe: (from: string, to: string) => number
  /** What agents are told that do not run themselves, by node. Default: an agent runs beside every node. */
  readonly told?: ReadonlyMap<string, RowReport>
}

/** The fleet on its virtual clock. */
export class CalmFleet {
  readonly group: EngineGroup
  readonly #options: CalmFleetOptions
  readonly #agents = new Map<string, PlacementState>()
  readonly #reports: Map<string, RowReport>
  /** The rule behind the newest decision beside the leader. */
  rule: string | undefined
  nowMillis = 0

  constructor(options: CalmFleetOptions) {
    this.#options = options
    this.group = new EngineGroup(options.ids, options.leader)
    this.#reports = new Map(options.told)
    if (options.told === undefined) for (const id of options.ids) this.#start(id)
  }

  /** Lets so much time pass, and has every agent make a pass: last the one beside the leader. */
  pass(passedMillis: number): void {
    this.nowMillis += passedMillis
    const { leader } = this.group
    if (leader !== undefined && !this.#agents.has(leader)) this.#start(leader)
    for (const id of this.#agents.keys()) if (id !== leader) this.#wake(id)
    if (leader !== undefined) this.#wake(leader)
  }

  #start(id: string): void {
    const start = { nowMillis: this.nowMillis, random: 0.5 }
    this.#agents.set(id, startPlacement(this.#options.limits, start))
  }

  #wake(id: string): void {
    const heard = [...this.#reports].flatMap(([agent, report]) => (agent === id ? [] : [{ agent, ...report }]))
    this.#tell(id, { _tag: "Woke", nowMillis: this.nowMillis, asked: true, random: 0.5, heard })
  }

  #tell(id: string, event: PlacementEvent): void {
    const state = this.#agents.get(id)
    if (state === undefined) return
    const [next, effects] = stepPlacement(state, event)
    this.#agents.set(id, next)
    for (const effect of effects) this.#perform(id, effect)
  }

  #perform(id: string, effect: PlacementEffect): void {
    const { nowMillis } = this
    if (effect._tag === "Publish") this.#reports.set(id, effect.report)
    else if (effect._tag === "Decide") {
      const { action } = effect.decision
      this.rule = action._tag === "Stay" ? action.reason._tag : action.outcome._tag
    } else if (effect._tag !== "EndPass") {
      const probe = (to: string) => this.#options.probe(id, to)
      const surroundings = { group: this.group, self: id, nowMillis, agentMillis: nowMillis, probe }
      this.#tell(id, { ...answerQuestion(effect, surroundings), nowMillis })
    }
  }
}
