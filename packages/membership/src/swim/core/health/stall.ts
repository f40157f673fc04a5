import { suspicionMinMillis } from "../suspicion/suspicion.ts"
import { type SwimState, emit, type Turn } from "../swimState.ts"
import { openSync } from "../sync/exchanges.ts"
import { pickAlive } from "../table/memberTable.ts"
/**
 * A stall of this process must not count against its peers.
 *
 * In Node.js, a late timer runs before the packets that are waiting in the socket. So a deadline that is noticed late
 * is not acted on: the packets are read first, and then every running deadline is extended by the lost time.
 */
import { adjustAwareness } from "./awareness.ts"

/** Least lateness that is a stall, in ms. */
const lateMillisMin = 100

const isStall = ({ options }: Pick<SwimState, "options">, lateMillis: number): boolean =>
  lateMillis > Math.max(lateMillisMin, options.probeTimeoutMillis / 4)

/**
 * Notes that this process stalled for so long until now, and asks for the packets that wait. What was made good before
 * counts no more.
 */
export const onStall = (turn: Turn, millis: number): void => {
  const { nowMillis, state } = turn
  const beganAtMillis = Math.max(nowMillis - millis, state.madeGoodAtMillis)
  if (state.stall !== undefined) {
    state.stall.beganAtMillis = Math.min(state.stall.beganAtMillis, beganAtMillis)
    return
  }
  if (!isStall(state, nowMillis - beganAtMillis)) return
  turn.effects.push({ _tag: "DrainInbox" })
  state.stall = { noticedAtMillis: nowMillis, beganAtMillis }
}

/**
 * The waiting packets are in: moves what was running by the time lost, and doubts this node a little more. The time
 * until the packets were in is lost too: it may have been long.
 */
export const makeGood = (turn: Turn): void => {
  const { nowMillis, state } = turn
  const { stall } = state
  if (stall === undefined) return
  const millis = nowMillis - stall.beganAtMillis
  const lostSince = (startedAtMillis: number): number => Math.min(millis, nowMillis - startedAtMillis)
  state.stall = undefined
  state.madeGoodAtMillis = nowMillis
  state.counters.stalls += 1
  const { due, options, round, table } = state
  if (round !== undefined) {
    const lost = lostSince(round.startedAtMillis)
    round.deadlineMillis += lost
    due.probe += lost
    round.stalled = true
  }
  for (const { suspicion } of table.suspicions) {
    if (suspicion === undefined) continue
    const lost = lostSince(suspicion.startedAtMillis)
    suspicion.startedAtMillis += lost
    suspicion.deadlineMillis += lost
  }
  if (isLong(state, millis)) state.oldNewsUntilMillis = nowMillis + suspicionMinMillis(options, table.present)
  adjustAwareness(turn, millis > options.probeIntervalMillis * (state.awareness + 1) ? 2 : 1)
  emit(turn, { _tag: "Stalled", millis })
  if (isLong(state, millis) && state.phase === "member") syncFirst(turn, nowMillis)
}

/**
 * Whether what packets say now may be old: they waited in the sockets while this process stalled for longer than a
 * suspicion, or come from somebody who took that silence for a death, its own and that of all who stood still with it.
 */
export const isOldNews = (state: SwimState, nowMillis: number): boolean =>
  nowMillis < state.oldNewsUntilMillis ||
  (state.stall !== undefined && isLong(state, nowMillis - state.stall.beganAtMillis))

const isLong = ({ options, table }: SwimState, millis: number): boolean =>
  millis > suspicionMinMillis(options, table.present)

/** After so long the others probably hold this node dead; it hears and refutes that before it judges anybody. */
const syncFirst = (turn: Turn, nowMillis: number): void => {
  const { random, state } = turn
  const [peer] = pickAlive(state, 1, random)
  if (peer === undefined || !openSync(turn, peer.address, "stall")) return
  state.verdictsHeldUntilMillis = nowMillis + state.options.streamTimeoutMillis
}
