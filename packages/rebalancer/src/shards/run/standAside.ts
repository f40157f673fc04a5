/**
 * A process that stops lets the others lead. If it took the lead, it would soon resign, and shards without an owner
 * would wait another lease.
 */
import { Election } from "@coterie/election"
import { Effect, Stream } from "effect"

/**
 * From now on this process leads only if no other can. A coordinator must hand its shards over first, so it stands
 * aside only if it loses the lead meanwhile.
 */
export const standAside: Effect.Effect<void, never, Election> = Election.use((election) =>
  election.changes.pipe(
    Stream.filter(({ leader }) => leader !== election.self),
    Stream.runHead,
    Effect.andThen(election.standAside?.(true) ?? Effect.void),
    Effect.forkChild({ startImmediately: true }),
    Effect.asVoid
  )
)
