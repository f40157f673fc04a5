/**
 * The host is the part of a process that runs shards for as long as the coordinator leases them to it. `leaseShards.ts`
 * explains the leases.
 *
 * A step takes one event and the time, changes the state in place, and returns effects. The shell sends `Tick` at
 * `hostDeadlineMillis` and performs the effects. It makes no decisions.
 */
import type { Answer, Ask } from "../../core/messages.ts"
import { emptyOwnerTable } from "../../core/ownerTable.ts"
import type { DropReason, HostEffect, HostEvent, HostOptions, HostState, HostTurn } from "./hostState.ts"
import { endLeases, takeLeases } from "./leaseShards.ts"
import { stopWork, workEnded, workInterrupted } from "./letGo.ts"
import { obeys } from "./newestTerm.ts"
import { renewSoon, renewWhenDue } from "./renewLeases.ts"

/** A process that has just started and owns nothing. */
export const startHost = (options: HostOptions, nowMillis: number): HostState => ({
  options,
  startedAtMillis: nowMillis,
  shards: new Map(),
  spentTokens: new Float64Array(options.space.shards),
  letGo: new Map(),
  owners: emptyOwnerTable(options.space.shards),
  term: 0,
  termBy: "",
  heard: undefined,
  coordinator: undefined,
  intervalMillis: options.intervalMillis,
  renewAtMillis: nowMillis,
  renewedAtMillis: Number.NEGATIVE_INFINITY,
  lookAtMillis: Number.POSITIVE_INFINITY,
  draining: false,
  leaving: false,
  loads: undefined,
  report: undefined,
  hasOthers: true,
  isSettled: false,
  refused: undefined
})

/** Applies one event, and returns what to do in order. */
export const stepHost = (state: HostState, event: HostEvent, nowMillis: number): ReadonlyArray<HostEffect> => {
  const turn: HostTurn = { state, nowMillis, effects: [] }
  endLeases(turn)
  react(turn, event)
  return turn.effects
}

/** When the host next wants a `Tick`; infinite while it has nothing to do. */
export const hostDeadlineMillis = ({ coordinator, lookAtMillis, renewAtMillis }: HostState): number =>
  coordinator === undefined ? lookAtMillis : Math.min(lookAtMillis, renewAtMillis)

const react = (turn: HostTurn, event: HostEvent): void => {
  const { state } = turn
  switch (event._tag) {
    case "Tick":
      return renewWhenDue(turn)
    case "LeaderKnown":
      return followLeader(turn, event.node)
    case "Asked":
      return takeAsk(turn, event.from, event.ask)
    case "Answered":
      return takeAnswer(turn, event.answer)
    case "WorkChanged":
      return noteWork(turn, event)
    case "WorkInterrupted":
      return workInterrupted(turn, event.shard, event.token)
    case "WorkEnded":
      return workEnded(turn, event.shard, event.token)
    case "Refresh":
      return renewSoon(turn)
    case "Drain":
      state.draining = event.draining
      return renewSoon(turn)
    case "Reported":
      state.report = event.report
      return
    case "CopiesChanged":
      state.copies = event.copies
      return renewSoon(turn)
    case "Measured":
      state.loads = event.loads
      return
    case "Leave":
      return leave(turn, event.atMost)
  }
}

/** The coordinator hears of a failure at once, and of a start only while `ready` waits for it. */
const noteWork = (turn: HostTurn, { shard, token, work }: Extract<HostEvent, { _tag: "WorkChanged" }>): void => {
  const hosted = turn.state.shards.get(shard)
  if (hosted?.token !== token || hosted.work === work) return
  hosted.work = work
  if (work === "failing" || turn.state.isReady !== true) renewSoon(turn)
}

const followLeader = (turn: HostTurn, node: string | undefined): void => {
  if (turn.state.coordinator === node) return
  turn.state.coordinator = node
  renewSoon(turn)
}

const takeAsk = (turn: HostTurn, from: string, { by, term }: Ask): void => {
  const { state } = turn
  if (state.options.obeysOnlyLeader === true && from !== state.coordinator) return drop(turn, "notLeader")
  if (obeys(state, term, by)) state.coordinator = from
  else drop(turn, "oldTerm")
  // A leader whose term is too low learns the right one from the renewal.
  if (from === state.coordinator) renewSoon(turn)
}

const takeAnswer = (turn: HostTurn, answer: Answer): void => {
  const { effects, state } = turn
  if (answer.run !== state.options.run) return drop(turn, "otherRun")
  if (!obeys(state, answer.term, answer.by)) return drop(turn, "oldTerm")
  if (answer._tag === "Leases") return takeLeases(turn, answer)
  if (JSON.stringify(state.refused) !== JSON.stringify(answer.reason))
    effects.push({ _tag: "Refused", reason: answer.reason })
  state.refused = answer.reason
}

const drop = ({ effects }: HostTurn, reason: DropReason): void => {
  effects.push({ _tag: "Dropped", reason })
}

const leave = (turn: HostTurn, atMost = Infinity): void => {
  turn.state.leaving = true
  for (const [shard, hosted] of turn.state.shards) {
    if (hosted.phase === "running") stopWork(turn, shard, hosted, "leaving")
    if (turn.effects.length >= atMost) break
  }
  renewSoon(turn)
}
