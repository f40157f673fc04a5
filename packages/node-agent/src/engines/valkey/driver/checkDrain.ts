/** What would keep shards from giving all their slots away. It only reads. */
import { Effect } from "effect"

import { checkRights, need, type NeededRight, type Precheck } from "./checkRights.ts"
import { type ClusterView, findOldServer, findOpenSlots, type PrimaryView } from "./core/clusterView.ts"
import { findDrainRefusal } from "./core/drainFit.ts"
import { explainHeavySlot } from "./core/nextStep.ts"
import { firstJobKeys, slotKeysMax } from "./core/pause.ts"
import { fieldsOf, textOf } from "./core/replies.ts"
import { migrationOf } from "./core/settings.ts"
import type { Cluster } from "./makeCluster.ts"
import { explainStatsOff } from "./makePlacement.ts"
import { explainError } from "./observe.ts"
import { ClusterUnreachable } from "./readCluster.ts"
import { rulesOf } from "./ValkeyOptions.ts"

/** Why no other primaries can take the slots; undefined when they can. */
export const drainRefusal = Effect.fnUntraced(function* (cluster: Cluster, shards: ReadonlySet<string>) {
  const view = yield* cluster.observe
  const [detail] = view.unreachable
  if (detail !== undefined) return yield* new ClusterUnreachable({ detail })
  const { waits } = yield* cluster.readiness(view)
  const primaries = view.primaries.filter(({ shard }) => !shards.has(shard) || view.owners.includes(shard))
  return findDrainRefusal(primaries, shards, cluster.options(), waits)
})

/**
 * Everything that the moves will need: targets, versions, settings, statistics and permissions. A cluster that cannot
 * be read is a blocker too.
 */
export const checkDrain = Effect.fnUntraced(
  function* (cluster: Cluster, shards: ReadonlySet<string>) {
    const noTarget = yield* drainRefusal(cluster, shards)
    const view = yield* cluster.observe
    const options = cluster.options()
    const { keysOnly, slots } = yield* cluster.readCounters(view)
    const statsOff = view.primaries.filter(({ address }) => keysOnly.includes(address) && !options.acceptKeysOnly)
    const { pauseMaxMillis } = rulesOf(options)
    const keysMax = slotKeysMax(firstJobKeys(pauseMaxMillis), pauseMaxMillis)
    const heavy = slots.findIndex((slot, index) => shards.has(view.owners[index] ?? "") && (slot?.keys ?? 0) > keysMax)
    const rights = yield* checkRights(cluster.send, [
      ...(yield* rightsToMove(cluster, view, shards)),
      ...(options.enableSlotStats ? statsOff : []).map(({ address }) =>
        need(address, options.username, "+config|set", "CONFIG SET cluster-slot-stats-enabled yes")
      )
    ])
    const old = findOldServer(view)
    const causes = [
      noTarget,
      old === undefined
        ? yield* cluster.refusal(view)
        : `${old}; move them by hand first: coterie drain, then coterie rebalance --commands`,
      findOpenSlots(view),
      options.enableSlotStats ? undefined : statsOff.map(explainStatsOff)[0],
      heavy < 0 ? undefined : explainHeavySlot(heavy, keysMax)
    ]
    return {
      ...rights,
      blockers: [...causes.flatMap((cause) => (cause === undefined ? [] : [cannotMove(cause)])), ...rights.blockers]
    }
  },
  Effect.catch((error) => Effect.succeed<Precheck>({ blockers: [cannotMove(explainError(error))], unchecked: [] }))
)

const cannotMove = (remedy: string) => ({ problem: "the slots cannot move", remedy })

const rightsToMove = Effect.fnUntraced(function* (
  { options, send }: Cluster,
  { primaries }: ClusterView,
  shards: ReadonlySet<string>
) {
  const { username } = options()
  const targets = primaries.filter(({ shard }) => !shards.has(shard))
  const pushers = primaries.filter(({ shard, version }) => shards.has(shard) && migrationOf(version) === "source")
  const pullers = targets.filter(({ version }) => migrationOf(version) === "target")
  const logins = yield* Effect.forEach(pushers, ({ address }) =>
    Effect.map(send(address, "CONFIG GET", "primaryuser"), (reply) => textOf(fieldsOf(reply).get("primaryuser")))
  )
  return [
    ...pullers.map(({ address }) => need(address, username, "+cluster|migration", "CLUSTER MIGRATION IMPORT 0 0")),
    ...pushers.map(({ address, id }) =>
      need(address, username, "+cluster|migrateslots", `CLUSTER MIGRATESLOTS SLOTSRANGE 0 0 NODE ${id}`)
    ),
    ...[...new Set(logins)].flatMap((user) => targets.flatMap((target) => rightsToImport(target, user)))
  ]
})

/** On Valkey the source logs in to the target as its `primaryuser`, and writes the keys there. */
const rightsToImport = ({ address }: PrimaryView, user: string): ReadonlyArray<NeededRight> => [
  need(address, user, "+cluster|syncslots", "CLUSTER SYNCSLOTS ACK"),
  need(address, user, "+select", "SELECT 0"),
  need(address, user, "+@write ~*", "SET key value")
]
