/** The coordinator discards a damaged voter as an operator would. The group's ordinary steps then replace it. */
import { Effect, FiberMap, Semaphore } from "effect"

import { nextRebuild } from "../operations/core/nextRebuild.ts"
import { discardReplica } from "../operations/discard.ts"
import { idOf } from "../operations/preconditions.ts"
import type { ActiveRound } from "../reconciler/GroupTools.ts"
import type { CoordinatedGroup } from "../state/core/groupStatus.ts"

/** Returns the function to call after each round. It keeps the last refusal of each group in `refusals`. */
export const makeRebuilder = Effect.fnUntraced(function* (refusals: Map<string, string>) {
  const running = yield* FiberMap.make<string>()
  const turn = yield* Semaphore.make(4)
  const rebuild = (status: CoordinatedGroup, name: string, round: ActiveRound) =>
    discardReplica(
      {
        action: "discard",
        group: status.group,
        id: idOf(status),
        node: name,
        replica: name,
        by: "the coordinator"
      },
      round
    ).pipe(
      turn.withPermits(1),
      Effect.catch(({ message }) => Effect.sync(() => refusals.set(status.group, message))),
      Effect.andThen(Effect.sleep("10 seconds"))
    )
  return Effect.fnUntraced(function* (round: ActiveRound) {
    for (const status of round.cluster.groups.values()) {
      const next = nextRebuild(status, round)
      if (next !== undefined && next.hold === undefined)
        yield* FiberMap.run(running, status.group, rebuild(status, next.name, round), { onlyIfMissing: true })
      else if (status.identity?.discarded.length === 0) {
        // A pause, or a cleared mark, also ends an attempt that is still inspecting the group.
        yield* FiberMap.remove(running, status.group)
        refusals.delete(status.group)
      }
    }
  })
})
