/**
 * A stall of this process must not count against its peers.
 *
 * In Node.js, a late timer runs before the packets that are waiting in the socket. So a deadline that is noticed late
 * is not acted on: the packets are read first, and then every running deadline is extended by the lost time.
 */
import { suspicionMinMillis } from "../suspicion/suspicion.ts"
import { type SwimState, emit, type Step } from "../swimState.ts"
import { openSync } from "../sync/exchanges.ts"
import { pickAlive } from "../table/memberTable.ts"
import { adjustAwareness } from "./awareness.ts"

/** A shorter delay is never a stall. */
const lateMillisMin = 100

const isStall = ({ options }: Pick<SwimState, "options">, lateMillis: number): boolean =>
  lateMillis > Math.max(lateMillisMin, options.probeTimeoutMillis / 4)

/**
 * Records that this process was stalled for the last `millis`, and asks the shell for the waiting packets. Time that
 * was already compensated does not count again.
 */
export const onStall = (step: Step, millis: number): void => {
  const { nowMillis, state } = step
  const beganAtMillis = Math.max(nowMillis - millis, state.health.compensatedUntilMillis)
  if (state.health.stall !== undefined) {
    state.health.stall.beganAtMillis = Math.min(state.health.stall.beganAtMillis, beganAtMillis)
    return
  }
  if (!isStall(state, nowMillis - beganAtMillis)) return
  step.effects.push({ _tag: "DrainInbox" })
  state.health.stall = { noticedAtMillis: nowMillis, beganAtMillis }
}

/**
 * Runs after the waiting packets were read. Extends the running deadlines by the lost time, and worsens the local
 * health score. Reading the packets may have taken long, so that time counts as lost too.
 */
export const compensateStall = (step: Step): void => {
  const { nowMillis, state } = step
  const { stall } = state.health
  if (stall === undefined) return
  const millis = nowMillis - stall.beganAtMillis
  const lostSince = (startedAtMillis: number): number => Math.min(millis, nowMillis - startedAtMillis)
  state.health.stall = undefined
  state.health.compensatedUntilMillis = nowMillis
  state.counters.stalls += 1
  const { due, options, table } = state
  const { round } = state.probing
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
  if (isLong(state, millis)) state.health.oldNewsUntilMillis = nowMillis + suspicionMinMillis(options, table.present)
  adjustAwareness(step, millis > options.probeIntervalMillis * (state.health.awareness + 1) ? 2 : 1)
  emit(step, { _tag: "Stalled", millis })
  if (isLong(state, millis) && state.phase === "member") syncFirst(step, nowMillis)
}

/**
 * Whether a reported death may be outdated, because this process stalled for longer than a suspicion lasts. The packet
 * may have waited in the socket during the stall. Its sender may also have declared this node dead, along with all
 * members that stalled with it.
 */
export const isOldNews = (state: SwimState, nowMillis: number): boolean =>
  nowMillis < state.health.oldNewsUntilMillis ||
  (state.health.stall !== undefined && isLong(state, nowMillis - state.health.stall.beganAtMillis))

const isLong = ({ options, table }: SwimState, millis: number): boolean =>
  millis > suspicionMinMillis(options, table.present)

/**
 * After a long stall, the other members have probably declared this node dead. A push/pull lets it refute that before
 * it declares any member dead itself.
 */
const syncFirst = (step: Step, nowMillis: number): void => {
  const { random, state } = step
  const [peer] = pickAlive(state, 1, random)
  if (peer === undefined || !openSync(step, peer.address, "stall")) return
  state.health.verdictsHeldUntilMillis = nowMillis + state.options.streamTimeoutMillis
}
