/** Follows the roles of a Cluster's servers, and reports every failover. */
import { Membership, monotonicMillis } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Duration, Effect, Schedule, Semaphore } from "effect"

import { EngineUnavailable } from "../../../api/problems.ts"
import { withAgents } from "../../../engines/core/agentsBeside.ts"
import type { PrimariesHost } from "../../../engines/EnginePrimaries.ts"
import { clusterReading, type Inspection, readFacts } from "../../../engines/valkey/driver/valkey.ts"
import { clusterTable, withMarks } from "../../../engines/valkey/health/core/clusterTable.ts"
import { serversIn } from "../../../engines/valkey/health/core/topology.ts"
import type { Slots } from "../Slots.ts"
import { findFailovers } from "./core/findFailovers.ts"
import { type ShardRoles, shardRoles } from "./core/shardRoles.ts"

const pollInterval = "2 seconds"

/** Time in which an operator stops a server that has stepped down. */
const passOverMillis = 120_000

/** Runs until the scope closes. */
export const watchRoles = Effect.fnUntraced(function* (
  { cluster, marksOf, servers }: Slots["Service"],
  { record, retired, settings }: PrimariesHost
) {
  const { members } = yield* Membership
  const passedOverAt = new Map<string, number>()
  const inOrder = yield* Semaphore.make(1)
  let last: { readonly survey?: Inspection; readonly shards: ReadonlyArray<ShardRoles> } = { shards: [] }

  const learn = Effect.fnUntraced(function* (survey: Inspection) {
    const agents = yield* members
    const now = yield* monotonicMillis
    for (const [name, at] of passedOverAt) if (now - at > passOverMillis) passedOverAt.delete(name)
    const table = clusterTable(survey, yield* marksOf(survey.shards))
    const shards = shardRoles(
      readFacts(survey),
      withAgents(clusterReading(withMarks(survey, table)), agents, undefined),
      {
        uptimeMinMillis: Duration.toMillis(settings().cooldown),
        leaving: [...passedOverAt.keys(), ...(yield* retired)]
      }
    )
    const failovers = findFailovers(last.shards, shards)
    last = { survey, shards }
    yield* record(failovers)
    return shards
  })
  const fresh = inOrder
    .withPermits(1)(Effect.flatMap(servers.freshSurvey, learn))
    .pipe(Effect.mapError(({ message }) => new EngineUnavailable({ detail: `${message}; ${servers.remedy}` })))
  const { get: recently } = yield* makeSteadyCache(fresh, "1 second")

  // A survey queries every server, so we take one only when a single server's list shows a change.
  const poll = Effect.gen(function* () {
    if (rolesIn(yield* cluster.shards) !== rolesIn(last.survey?.shards ?? [])) return yield* fresh
    return yield* inOrder.withPermits(1)(
      Effect.flatMap(servers.recentSurvey, (survey) => (survey === last.survey ? Effect.void : learn(survey)))
    )
  })
  yield* Effect.forkScoped(Effect.repeat(Effect.ignore(poll), Schedule.spaced(pollInterval)))

  return {
    fresh,
    recent: Effect.map(recently, () => last.shards),
    latest: () => last.shards,
    passOver: (name: string) => Effect.map(monotonicMillis, (now) => void passedOverAt.set(name, now))
  }
})

const rolesIn = (shards: Inspection["shards"]): string =>
  serversIn(shards)
    .map(({ server: { id, role }, shard }) => `${id} ${role} ${shard.primary} ${shard.slots > 0}`)
    .toSorted()
    .join()
