/** The state of gossip: the items to send, the limits on direct replies, and the user events that were delivered. */
import { makeRateWindow, type RateWindow } from "../rateWindow.ts"
import { type GossipQueue, makeGossipQueue } from "./gossipQueue.ts"

export interface DisseminationState {
  readonly queue: GossipQueue
  /** The offset of this node's gossip ticks within their period. */
  readonly tickOffsetMillis: number
  /** Limits the echoes about each member. */
  readonly echoWindow: RateWindow
  /** Limits how often this node sends its own record to each member. */
  readonly introductionWindow: RateWindow
  /** The newest user event for each origin and name, oldest first. */
  readonly userEvents: Map<string, { readonly generation: number; readonly version: number }>
  /** The version of the last user event that this node broadcast. */
  userVersion: number
}

export const startDissemination = (tickOffsetMillis: number): DisseminationState => ({
  queue: makeGossipQueue(),
  tickOffsetMillis,
  echoWindow: makeRateWindow(),
  introductionWindow: makeRateWindow(),
  userEvents: new Map(),
  userVersion: 0
})
