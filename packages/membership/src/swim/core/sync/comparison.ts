/**
 * Detects quickly that gossip has missed a node: every ack carries a hash of the members that its sender sees.
 *
 * Views differ while updates are spreading, so an ack counts only if this node has nothing left to gossip. Two
 * mismatches in a row trigger the push/pull that would otherwise repair the view a period later. If views differ
 * permanently, as when nodes admit different members, these push/pulls become as rare as the periodic ones.
 */
import { hasFacts } from "../dissemination/gossipQueue.ts"
import { pushPullScale } from "../options.ts"
import { jittered } from "../schedule.ts"
import type { SwimState, Step } from "../swimState.ts"
import { openSync } from "./exchanges.ts"

/** This many consecutive mismatches open a push/pull. */
const mismatchesMax = 2

/** The first backoff after such a push/pull, as a share of the period of push/pulls. It doubles each time. */
const firstBackoffShare = 1 / 12

/** A 32-bit hash that is equal in nodes that see the same members. */
export const viewHash = ({ table }: Pick<SwimState, "table">): number => table.viewHash >>> 0

/** Compares the hash in a member's ack with this node's, and opens a push/pull if they keep differing. */
export const compareViews = (step: Step, view: number, address: string): void => {
  const { nowMillis, random, state } = step
  const { options, table } = state
  const { comparison } = state.sync
  const periodMillis = options.pushPullIntervalMillis * pushPullScale(table.present)
  if (view === viewHash(state)) {
    comparison.mismatches = 0
    // One match does not reset the backoff, because the view may differ permanently from that of other members.
    if (nowMillis - comparison.lastMismatchAtMillis >= periodMillis) comparison.backoffMillis = 0
    return
  }
  comparison.lastMismatchAtMillis = nowMillis
  if (state.phase !== "member" || hasFacts(state.dissemination.queue)) return
  comparison.mismatches += 1
  if (comparison.mismatches < mismatchesMax || nowMillis < comparison.backoffUntilMillis) return
  if (!openSync(step, address, "differs")) return
  const backoffMillis = Math.max(periodMillis * firstBackoffShare, comparison.backoffMillis)
  comparison.mismatches = 0
  comparison.backoffUntilMillis = nowMillis + jittered(backoffMillis, random)
  comparison.backoffMillis = Math.min(periodMillis, 2 * backoffMillis)
}
