/**
 * Handles another process that announces itself under this node's name: either an earlier process of this node, or a
 * rival.
 *
 * If something responds at its address, it is a rival. If nothing does, or the address is this node's own, it is an
 * earlier process. While this node is joining, the current holder keeps the name. Afterwards all observers see the
 * greater (generation, instance), and the loser follows `onConflict`.
 */
import { failJoin, releaseHeld } from "../joining/admission.ts"
import { instanceHash } from "../messages.ts"
import { emit, nextSeq, type Step } from "../swimState.ts"
import { dropExchanges } from "../sync/exchanges.ts"
import { compareProcesses, type MemberProcess } from "../table/memberKey.ts"
import type { MemberRecord } from "../table/memberRecord.ts"
import { announce, announceGeneration, demandGeneration } from "./announce.ts"

/** How long a checked process is not checked again. It is also the period in which `takeoversMax` applies. */
const quietMillis = 60_000

/** How often this node takes its name back from rivals before it gives up. */
const takeoversMax = 3

/** Handles another process's announcement under this node's name, by checking whether that process still runs. */
export const onRival = (step: Step, other: MemberRecord): void => {
  const { nowMillis, state } = step
  if (other.address === state.self.address) return outlive(step, other)
  const { checked } = state.identity
  const wasJustChecked =
    checked !== undefined && nowMillis < checked.untilMillis && compareProcesses(checked.process, other) === 0
  if (state.identity.check !== undefined || wasJustChecked) return
  const timeoutMillis = 3 * state.options.probeTimeoutMillis
  const seq = nextSeq(state)
  state.identity.checked = { process: other, untilMillis: nowMillis + quietMillis }
  state.identity.check = { other, seq, endsAtMillis: nowMillis + timeoutMillis }
  state.due.check = state.identity.check.endsAtMillis
  const target = { id: other.id, generation: other.generation, instanceHash: instanceHash(other.instance) }
  step.effects.push({ _tag: "StreamPing", seq, address: other.address, target, timeoutMillis })
}

/** Ends the identity check. `answered` is true if the other process has responded. */
export const onChecked = (step: Step, answered: boolean): void => {
  const { state } = step
  const { check } = state.identity
  if (check === undefined) return
  state.identity.check = undefined
  state.due.check = Infinity
  if (answered) return conflict(step, check.other)
  outlive(step, check.other)
  releaseHeld(step)
}

/** Takes a generation above that of an earlier process of this node, unless the current generation is already higher. */
export const outlive = (step: Step, past: MemberProcess): void => {
  if (past.generation >= step.state.self.generation) demandGeneration(step, past.generation + 1)
}

const conflict = (step: Step, other: MemberRecord): void => {
  const { state } = step
  state.counters.conflicts += 1
  if (state.phase === "joining") {
    return failJoin(
      step,
      "name_conflict",
      `${other.id} is alive at ${other.address} as generation ${other.generation}, instance ${other.instance}`
    )
  }
  const lost = compareProcesses(other, state.self) > 0
  emit(step, { _tag: "NameConflict", other, lost })
  if (!lost) return announce(step)
  switch (state.options.onConflict) {
    case "observe":
      return
    case "takeover":
      if (!mayTakeOver(step) || !announceGeneration(step, other.generation + 1)) giveUp(step, other)
      return
    case "shutdown":
      return giveUp(step, other)
  }
}

const mayTakeOver = ({ nowMillis, state }: Step): boolean => {
  const { takeovers } = state.identity
  while (takeovers[0] !== undefined && nowMillis - takeovers[0] >= quietMillis) takeovers.shift()
  if (takeovers.length >= takeoversMax) return false
  takeovers.push(nowMillis)
  return true
}

const giveUp = (step: Step, by: MemberRecord): void => {
  step.state.phase = "superseded"
  dropExchanges(step.state)
  emit(step, { _tag: "Superseded", by })
}
