/** Finds out which primaries can take slots. */
import { monotonicMillis } from "@coterie/membership"
import { Effect } from "effect"

import type { ClusterView, PrimaryView } from "./core/clusterView.ts"
import { newcomerSeconds, type Readiness, readinessOf } from "./core/readiness.ts"
import { readLibraries, type Shard } from "./core/replies.ts"
import { AllowsNoReplica } from "./SlotMover.ts"
import type { Send, ValkeyCommandFailed } from "./ValkeyClient.ts"

/** Each refusal counts in the server's `ACL LOG`, so the question is not repeated for this long. */
const refusalMillis = 60_000

/** `noteServers` must hear each list of shards. The servers of the first list are no newcomers. */
export const makeReadiness = (send: Send) => {
  let joinedAt: ReadonlyMap<string, number> | undefined
  let refusedAt = -Infinity

  const askCode = ({ address, equipment }: PrimaryView, now: number) => {
    if (equipment.libraries === 0) return Effect.succeed(new Map<string, string>())
    if (now - refusedAt < refusalMillis) return Effect.undefined
    return send(address, "FUNCTION LIST", "WITHCODE").pipe(
      Effect.map(readLibraries),
      Effect.catchIf(
        ({ isRefusal }) => isRefusal,
        () => Effect.sync(() => void (refusedAt = now))
      )
    )
  }

  return {
    noteServers: (shards: ReadonlyArray<Shard>): Effect.Effect<void> =>
      Effect.map(monotonicMillis, (now) => {
        const ids = shards.flatMap(({ nodes }) => nodes.map(({ id }) => id))
        joinedAt = new Map(ids.map((id) => [id, joinedAt ? (joinedAt.get(id) ?? now) : -Infinity]))
      }),
    readiness: Effect.fnUntraced(function* ({
      owners,
      primaries
    }: ClusterView): Effect.fn.Return<Readiness, ValkeyCommandFailed> {
      const now = yield* monotonicMillis
      const codes = yield* Effect.forEach(primaries, (primary) => askCode(primary, now), { concurrency: 8 })
      const owning = new Set(owners)
      const { unchecked, waits } = readinessOf(
        primaries.map((primary, index) => {
          const own = primary.shards.find(({ nodes }) => nodes.some(({ id }) => id === primary.id))
          return {
            ...primary,
            code: codes[index],
            isEmpty: !owning.has(primary.shard),
            isNewcomer: now - (joinedAt?.get(primary.id) ?? now) < 1000 * newcomerSeconds,
            listedReplicas: (own?.nodes.length ?? 1) - 1
          }
        })
      )
      const allowsNoReplica = yield* AllowsNoReplica
      return { unchecked, waits: waits.filter(({ lacks }) => !(allowsNoReplica && lacks === "replica")) }
    })
  }
}
