/**
 * The host is the part of a process that runs shards for as long as the coordinator leases them to it. `leaseShards.ts`
 * explains the leases.
 *
 * A step takes one event and the time, changes the state in place, and returns effects. The shell sends `Tick` at
 * `hostDeadlineMillis` and performs the effects. It makes no decisions.
 */
import type { Answer, Ask } from "../../core/messages.ts"
import { emptyOwnerTable } from "../../core/ownerTable.ts"
import type { DropReason, HostEffect, HostEvent, HostOptions, HostState, HostStep } from "./hostState.ts"
import { endLeases, takeLeases } from "./leaseShards.ts"
import { stopWork, workEnded, workInterrupted } from "./letGo.ts"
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
  checkAtMillis: Number.POSITIVE_INFINITY,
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
  const step: HostStep = { state, nowMillis, effects: [] }
  endLeases(step)
  react(step, event)
  return step.effects
}

/** When the host next wants a `Tick`; infinite while it has nothing to do. */
export const hostDeadlineMillis = ({ coordinator, checkAtMillis, renewAtMillis }: HostState): number =>
  coordinator === undefined ? checkAtMillis : Math.min(checkAtMillis, renewAtMillis)

const react = (step: HostStep, event: HostEvent): void => {
  const { state } = step
  switch (event._tag) {
    case "Tick":
      return renewWhenDue(step)
    case "LeaderKnown":
      return followLeader(step, event.node)
    case "Asked":
      return takeAsk(step, event.from, event.ask)
    case "Answered":
      return takeAnswer(step, event.answer)
    case "WorkChanged":
      return noteWork(step, event)
    case "WorkInterrupted":
      return workInterrupted(step, event.shard, event.token)
    case "WorkEnded":
      return workEnded(step, event.shard, event.token)
    case "Refresh":
      return renewSoon(step)
    case "Drain":
      state.draining = event.draining
      return renewSoon(step)
    case "Reported":
      state.report = event.report
      return
    case "CopiesChanged":
      state.copies = event.copies
      return renewSoon(step)
    case "Measured":
      state.loads = event.loads
      return
    case "Leave":
      return leave(step, event.atMost)
  }
}

/** The coordinator hears of a failure at once, and of a start only while `ready` waits for it. */
const noteWork = (step: HostStep, { shard, token, work }: Extract<HostEvent, { _tag: "WorkChanged" }>): void => {
  const hosted = step.state.shards.get(shard)
  if (hosted?.token !== token || hosted.work === work) return
  hosted.work = work
  if (work === "failing" || step.state.isReady !== true) renewSoon(step)
}

const followLeader = (step: HostStep, node: string | undefined): void => {
  if (step.state.coordinator === node) return
  step.state.coordinator = node
  renewSoon(step)
}

const takeAsk = (step: HostStep, from: string, { by, term }: Ask): void => {
  const { state } = step
  if (state.options.obeysOnlyLeader === true && from !== state.coordinator) return drop(step, "notLeader")
  if (obeys(state, term, by)) state.coordinator = from
  else drop(step, "oldTerm")
  // A leader whose term is too low learns the right one from the renewal.
  if (from === state.coordinator) renewSoon(step)
}

const takeAnswer = (step: HostStep, answer: Answer): void => {
  const { effects, state } = step
  if (answer.run !== state.options.run) return drop(step, "otherRun")
  if (!obeys(state, answer.term, answer.by)) return drop(step, "oldTerm")
  if (answer._tag === "Leases") return takeLeases(step, answer)
  if (JSON.stringify(state.refused) !== JSON.stringify(answer.reason))
    effects.push({ _tag: "Refused", reason: answer.reason })
  state.refused = answer.reason
}

const drop = ({ effects }: HostStep, reason: DropReason): void => {
  effects.push({ _tag: "Dropped", reason })
}

const leave = (step: HostStep, atMost = Infinity): void => {
  step.state.leaving = true
  for (const [shard, hosted] of step.state.shards) {
    if (hosted.phase === "running") stopWork(step, shard, hosted, "leaving")
    if (step.effects.length >= atMost) break
  }
  renewSoon(step)
}

/**
 * A host obeys the newest coordinator that it has heard of, and never an earlier one again.
 *
 * Returns whether a message of this term and coordinator counts. A higher term than before begins again: its
 * coordinator has to list the shards, and to be told of them, before anything is leased.
 */
const obeys = (state: HostState, term: number, by = ""): boolean => {
  if (term <= state.term) return term === state.term && by === state.termBy
  state.term = term
  state.termBy = by
  state.heard = undefined
  for (const hosted of state.shards.values()) {
    hosted.isListed = false
    hosted.isReported = false
    hosted.toldAtMillis = Number.POSITIVE_INFINITY
  }
  return true
}
