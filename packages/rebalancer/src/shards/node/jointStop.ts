/**
 * Kinds of shards in one process may call each other, so they stop as one.
 *
 * Suppose that a room's handler calls a user, and the process stops. If the users stopped first, their caller would be
 * gone while rooms still handle calls. So every kind hands its shards over, and only then do their calls end.
 */
import { Effect, Latch } from "effect"

/** One kind's part in a joint stop. */
export interface Handover {
  readonly end: Effect.Effect<void>
  /** Ends this handover, and waits for those of other names that are under way. */
  readonly awaitOthers: Effect.Effect<void>
}

/** Returns the function that notes that the shards of a name have begun to stop. */
export const makeJointStop = (): ((name: string) => Handover) => {
  const handovers = new Set<{ readonly name: string; readonly ended: Latch.Latch }>()
  return (name) => {
    const own = { name, ended: Latch.makeUnsafe() }
    handovers.add(own)
    const end = Effect.sync(() => {
      handovers.delete(own)
      own.ended.openUnsafe()
    })
    const others = Effect.suspend(() =>
      Effect.forEach([...handovers], (other) => (other.name === name ? Effect.void : other.ended.await), {
        discard: true
      })
    )
    return { end, awaitOthers: Effect.andThen(end, others) }
  }
}
