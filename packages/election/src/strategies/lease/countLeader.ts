/**
 * Counts the leaders of a lease election, for tokens that have room for a small number only: epochs may be as large as
 * etcd's revisions.
 *
 * The count is the version of a note beside the lease, or the number in its text if that is higher: a leader skips
 * numbers when the store has forgotten some. Only the holder of the lease changes notes, so a later leader always draws
 * a higher number.
 */
import { Effect } from "effect"

import type { Holder, LeaseStore } from "../../stores/LeaseStore.ts"

const leadersNote = "leaders"

/** Draws the next number above `floor` for this holder; undefined when the store did not confirm it. */
export const countLeader = (
  { notes }: LeaseStore["Service"],
  name: string,
  by: Holder,
  floor = 0
): Effect.Effect<number | undefined> =>
  Effect.gen(function* () {
    const { text = "", version: from = 0 } = (yield* notes.read(name, leadersNote)) ?? {}
    // A note that an earlier release has stored holds a name instead of a number.
    const drawn = Math.max(from, /^\d{1,15}$/.test(text) ? Number(text) : 0, floor) + 1
    return (yield* notes.write(name, leadersNote, { by, from, text: String(drawn) })) ? drawn : undefined
    // Renewals already report problems with the store.
  }).pipe(Effect.catch(() => Effect.undefined))
