/** `QuorumElection`'s core in a simulated world, with heartbeats as requests and answers. */
import {
  initial,
  isStandby,
  type QuorumElectionState,
  type QuorumRules,
  step
} from "@coterie/election/-/src/strategies/quorum/core/quorumElection.ts"

import type { NodeContext } from "../World.ts"
import type { Contender } from "./Contender.ts"

/** A beat carries its send time so that a late answer counts as none. */
export interface Beat {
  readonly kind: "request" | "reply"
  readonly sentAtMillis: number
  /** The sender resigned lately. */
  readonly standby: boolean
  /** Who leads in the sender's view. */
  readonly leader: string | undefined
}

/** A node of the quorum rule. */
export class QuorumContender implements Contender<Beat> {
  readonly #context: NodeContext<Beat>
  readonly #heartbeatMillis: number
  #state: QuorumElectionState

  constructor(
    context: NodeContext<Beat>,
    nowMillis: number,
    timing: {
      readonly heartbeatMillis: number
      readonly deadAfterMillis: number
      readonly cooldownMillis: number
    },
    mode: QuorumRules["mode"]
  ) {
    this.#context = context
    this.#heartbeatMillis = timing.heartbeatMillis
    this.#state = step(
      initial({
        self: context.id,
        members: context.members,
        deadAfterMillis: timing.deadAfterMillis,
        cooldownMillis: timing.cooldownMillis,
        mode
      }),
      { _tag: "Start", nowMillis }
    )[0]
    context.after(timing.heartbeatMillis, "tick")
  }

  get token(): number {
    return this.#state.term
  }

  leadsUntil(): number | undefined {
    return this.#state.leader === this.#context.id ? Number.POSITIVE_INFINITY : undefined
  }

  leader(): string | undefined {
    return this.#state.leader
  }

  receive(nowMillis: number, from: string, beat: Beat): void {
    const heard = { from, standby: beat.standby, leader: beat.leader, nowMillis }
    if (beat.kind === "request") {
      this.#state = step(this.#state, { _tag: "Beat", ...heard })[0]
      this.#context.send(from, this.#beat("reply", beat.sentAtMillis))
    } else if (nowMillis - beat.sentAtMillis <= this.#heartbeatMillis) {
      this.#state = step(this.#state, { _tag: "Reply", ...heard })[0]
    }
  }

  stepDown(nowMillis: number): void {
    this.#state = step(this.#state, { _tag: "Resign", nowMillis })[0]
  }

  timer(nowMillis: number): void {
    this.#context.after(this.#heartbeatMillis, "tick")
    for (const to of this.#context.members) {
      if (to !== this.#context.id) this.#context.send(to, this.#beat("request", nowMillis))
    }
    this.#state = step(this.#state, { _tag: "Tick", nowMillis })[0]
  }

  #beat(kind: Beat["kind"], sentAtMillis: number): Beat {
    return { kind, sentAtMillis, standby: isStandby(this.#state), leader: this.#state.leader }
  }
}
