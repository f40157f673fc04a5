/** Reports shards that keep failing or have no owner in the status, as the coordinator knows them. */
import { applyRules } from "@coterie/election/rules"
import { Membership } from "@coterie/membership"
import type { ShardDirectory } from "@coterie/rebalancer"
import { Duration, Effect } from "effect"

import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { Status } from "../../runtime/status/Status.ts"
import { shardsRules } from "./core/rules.ts"

/** Most clusters have no shards, so their status must not wait long for a coordinator. */
const readTimeout = Duration.seconds(1)

const unchecked = {
  what: "whether shards are failing",
  needs: "a response from the agents' leader",
  missesComparison: false
}

/** Registers the source of these findings. */
export const reportFailures = Effect.fnUntraced(function* (directory: ShardDirectory["Service"]) {
  const { members } = yield* Membership
  const { election } = yield* AgentElection
  let hasSeenShards = false
  /** Undefined without a response. */
  const check = Effect.gen(function* () {
    if (election === undefined || (yield* election.leadership).leader === undefined) return undefined
    const spaces = yield* directory.spaces
    hasSeenShards = spaces.length > 0
    return applyRules(shardsRules, spaces)
  }).pipe(
    Effect.timeout(readTimeout),
    Effect.orElseSucceed(() => undefined)
  )
  const read = Effect.gen(function* () {
    const findings = yield* check
    if (findings !== undefined) return { findings }
    const hasShards = hasSeenShards || (directory.local !== undefined && (yield* directory.local).length > 0)
    return { findings: [], unchecked: hasShards ? [unchecked] : [] }
  })
  // Every agent asks the leader, so a large cluster polls less often. The leader then serves one call a second at most.
  const pause = Effect.flatMap(members, ({ length }) => Effect.sleep(Duration.seconds(Math.max(5, length))))
  yield* (yield* Status).reportFindings("shards", {
    read,
    watch: (report) =>
      pause.pipe(
        Effect.andThen(check),
        Effect.flatMap((findings) => (findings === undefined ? Effect.void : report({ findings }))),
        Effect.forever
      )
  })
})
