/**
 * Two notes beside the lease, for leaders that give out leases of their own. Only the holder of the lease changes
 * notes, and each function makes one try: undefined means that the store has not confirmed it.
 *
 * `leaders` has the last small term, for tokens that have no room for an epoch. `grants` says how long the leases that
 * were given out up to that small term may last. If they have all ended, it also has the time of day.
 */
import { Clock, Duration, Effect } from "effect"

import { clockTerm } from "../../leadership/core/clockTerm.ts"
import type { EarlierGrants } from "../../leadership/LeaderLease.ts"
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
  const [leaders, grants] = yield* Effect.all([notes.read(name, "leaders"), notes.read(name, "grants")], {
    concurrency: 2
  })
  const smallTerm = smallTermIn(leaders)
  const [, recordedTerm = "0", millis, endedAt] =
    /^(\d{1,15}) (\d{1,15})(?: (\d{1,15}))?$/.exec(grants?.text ?? "") ?? []
  const isRecent = endedAt !== undefined && Math.abs((yield* Clock.currentTimeMillis) - Number(endedAt)) < trustedMillis
  const mayBeRestored = millis === "0" && !isRecent && system !== "sqlite"
  return {
    smallTerm,
    lasting: Duration.millis(Number(millis ?? 0)),
    isComplete: Number(recordedTerm) === smallTerm && mayLoseWrites !== true && !mayBeRestored,
    mayBeRestored
  } satisfies EarlierGrants
}, orUndefined)

export const recordGrants = Effect.fnUntraced(function* (
  { notes }: Store,
  name: string,
  by: Holder,
  { lasting, smallTerm }: { readonly smallTerm: number; readonly lasting: Duration.Duration }
) {
  const from = (yield* notes.read(name, "grants"))?.version ?? 0
  // 2.0 cannot read a third field, and then waits for one lease of its own. So a record of running leases has none.
  const text = Duration.isZero(lasting)
    ? `${smallTerm} 0 ${Math.floor(yield* Clock.currentTimeMillis)}`
    : `${smallTerm} ${Math.ceil(Duration.toMillis(lasting))}`
  return (yield* notes.write(name, "grants", { by, from, text })) || undefined
}, orUndefined)
