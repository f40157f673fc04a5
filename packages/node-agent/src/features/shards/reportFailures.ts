/** Reports in the status the shards that keep failing or have no owner, and the keys that are stuck or failing. */
import { applyRules, fewOf } from "@coterie/election/rules"
import { Membership } from "@coterie/membership"
import type { EntityList, ShardDirectory } from "@coterie/rebalancer"
import { Duration, Effect } from "effect"

import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { Status } from "../../runtime/status/Status.ts"
import { entityRules, isAmongUnread } from "./core/entityRules.ts"
import { shardsRules } from "./core/rules.ts"

/** Most clusters have no shards, so their status must not wait long for a coordinator. */
const readTimeout = Duration.seconds(1)

const unchecked = {
  what: "whether shards or entities are failing",
  needs: "a response from the agents' leader",
  missesComparison: false
}

/** An owner has 2 s to respond. */
const entitiesTimeout = Duration.seconds(4)

const uncheckedEntities = (unread: EntityList["unread"]) =>
  Array.from(
    Map.groupBy(unread, ({ reason }) => reason),
    ([reason, owners]) => {
      const nodes = [...new Set(owners.flatMap(({ node }) => node ?? []))]
      return {
        what: `whether entities are stuck${nodes.length === 0 ? "" : ` on ${fewOf(nodes)}`}`,
        needs: `a report of ${nodes.length === 1 ? "that" : "each"} owner; ${reason}`,
        missesComparison: false
      }
    }
  )

/** Registers the source of these findings. */
export const reportFailures = Effect.fnUntraced(function* (directory: ShardDirectory["Service"]) {
  const { members } = yield* Membership
  const { election } = yield* AgentElection
  let hasSeenShards = false
  const readShardKinds = Effect.gen(function* () {
    if (election === undefined || (yield* election.leadership).leader === undefined) return undefined
    return yield* directory.spaces
  }).pipe(
    Effect.timeout(readTimeout),
    Effect.orElseSucceed(() => undefined)
  )
  const readEntities = directory.entities.list({ limit: 20, busiest: false }).pipe(
    Effect.timeout(entitiesTimeout),
    Effect.orElseSucceed((): EntityList => ({ kinds: [], unread: [{ space: "", reason: "no response came in time" }] }))
  )
  /** Undefined without a response of the coordinator. */
  const check = Effect.gen(function* () {
    const shardKinds = yield* readShardKinds
    if (shardKinds === undefined) return undefined
    hasSeenShards = shardKinds.length > 0
    if (!hasSeenShards) return { findings: [], isHidden: undefined }
    const { kinds, unread } = yield* readEntities
    return {
      findings: [...applyRules(shardsRules, shardKinds), ...applyRules(entityRules, kinds)],
      unchecked: uncheckedEntities(unread),
      isHidden: isAmongUnread(unread)
    }
  })
  const read = Effect.gen(function* () {
    const checked = yield* check
    if (checked !== undefined) return checked
    const hasShards = hasSeenShards || (directory.local !== undefined && (yield* directory.local).length > 0)
    return { findings: [], unchecked: hasShards ? [unchecked] : [] }
  })
  // Every agent asks the leader and each owner, so a large cluster polls less often. Each gets one poll a second at most.
  const pause = Effect.flatMap(members, ({ length }) => Effect.sleep(Duration.seconds(Math.max(5, length))))
  yield* (yield* Status).reportFindings("shards", {
    read,
    watch: (report) =>
      pause.pipe(
        Effect.andThen(check),
        Effect.flatMap((checked) => (checked === undefined ? Effect.void : report(checked))),
        Effect.forever
      )
  })
})
