/** Joining the cluster: pull the state, check that no live member has this name, and then announce this node. */
import type { JoinFailure } from "../changes.ts"
import { announceGeneration, announce } from "../identity/announce.ts"
import { firstDue, syncSoon } from "../schedule.ts"
import { restartSuspicion } from "../suspicion/suspicion.ts"
import { emit, type Turn } from "../swimState.ts"
import { dropExchanges, openSync, pushBack } from "../sync/exchanges.ts"
import type { Exchange } from "../sync/syncState.ts"
import { decisiveFailure, type SeedFailure } from "./seedFailure.ts"

/** Contacts the seeds. A node that has left, or lost its name, comes back as a new process. */
export const join = (turn: Turn, seeds: ReadonlyArray<string>): void => {
  const { state } = turn
  if (state.phase === "leaving") return failJoin(turn, "no_answer", "this node is leaving")
  if (state.phase === "left" || state.phase === "superseded") {
    if (!restartAfterLeaving(turn))
      return failJoin(turn, "refused", "no generation is left above this one: use another id")
  } else if (state.phase === "member" && state.table.present === 1) state.phase = "joining"
  // A rival that an earlier join has checked may have started or stopped since, so it must be checked again.
  state.identity.checked = undefined
  state.joining.seeds = seeds
  state.joining.isAnswered = false
  state.joining.failure = undefined
  const opened = seeds.filter((seed) => openSync(turn, seed, "join"))
  if (opened.length === 0) failJoin(turn, "no_answer", seeds.length === 0 ? "no seeds" : "too many exchanges are open")
}

/**
 * Makes this node a new process, and returns false if no later generation exists. The node heard no acks or refutations
 * while it was gone, so it drops its probe and relays, and restarts its suspicions.
 */
const restartAfterLeaving = (turn: Turn): boolean => {
  const { nowMillis, random, state } = turn
  if (!announceGeneration(turn, state.self.generation + 1)) return false
  state.phase = "joining"
  state.leaving.isGossiped = false
  state.probing.round = undefined
  state.probing.relays.clear()
  Object.assign(state.due, firstDue(state.options, nowMillis, random))
  for (const { suspicion } of state.table.suspicions) {
    if (suspicion === undefined) continue
    restartSuspicion(suspicion, nowMillis)
    state.due.verdicts = Math.min(state.due.verdicts, suspicion.deadlineMillis)
  }
  return true
}

/** Completes a join that a seed has responded to. If an identity check is running, the join waits for its result. */
export const onJoinAnswered = (turn: Turn, id: number, exchange: Exchange): void => {
  const { state } = turn
  if (state.phase === "joining" && state.identity.check !== undefined) {
    state.joining.heldExchanges.push(id)
    return
  }
  admit(turn, exchange.address)
  pushBack(turn, id, exchange, [])
}

/** Completes the joins that waited for the identity check, which has found the name free. */
export const releaseHeld = (turn: Turn): void => {
  const { state } = turn
  for (const id of state.joining.heldExchanges.splice(0)) {
    const exchange = state.sync.exchanges.get(id)
    if (exchange !== undefined) onJoinAnswered(turn, id, exchange)
  }
}

/** Records that a seed did not admit this node. The join fails once all its seeds have failed. */
export const onJoinUnanswered = (turn: Turn, failure: SeedFailure): void => {
  const { state } = turn
  if (state.joining.isAnswered) return
  const { detail, isRefused, refusal } = (state.joining.failure = decisiveFailure(state.joining.failure, failure))
  if ([...state.sync.exchanges.values()].some((exchange) => exchange.reason === "join")) return
  failJoin(turn, isRefused ? "refused" : "no_answer", detail, refusal)
}

/** The join has failed. After a name conflict the node takes no part; otherwise it is a cluster of one. */
export const failJoin = (turn: Turn, reason: JoinFailure, detail: string, refusal?: string): void => {
  const { state } = turn
  emit(turn, { _tag: "JoinFailed", reason, detail, ...(refusal === undefined ? {} : { refusal }) })
  if (state.phase !== "joining") return
  state.phase = reason === "name_conflict" ? "superseded" : "member"
  if (reason === "name_conflict") dropExchanges(state)
  else announce(turn)
}

const admit = (turn: Turn, through: string): void => {
  const { state } = turn
  if (state.phase === "joining") {
    state.phase = "member"
    syncSoon(turn)
  }
  state.joining.isAnswered = true
  announce(turn)
  emit(turn, { _tag: "JoinSucceeded", through })
}
