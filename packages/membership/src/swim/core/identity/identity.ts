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
import { emit, nextSeq, type Turn } from "../swimState.ts"
import { dropExchanges } from "../sync/exchanges.ts"
import { compareProcesses, type MemberProcess } from "../table/memberKey.ts"
import type { MemberRecord } from "../table/memberRecord.ts"
import { announce, announceGeneration, demandGeneration } from "./announce.ts"

/** How long a checked process is not checked again. It is also the period in which `takeoversMax` applies. */
const quietMillis = 60_000

/** How often this node takes its name back from rivals before it gives up. */
const takeoversMax = 3

/** Handles another process's announcement under this node's name, by checking whether that process still runs. */
export const onRival = (turn: Turn, other: MemberRecord): void => {
  const { nowMillis, state } = turn
  if (other.address === state.self.address) return outlive(turn, other)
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
  turn.effects.push({ _tag: "StreamPing", seq, address: other.address, target, timeoutMillis })
}

/** Ends the identity check. `answered` is true if the other process has responded. */
export const onChecked = (turn: Turn, answered: boolean): void => {
  const { state } = turn
  const { check } = state.identity
  if (check === undefined) return
  state.identity.check = undefined
  state.due.check = Infinity
  if (answered) return conflict(turn, check.other)
  outlive(turn, check.other)
  releaseHeld(turn)
}

/** Takes a generation above that of an earlier process of this node, unless the current generation is already higher. */
export const outlive = (turn: Turn, past: MemberProcess): void => {
  if (past.generation >= turn.state.self.generation) demandGeneration(turn, past.generation + 1)
}

const conflict = (turn: Turn, other: MemberRecord): void => {
  const { state } = turn
  state.counters.conflicts += 1
  if (state.phase === "joining") {
    return failJoin(
      turn,
      "name_conflict",
      `${other.id} is alive at ${other.address} as generation ${other.generation}, instance ${other.instance}`
    )
  }
  const lost = compareProcesses(other, state.self) > 0
  emit(turn, { _tag: "NameConflict", other, lost })
  if (!lost) return announce(turn)
  switch (state.options.onConflict) {
    case "observe":
      return
    case "takeover":
      if (!mayTakeOver(turn) || !announceGeneration(turn, other.generation + 1)) giveUp(turn, other)
      return
    case "shutdown":
      return giveUp(turn, other)
  }
}

const mayTakeOver = ({ nowMillis, state }: Turn): boolean => {
  const { takeovers } = state.identity
  while (takeovers[0] !== undefined && nowMillis - takeovers[0] >= quietMillis) takeovers.shift()
  if (takeovers.length >= takeoversMax) return false
  takeovers.push(nowMillis)
  return true
}

const giveUp = (turn: Turn, by: MemberRecord): void => {
  turn.state.phase = "superseded"
  dropExchanges(turn.state)
  emit(turn, { _tag: "Superseded", by })
}
