/**
 * Three notes beside the lease, for leaders that give out leases of their own. Only the holder of the lease changes
 * notes, and each function makes one try: undefined means that the store has not confirmed it.
 *
 * `leaders` has the last small term, for tokens that have no room for an epoch. `grants` says how long the leases that
 * were given out up to that small term may last. If they have all ended, it also has the time of day. `holders` names
 * who may hold them, and counts only if it has that small term too.
 */
import { Clock, Duration, Effect } from "effect"

import { clockTerm } from "../../leadership/core/clockTerm.ts"
import type { EarlierGrants, RunningGrants } from "../../leadership/LeaderLease.ts"
import type { Holder, LeaseNote, LeaseStore } from "../../stores/LeaseStore.ts"

type Store = LeaseStore["Service"]

/** A note that an earlier release has stored holds a name instead of a number, and counts by its version. */
const smallTermIn = ({ text, version }: LeaseNote = { text: "", version: 0 }): number =>
  Math.max(version, /^\d{1,15}$/.test(text) ? Number(text) : 0)

/** Renewals already report problems with the store. */
const orUndefined = Effect.catch(() => Effect.undefined)

/** Draws the next small term above `floor`. */
export const drawSmallTerm = Effect.fnUntraced(function* ({ notes }: Store, name: string, by: Holder, floor: number) {
  const note = yield* notes.read(name, "leaders")
  const drawn = Math.max(smallTermIn(note) + 1, floor + 1, clockTerm(yield* Clock.currentTimeMillis))
  const change = { by, from: note?.version ?? 0, text: String(drawn) }
  return (yield* notes.write(name, "leaders", change)) ? drawn : undefined
}, orUndefined)

/**
 * Every leader draws a small term before it gives out a lease, so a record is complete if it names the last one.
 *
 * But a backup from a maintenance window also says that all leases have ended, and may be restored while new ones run.
 * So that record is trusted only for `trustedMillis`. Nobody restores a SQLite file under running processes.
 */
export const readGrants = Effect.fnUntraced(function* (
  { mayLoseWrites, notes, system }: Store,
  name: string,
  trustedMillis: number
) {
  const [leaders, grants, named] = yield* Effect.forEach(
    ["leaders", "grants", "holders"],
    (note) => notes.read(name, note),
    { concurrency: "unbounded" }
  )
  const smallTerm = smallTermIn(leaders)
  const [, recordedTerm = "0", millis, endedAt] =
    /^(\d{1,15}) (\d{1,15})(?: (\d{1,15}))?$/.exec(grants?.text ?? "") ?? []
  const isRecent = endedAt !== undefined && Math.abs((yield* Clock.currentTimeMillis) - Number(endedAt)) < trustedMillis
  const mayBeRestored = millis === "0" && !isRecent && system !== "sqlite"
  const isComplete = Number(recordedTerm) === smallTerm && mayLoseWrites !== true && !mayBeRestored
  const [, namedTerm, holders] = /^(\d{1,15}) (.*)$/.exec(named?.text ?? "") ?? []
  // A backup may name no holder either, and nobody would be there to contradict it.
  const isNamed = isComplete && Number(namedTerm) === smallTerm && (holders !== "" || system === "sqlite")
  return {
    smallTerm,
    lasting: Duration.millis(Number(millis ?? 0)),
    isComplete,
    mayBeRestored,
    holders: isNamed ? holders : undefined
  } satisfies EarlierGrants
}, orUndefined)

/** A note has at most 32768 bytes. */
const holdersLengthMax = 32_000

/** Writes only what differs from the store, so it is cheap to repeat. */
export const recordGrants = Effect.fnUntraced(function* (
  { mayLoseWrites, notes }: Store,
  name: string,
  by: Holder,
  { holders, lasting, smallTerm }: RunningGrants
) {
  const keep = Effect.fnUntraced(function* (note: string, text: string) {
    const stored = yield* notes.read(name, note)
    return stored?.text === text || (yield* notes.write(name, note, { by, from: stored?.version ?? 0, text }))
  })
  // 2.0 cannot read a third field, and then waits for one lease of its own. So a record of running leases has none.
  if (Duration.isZero(lasting))
    return (yield* keep("grants", `${smallTerm} 0 ${Math.floor(yield* Clock.currentTimeMillis)}`)) || undefined
  const isNamed = holders !== undefined && holders.length <= holdersLengthMax
  const isKept =
    (yield* keep("grants", `${smallTerm} ${Math.ceil(Duration.toMillis(lasting))}`)) &&
    (mayLoseWrites === true || (yield* keep("holders", isNamed ? `${smallTerm} ${holders}` : `${smallTerm}`)))
  return isKept || undefined
}, orUndefined)
