/**
 * How a fact about another member changes this node's view of it: one named row per case, and one branch per row.
 *
 * The key never decreases. An accusation applies to the incarnation that it names. At or above the known incarnation,
 * it is accepted. Below it, this node responds with what it knows (an echo), which is how a returning member learns
 * what it must refute.
 */
import type { ChangeName } from "../changes.ts"
import { compareKeys, compareProcesses, type MemberKey } from "../table/memberKey.ts"
import type { Accusation, Departure, MemberFact, MemberRecord } from "../table/memberRecord.ts"
import type { Problem } from "../table/memberTable.ts"

/** What a row stores in the table. */
type Take =
  /** Stores nothing. */
  | "nothing"
  /** Stores the announcement, and removes the member's problem. */
  | "alive"
  /** Stores the announcement, and keeps the member's problem. */
  | "record"
  /** Like `record`, but the problem is no longer a rumour, so it is reported from now on. */
  | "reveal"
  /** Stores the suspicion, death or departure as the member's problem. */
  | "doubt"
  /** Like `doubt`, but as a rumour, which is not reported to the application. */
  | "rumour"
  /** Counts the accuser as a confirmation of the running suspicion, unless it was counted before. */
  | "confirmation"

/** Consequences of a fact. */
export interface Row {
  readonly take: Take
  /** Whether to gossip the fact, with a fresh count of transmits. */
  readonly spread: boolean
  /** Who is sent this node's newer fact. The subject is the member that the fact is about; `both` adds the sender. */
  readonly echo: "nobody" | "both" | "subject"
  /** The changes to report. `Updated` is reported only if the announcement's attributes have changed. */
  readonly changes: ReadonlyArray<ChangeName>
}

const row = (
  take: Take,
  changes: ReadonlyArray<ChangeName> = [],
  more: Partial<Pick<Row, "spread" | "echo">> = {}
): Row => ({ take, spread: take !== "nothing", echo: "nobody", changes, ...more })

/** The rows, each named after what happens to the member. */
export const rows = {
  joins: row("alive", ["Joined"]),
  rumour: row("rumour"),
  deadRecordFilled: row("record", [], { echo: "subject" }),
  joinRevealed: row("reveal", ["Joined", "Suspected"], { echo: "subject" }),
  announcesChange: row("alive", ["Updated"]),
  restarts: row("alive", ["Restarted"]),
  recovers: row("alive", ["Recovered", "Updated"]),
  rejoins: row("alive", ["Joined"]),
  recordCatchesUp: row("record", ["Updated"]),
  restartIsNamed: row("record", ["Restarted", "Suspected"]),
  restartRevealed: row("reveal", ["Restarted", "Suspected"], { echo: "subject" }),
  recoveryRevealed: row("reveal", ["Recovered", "Suspected"], { echo: "subject" }),
  isSuspected: row("doubt", ["Suspected"]),
  isSuspectedAnew: row("doubt"),
  isSuspectedAfterDeath: row("doubt", ["Recovered", "Suspected"]),
  isConfirmed: row("confirmation"),
  fails: row("doubt", ["Failed"]),
  diesAgain: row("doubt"),
  leaves: row("doubt", ["Left"]),
  leavesAgain: row("doubt"),
  nothingNew: row("nothing"),
  echoed: row("nothing", [], { echo: "both" }),
  echoedToSubject: row("nothing", [], { echo: "subject" })
} satisfies Readonly<Record<string, Row>>

/** The row for a fact. `fromSubject` is true if the member that the fact is about has sent it. */
export const rowFor = (
  record: MemberRecord | undefined,
  problem: Problem | undefined,
  fact: MemberFact,
  fromSubject: boolean
): Row => {
  const known = problem?.fact ?? record
  if (known === undefined) return fact.kind === "alive" ? rows.joins : rows.rumour
  if (fact.kind === "alive") return announced(known, problem, { fact, record, fromSubject })
  if (known.kind === "left") return afterLeft(known, fact, fromSubject)
  if (problem?.isRumour === true) return aboutRumoured(known, problem.lastReported, fact)
  if (fact.kind === "left") return compareProcesses(fact, known) < 0 ? rows.echoed : rows.leaves
  return accused(known, fact.kind, compareAccused(fact, known), compareProcesses(fact, known) > 0)
}

/** The row for an accusation of a reported member. `order` is the result of `compareAccused`. */
const accused = (known: MemberKey, kind: Accusation["kind"], order: number, isNewProcess: boolean): Row => {
  if (order < 0) return rows.echoed
  switch (known.kind) {
    case "alive":
      return kind === "dead" ? rows.fails : rows.isSuspected
    case "suspect":
      if (kind === "dead") return rows.fails
      return order === 0 ? rows.isConfirmed : rows.isSuspectedAnew
    case "dead":
      if (order === 0) return rows.nothingNew
      if (kind === "dead") return rows.diesAgain
      return isNewProcess ? rows.rumour : rows.isSuspectedAfterDeath
    case "left":
      return rows.nothingNew
  }
}

/** The row for an announcement of a member that is in the table. */
const announced = (
  known: MemberKey,
  problem: Problem | undefined,
  news: {
    readonly fact: MemberRecord
    readonly record: MemberRecord | undefined
    readonly fromSubject: boolean
  }
): Row => {
  const { fact, record } = news
  if (compareKeys(fact, known) > 0) return announcedNewer(known, problem, fact, record)
  if (problem?.isRumour === true && known.kind === "suspect") {
    if (!fills(fact, known, record)) return rows.echoedToSubject
    if (problem.lastReported !== "dead") return rows.joinRevealed
    return isReplaced(record, fact) ? rows.restartRevealed : rows.recoveryRevealed
  }
  return announcedAgain(known, news)
}

const announcedNewer = (
  known: MemberKey,
  problem: Problem | undefined,
  fact: MemberRecord,
  record: MemberRecord | undefined
): Row => {
  if (problem?.isRumour === true && problem.lastReported === undefined) return rows.joins
  if (known.kind === "left" || problem?.lastReported === "left") return rows.rejoins
  if (isReplaced(record, fact)) return rows.restarts
  return known.kind === "alive" ? rows.announcesChange : rows.recovers
}

/** The row for an announcement whose key is not above the known key. At most, it supplies a missing or newer record. */
const announcedAgain = (known: MemberKey, { fact, fromSubject, record }: Parameters<typeof announced>[2]): Row => {
  const unlessFromSubject = fromSubject ? rows.echoedToSubject : rows.nothingNew
  switch (known.kind) {
    case "alive":
      return compareProcesses(fact, known) < 0 ? unlessFromSubject : rows.nothingNew
    case "suspect":
      if (!fills(fact, known, record)) return unlessFromSubject
      return isReplaced(record, known) ? rows.restartIsNamed : rows.recordCatchesUp
    case "dead":
      return fills(fact, known, record) ? rows.deadRecordFilled : rows.echoedToSubject
    case "left":
      return unlessFromSubject
  }
}

const fills = (fact: MemberRecord, known: MemberKey, record: MemberRecord | undefined): boolean =>
  compareProcesses(fact, known) === 0 && (record === undefined || compareKeys(fact, record) > 0)

/** The row for an accusation or departure, if the known process has left. Only a newer process changes anything. */
const afterLeft = (known: MemberKey, fact: Accusation | Departure, fromSubject: boolean): Row => {
  if (compareProcesses(fact, known) > 0) return fact.kind === "left" ? rows.leavesAgain : rows.rumour
  return fromSubject ? rows.echoedToSubject : rows.nothingNew
}

/**
 * The row for an accusation or departure, if the known process is only rumoured. If the member is reported as dead and
 * its next process dies or leaves too, that fact is no longer a rumour.
 */
const aboutRumoured = (known: MemberKey, lastReported: Problem["lastReported"], fact: Accusation | Departure): Row => {
  if (compareKeys(fact, known) <= 0) {
    return compareAccused(fact, known) < 0 ? rows.echoed : rows.nothingNew
  }
  if (lastReported === undefined || fact.kind === "suspect") return rows.rumour
  if (fact.kind === "left") return lastReported === "dead" ? rows.leaves : rows.leavesAgain
  return lastReported === "dead" ? rows.diesAgain : rows.rumour
}

/**
 * Whether another process took the place of the announced one. A process that joins may learn that its generation is
 * taken, and announce itself again with a later one: it restarted once.
 */
const isReplaced = (record: MemberRecord | undefined, known: MemberKey): boolean =>
  record !== undefined && record.instance !== known.instance && compareProcesses(record, known) < 0

/**
 * Whether an accusation is about the known incarnation (0), a later one (positive) or an earlier one (negative). It
 * compares processes first, and ignores the kind of the facts.
 */
const compareAccused = (fact: MemberKey, known: MemberKey): number => {
  const process = compareProcesses(fact, known)
  return process === 0 ? fact.incarnation - known.incarnation : process
}
