/** Joining the cluster: pull the state, check that no live member has this name, and then announce this node. */
import type { JoinFailure } from "../changes.ts"
import { announceGeneration, announce } from "../identity/announce.ts"
import { firstDue, syncSoon } from "../schedule.ts"
import { restartSuspicion } from "../suspicion/suspicion.ts"
import { emit, type Step } from "../swimState.ts"
import { dropExchanges, openSync, pushBack } from "../sync/exchanges.ts"
import type { Exchange } from "../sync/syncState.ts"
import { decisiveFailure, type SeedFailure } from "./seedFailure.ts"

/** Contacts the seeds. A node that has left, or lost its name, comes back as a new process. */
export const join = (step: Step, seeds: ReadonlyArray<string>): void => {
  const { state } = step
  if (state.phase === "leaving") return failJoin(step, "no_answer", "this node is leaving")
  if (state.phase === "left" || state.phase === "superseded") {
    if (!restartAfterLeaving(step))
      return failJoin(step, "refused", "no generation is left above this one: use another id")
  } else if (state.phase === "member" && state.table.present === 1) state.phase = "joining"
  // A rival that an earlier join has checked may have started or stopped since, so it must be checked again.
  state.identity.checked = undefined
  state.joining.seeds = seeds
  state.joining.isAnswered = false
  state.joining.failure = undefined
  const opened = seeds.filter((seed) => openSync(step, seed, "join"))
  if (opened.length === 0) failJoin(step, "no_answer", seeds.length === 0 ? "no seeds" : "too many exchanges are open")
}

/**
 * Makes this node a new process, and returns false if no later generation exists. The node heard no acks or refutations
 * while it was gone, so it drops its probe and relays, and restarts its suspicions.
 */
const restartAfterLeaving = (step: Step): boolean => {
  const { nowMillis, random, state } = step
  if (!announceGeneration(step, state.self.generation + 1)) return false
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
export const onJoinAnswered = (step: Step, id: number, exchange: Exchange): void => {
  const { state } = step
  if (state.phase === "joining" && state.identity.check !== undefined) {
    state.joining.heldExchanges.push(id)
    return
  }
  admit(step, exchange.address)
  pushBack(step, id, exchange, [])
}

/** Completes the joins that waited for the identity check, which has found the name free. */
export const releaseHeld = (step: Step): void => {
  const { state } = step
  for (const id of state.joining.heldExchanges.splice(0)) {
    const exchange = state.sync.exchanges.get(id)
    if (exchange !== undefined) onJoinAnswered(step, id, exchange)
  }
}

/** Records that a seed did not admit this node. The join fails once all its seeds have failed. */
export const onJoinUnanswered = (step: Step, failure: SeedFailure): void => {
  const { state } = step
  if (state.joining.isAnswered) return
  const { detail, isRefused, refusal } = (state.joining.failure = decisiveFailure(state.joining.failure, failure))
  if ([...state.sync.exchanges.values()].some((exchange) => exchange.reason === "join")) return
  failJoin(step, isRefused ? "refused" : "no_answer", detail, refusal)
}

/** The join has failed. After a name conflict the node takes no part; otherwise it is a cluster of one. */
export const failJoin = (step: Step, reason: JoinFailure, detail: string, refusal?: string): void => {
  const { state } = step
  emit(step, { _tag: "JoinFailed", reason, detail, ...(refusal === undefined ? {} : { refusal }) })
  if (state.phase !== "joining") return
  state.phase = reason === "name_conflict" ? "superseded" : "member"
  if (reason === "name_conflict") dropExchanges(state)
  else announce(step)
}

const admit = (step: Step, through: string): void => {
  const { state } = step
  if (state.phase === "joining") {
    state.phase = "member"
    syncSoon(step)
  }
  state.joining.isAnswered = true
  announce(step)
  emit(step, { _tag: "JoinSucceeded", through })
}
