/** The state of the failure detector: this node's own probes, and the pings that it sends for other members. */
import type { PingTarget } from "../messages.ts"
import { makeRateWindow, type RateWindow } from "../rateWindow.ts"
import type { MemberRecord } from "../table/memberRecord.ts"
import { type ProbeOrder, startProbeOrder } from "./probeOrder.ts"

/** A probe in progress. */
export interface ProbeRound {
  readonly slot: number
  readonly record: MemberRecord
  /** The target's incarnation when the round began. A failed round accuses this incarnation, and never a newer one. */
  readonly incarnation: number
  readonly seq: number
  readonly startedAtMillis: number
  /** When the round fails unless an ack has arrived. A stall postpones it. */
  deadlineMillis: number
  stage: "direct" | "indirect"
  cause: "silence" | "unreachable" | "not_me"
  helpers: ReadonlyArray<MemberRecord>
  readonly nackedBy: Array<string>
  /** Whether the target was also pinged over a stream. */
  stream: boolean
  /** This process stalled during the round, so the round's duration is not a round-trip time. */
  stalled: boolean
}

/** An indirect ping that this node has sent for another member, the origin. */
export interface Relay {
  readonly seq: number
  readonly origin: string
  readonly originAddress: string
  readonly originSeq: number
  readonly target: PingTarget
  /** Where the target was pinged. */
  readonly address: string
  readonly incarnation: number
  /** When the nack is due; infinite once it is sent. */
  nackAtMillis: number
  readonly endsAtMillis: number
}

export interface ProbingState {
  readonly order: ProbeOrder
  round: ProbeRound | undefined
  /** By slot: in how many consecutive rounds a member responded only over a stream, and when that was last reported. */
  readonly streamOnly: Map<number, { rounds: number; reportedAtMillis: number }>
  /** By the sequence number of this node's ping. */
  readonly relays: Map<number, Relay>
  /** Limits the indirect pings that each member may request. */
  readonly relayWindow: RateWindow
}

export const startProbing = (): ProbingState => ({
  order: startProbeOrder(),
  round: undefined,
  streamOnly: new Map(),
  relays: new Map(),
  relayWindow: makeRateWindow()
})
