/**
 * Merges news about a member into this node's view.
 *
 * Gossip arrives late, twice and out of order, yet all nodes must end with the same view. So every fact has a key
 * (`memberKey.ts`), and the larger key wins, whichever came first. If n1 hears "n2 is alive at incarnation 5" and then
 * "n2 is dead at 4", n2 stays alive, and n1 sends the newer fact back. `stateTable.ts` has a row for each case. The row
 * says what to store, whether to gossip it, whom to correct, and what to tell the application; this file carries that
 * out.
 *
 * A death is the one fact that is not taken on trust, because applications move data when they hear of it. For a member
 * that is alive or suspect here, it first counts as a suspicion, which the member can refute:
 *
 * - A death from a push/pull, or from a packet that waited during a long stall, may be hours old. After a partition,
 *   each side would otherwise adopt the other side's verdicts on its own healthy members. The member fails only if that
 *   suspicion times out.
 * - A death from fresh gossip may come from a member that is nearly cut off. It is accepted once this node's own
 *   suspicion is old enough; `suspicion.ts` explains why.
 */
import type { ChangeName } from "../changes.ts"
import { spread } from "../dissemination/outbox.ts"
import { isOldNews } from "../health/stall.ts"
import { aboutSelf } from "../identity/refute.ts"
import { acceptsVerdictAt, confirmSuspicion, startSuspicion, type Suspicion } from "../suspicion/suspicion.ts"
import { emit, type Source, type SwimState, type Step } from "../swimState.ts"
import { hasRoomFor, refusal } from "../table/eligibility.ts"
import { compareKeys, compareProcesses, isPresent, type MemberStanding } from "../table/memberKey.ts"
import {
  type Accusation,
  type Departure,
  type MemberFact,
  type MemberRecord,
  sameAttributes
} from "../table/memberRecord.ts"
import { putRecord, putProblem, recordAt, reportedAs, slotOf, type Problem } from "../table/memberTable.ts"
import { boundTombstones } from "../table/tombstones.ts"
import { echo } from "./echo.ts"
import { type Row, rowFor, rows } from "./stateTable.ts"

/** Merges one fact into the view. */
export const merge = (step: Step, fact: MemberFact, source: Source): void => {
  const { nowMillis, state } = step
  if (fact.id === state.self.id) return aboutSelf(step, fact, source)
  if (fact.kind !== "dead" || source.via === "self" || !canRefute(state, fact.id)) return apply(step, fact, source)
  if (source.via === "sync" || isOldNews(state, nowMillis)) return apply(step, { ...fact, kind: "suspect" }, source)
  weighVerdict(step, fact, source)
}

/** Only an alive or suspect member gets time to refute. A rumoured process has no suspicion that could expire. */
const canRefute = (state: SwimState, id: string): boolean => {
  const slot = slotOf(state.table, id)
  return slot !== undefined && isPresent(reportedAs(state.table, slot))
}

/** The running suspicion of exactly the accused incarnation. */
const suspicionOf = ({ table }: SwimState, accusation: Accusation): Suspicion | undefined => {
  const problem = table.problems.get(slotOf(table, accusation.id) ?? -1)
  const isSame = problem !== undefined && compareKeys(problem.fact, { ...accusation, kind: "suspect" }) === 0
  return isSame ? problem.suspicion : undefined
}

const weighVerdict = (step: Step, verdict: Accusation, source: Source): void => {
  const { nowMillis, state } = step
  // A verdict confirms no running suspicion: its author's timer has expired, but the author may never have probed the member.
  if (suspicionOf(state, verdict) === undefined) apply(step, { ...verdict, kind: "suspect" }, source)
  const suspicion = suspicionOf(state, verdict)
  // The member has refuted it already.
  if (suspicion === undefined) return
  const acceptedAt = acceptsVerdictAt(suspicion, verdict.evidence.confirmations)
  if (acceptedAt <= nowMillis) return apply(step, verdict, source)
  if (acceptedAt >= suspicion.deadlineMillis) return
  suspicion.deadlineMillis = acceptedAt
  state.due.verdicts = Math.min(state.due.verdicts, acceptedAt)
  // Little time is left, so the member must not depend on gossip to hear of it.
  echo(step, verdict, "subject", source)
}

const apply = (step: Step, fact: MemberFact, source: Source): void => {
  const { table } = step.state
  const slot = slotOf(table, fact.id)
  const problem = slot === undefined ? undefined : table.problems.get(slot)
  const record = slot === undefined ? undefined : table.records[slot]
  const row = rowFor(record, problem, fact, source.from === fact.id)
  if (row === rows.isConfirmed) return confirm(step, fact, problem?.suspicion, source)
  if (row === rows.nothingNew) return noteViolation(step.state, fact, record)
  if (isAccepted(step, fact, slot, row)) followRow(step, fact, row, source)
}

const followRow = (step: Step, fact: MemberFact, row: Row, source: Source): void => {
  if (row.take !== "nothing") store(step, fact, row, source)
  if (row.spread && source.isCommon !== true) spread(step, fact)
  if (row.echo !== "nobody") echo(step, fact, row.echo, source)
  if (row.take === "rumour" || row.take === "doubt") boundTombstones(step)
}

const isAccepted = ({ state }: Step, fact: MemberFact, slot: number | undefined, { take }: Row): boolean => {
  if (fact.kind !== "alive" || take === "nothing") return true
  if (take !== "record" && !hasRoomFor(state, fact.id)) {
    state.counters.membersRefusedFull += 1
    return false
  }
  const record = slot === undefined ? undefined : recordAt(state.table, slot)
  if (record !== undefined && compareProcesses(fact, record) === 0) return true
  if (refusal(state, fact) === undefined) return true
  state.counters.membersRejected += 1
  return false
}

/** Counts a confirmation. A push/pull only repeats a stored suspicion, so it confirms nothing. */
const confirm = (step: Step, fact: MemberFact, suspicion: Suspicion | undefined, { via }: Source): void => {
  if (via === "sync" || suspicion === undefined || !("by" in fact)) return
  if (!confirmSuspicion(suspicion, fact.by)) return
  const { due } = step.state
  // A late confirmation ends the suspicion now. A deadline in the past would look like a stall of this process.
  suspicion.deadlineMillis = Math.max(step.nowMillis, suspicion.deadlineMillis)
  due.verdicts = Math.min(due.verdicts, suspicion.deadlineMillis)
  spread(step, fact)
}

/** Counts a protocol violation if a process has announced different attributes at one incarnation. */
const noteViolation = ({ counters }: SwimState, fact: MemberFact, record: MemberRecord | undefined): void => {
  if (record === undefined || fact.kind !== "alive" || compareKeys(fact, record) !== 0) return
  if (!sameAttributes(fact, record)) counters.protocolViolations += 1
}

const store = (step: Step, fact: MemberFact, row: Row, source: Source): void => {
  const { due, table } = step.state
  const known = slotOf(table, fact.id)
  const before = known === undefined ? undefined : reportedAs(table, known)
  const recordBefore = known === undefined ? undefined : table.records[known]
  const slot = fact.kind === "alive" ? storeRecord(step, fact, row) : storeProblem(step, fact, row, source)
  const suspicion = table.problems.get(slot)?.suspicion
  if (suspicion !== undefined) due.verdicts = Math.min(due.verdicts, suspicion.deadlineMillis)
  const isUpdated =
    before !== undefined && fact.kind === "alive" && recordBefore !== undefined && !sameAttributes(fact, recordBefore)
  const changes = isUpdated ? row.changes : row.changes.filter((change) => change !== "Updated")
  report(step, slot, { fact, changes, previous: before })
}

/** Reports the changes to the application. The `previous` standing of each is the `current` one of the change before. */
const report = (
  step: Step,
  slot: number,
  news: {
    readonly fact: MemberFact
    readonly changes: ReadonlyArray<ChangeName>
    readonly previous: MemberStanding | undefined
  }
): void => {
  const { table } = step.state
  let { previous } = news
  for (const change of news.changes) {
    const current: MemberStanding | undefined = standingAfter[change] ?? previous
    emit(step, {
      _tag: "MemberChanged",
      change,
      id: news.fact.id,
      previous,
      current,
      fact: change === "Suspected" ? (table.problems.get(slot)?.fact ?? news.fact) : news.fact,
      record: recordAt(table, slot),
      atMillis: step.nowMillis
    })
    previous = current
  }
}

const standingAfter: Readonly<Partial<Record<ChangeName, MemberStanding>>> = {
  Joined: "alive",
  Restarted: "alive",
  Recovered: "alive",
  Suspected: "suspect",
  Failed: "dead",
  Left: "left"
}

const storeRecord = (step: Step, record: MemberRecord, row: Row): number => {
  const { table } = step.state
  const slot = slotOf(table, record.id)
  const problem = slot === undefined || row.take === "alive" ? undefined : table.problems.get(slot)
  if (problem === undefined || row.take === "record") return putRecord(table, record, problem)
  const suspicion = suspect(step, problem.fact, table.present + 1)
  return putRecord(table, record, { ...problem, isRumour: false, lastReported: undefined, suspicion })
}

const storeProblem = (step: Step, fact: Accusation | Departure, row: Row, source: Source): number => {
  const { nowMillis, state } = step
  const known = slotOf(state.table, fact.id)
  const standing = known === undefined ? undefined : reportedAs(state.table, known)
  const isRumour = row.take === "rumour" || (known !== undefined && standing === undefined)
  return putProblem(state.table, fact.id, (slot): Problem => ({
    slot,
    fact,
    isRumour,
    lastReported: isRumour && (standing === "dead" || standing === "left") ? standing : undefined,
    sinceMillis: nowMillis - source.ageMillis,
    suspicion: isRumour || fact.kind !== "suspect" ? undefined : suspect(step, fact, state.table.present)
  }))
}

/** `n` includes the suspected member, even if it was only rumoured until now. */
const suspect = ({ nowMillis, state }: Step, fact: Accusation | Departure, n: number): Suspicion =>
  startSuspicion(state.options, n, fact.by, nowMillis)
