/**
 * Where operators drained: no agent gives leadership to an engine node there, even if no agent runs beside it that
 * could say so.
 */
import { placeOf } from "@coterie/locality/core/engineReading"
import { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { Overrides } from "../../drain/Overrides.ts"
import { nodesOfReplica } from "../../groups/core/planNodes.ts"
import { Groups } from "../../groups/Groups.ts"

/** Makes the input `draining` of `LeaderLocality`. The replicas that are `passedOver` count as drained. */
export const drainedPlaces = Effect.fnUntraced(function* (passedOver: Effect.Effect<ReadonlyArray<string>>) {
  const overrides = yield* Overrides
  const membership = yield* Membership
  const { observer } = yield* Groups
  const draining = Effect.gen(function* () {
    const drained = [...(yield* overrides.current).drained, ...(yield* passedOver)]
    if (drained.length === 0) return new Set<string>()
    const nodesOf = nodesOfReplica(yield* membership.members)
    const replicas = (yield* observer.layout).groups.flatMap((group) => group.replicas)
    return new Set(replicas.filter((replica) => nodesOf(replica).some((node) => drained.includes(node))).map(placeOf))
  })
  return { draining }
})
