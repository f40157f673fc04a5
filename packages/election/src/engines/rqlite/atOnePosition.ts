/**
 * Reads several nodes at the same position of the log. rqlite has no such query, so each read must fall between two
 * writes.
 */
import { Effect, Predicate, Schedule } from "effect"

import type { StatusReading } from "./replies.ts"

/** Limits the load on a cluster whose writes leave no gap. */
const attempts = { schedule: Schedule.spaced("15 millis"), times: 15 }

/** What `read` gives for each node. The nodes may reach that position at different times. Fails if they share none. */
export const atOnePosition = <Node, A, E>(
  nodes: ReadonlyArray<Node>,
  status: (node: Node) => Effect.Effect<StatusReading, E>,
  read: (node: Node) => Effect.Effect<A, string>
): Effect.Effect<ReadonlyMap<Node, A>, E | string> =>
  Effect.suspend(() => {
    const byPosition = new Map<number, Map<Node, A>>()
    const sample = Effect.fnUntraced(function* (node: Node) {
      const before = yield* status(node)
      const { committed, fsmIndex, fsmPending } = before.health
      const found = byPosition.get(committed) ?? new Map<Node, A>()
      byPosition.set(committed, found)
      if (found.has(node) || fsmPending > 0 || before.status.applied !== committed) return undefined
      const value = yield* read(node)
      const { health: after } = yield* status(node)
      if (after.committed === committed && after.fsmIndex === fsmIndex) found.set(node, value)
      return found.size === nodes.length ? found : undefined
    })
    const untilShared = (node: Node) =>
      sample(node).pipe(
        Effect.repeat({ ...attempts, until: (found) => found !== undefined }),
        Effect.filterOrFail(Predicate.isNotUndefined, () => "")
      )
    return nodes.length === 0 ? Effect.succeed(new Map()) : Effect.raceAll(nodes.map(untilShared))
  })
