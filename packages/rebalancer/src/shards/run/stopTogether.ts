/**
 * Kinds of shards in one process may call each other, and one signal stops them all. A kind that has handed its shards
 * over must still make calls for the handlers of a kind that has not.
 */
import { Effect, Latch } from "effect"

const handovers = new Set<{ readonly name: string; readonly ended: Latch.Latch }>()

/** Notes that the shards of this name have begun to stop. */
export const beginHandover = (name: string) => {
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
  return {
    end,
    /** Ends this handover, and waits for those of other names that are under way. */
    awaitOthers: Effect.andThen(end, others)
  }
}
