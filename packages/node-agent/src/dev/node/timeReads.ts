/** Reads at the far node, strongly and through the gate of `@coterie/locality` in turn, and reports how long each took. */
import { ConsensusError, Unavailable } from "@coterie/election"
import { gatedRead, trackReplica } from "@coterie/locality"
import { Duration, Effect } from "effect"

import { stalenessSeconds } from "../core/demoState.ts"
import type { EmbeddedGroup } from "../EmbeddedGroup.ts"
import type { NodeReport } from "../nodeProtocol.ts"
import { embeddedGroupName as group } from "./embeddedConsensusGroups.ts"

const pause = Duration.millis(20)

/** Never ends. Reads that fail, or during which the leader changes, are not reported. */
export const timeReads = Effect.fnUntraced(function* (
  { confirm, election, position, value }: EmbeddedGroup["Service"],
  report: (report: NodeReport) => Effect.Effect<unknown>
) {
  const replica = yield* trackReplica({
    group,
    interval: Duration.millis(500),
    confirmed: Effect.mapBoth(confirm, {
      onSuccess: (confirmed) => confirmed.position,
      onFailure: ({ detail }) =>
        new ConsensusError({ operation: "confirmed", group, reason: new Unavailable({ detail }) })
    }),
    // The replica is part of this process, so it cannot restart unnoticed.
    readable: Effect.map(position, (position) => ({
      position,
      run: "",
      lastChange: undefined,
      survivesRestarts: true
    }))
  })
  const time = Effect.fnUntraced(function* (stalenessMillis: number) {
    const read = gatedRead(replica, { stalenessMillis, askedAtMillis: replica.nowMillis() }, (servedBy) =>
      servedBy === "replica" ? value : Effect.map(confirm, (confirmed) => confirmed.value)
    )
    return Duration.toMillis((yield* Effect.timed(read))[0])
  })
  const readBoth = Effect.gen(function* () {
    const { leader } = yield* election.leadership
    const strongMillis = yield* time(0)
    const boundedMillis = yield* time(stalenessSeconds * 1000)
    if (leader !== undefined && leader === (yield* election.leadership).leader)
      yield* report({ _tag: "Read", leader, strongMillis, boundedMillis })
  })
  return yield* readBoth.pipe(Effect.ignore, Effect.delay(pause), Effect.forever)
})
