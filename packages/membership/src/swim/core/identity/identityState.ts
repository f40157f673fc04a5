/** The state with which a node defends its name: checks of rival processes, and pending changes of its generation. */
import { makeRateWindow, type RateWindow } from "../rateWindow.ts"
import type { MemberProcess } from "../table/memberKey.ts"
import type { MemberRecord } from "../table/memberRecord.ts"

/** A ping to another process that has announced itself under this node's name, to find out whether it still runs. */
export interface IdentityCheck {
  readonly other: MemberRecord
  readonly seq: number
  readonly endsAtMillis: number
}

export interface IdentityState {
  check: IdentityCheck | undefined
  /** The process that was checked last. It is not checked again before `untilMillis`. */
  checked: { readonly process: MemberProcess; readonly untilMillis: number } | undefined
  /** When this node recently took its name back from a rival, oldest first. */
  readonly takeovers: Array<number>
  /** The generation to take when the rate limit allows it. No change is pending unless it is above the current one. */
  generationWanted: number
  /** Limits the changes of generation that other members can cause. */
  readonly generationWindow: RateWindow
}

export const startIdentity = (): IdentityState => ({
  check: undefined,
  checked: undefined,
  takeovers: [],
  generationWanted: 0,
  generationWindow: makeRateWindow()
})
