/** Reads who leads each shard, and records every failover in the history and the events. */
import { Membership, monotonicMillis } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/steadyCache"
import { clusterReading, type Inspection, readFacts } from "@coterie/rebalancer/engine/valkey"
import { Duration, Effect, Schedule, Semaphore } from "effect"

import { EngineUnavailable } from "../../../api/problems.ts"
import { clusterTable, withMarks } from "../../../engines/valkey/health/core/clusterTable.ts"
import { serversIn } from "../../../engines/valkey/health/core/topology.ts"
import type { ServerWatch } from "../../../engines/valkey/health/watchServers.ts"
import { findFailovers, type SeenFailover } from "../../../engines/valkey/primaries/core/findFailovers.ts"
import { type ShardRoles, shardRoles } from "../../../engines/valkey/primaries/core/shardRoles.ts"
import { withAgents } from "../../../runtime/engines/core/agentsBeside.ts"
import { EventLog } from "../../../runtime/events/EventLog.ts"
import { Status } from "../../../runtime/status/Status.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { explainCause } from "../../groups/core/leaderChanges.ts"
import { Groups } from "../../groups/Groups.ts"
import type { HandOver } from "../../groups/history/LeaderChange.ts"
import type { SlotsConfig } from "../config.ts"
import { agentMarks } from "../core/agentMarks.ts"
import { Slots } from "../Slots.ts"

/** The roles of the servers. */
export interface RoleWatch {
  /** Asks all servers now. */
  readonly fresh: Effect.Effect<ReadonlyArray<ShardRoles>, EngineUnavailable>
  /** At most 1 s old. */
  readonly current: Effect.Effect<ReadonlyArray<ShardRoles>, EngineUnavailable>
  /** The last reading, which follows a failover within seconds; empty before the first. */
  readonly latest: () => ReadonlyArray<ShardRoles>
  /** When this agent last saw a failover, in monotonic ms. */
  readonly changedAtMillis: () => number
  /** Keeps placement from promoting the server of this name for a while. */
  passOver(name: string): Effect.Effect<void>
}

const pollInterval = "2 seconds"

/** Time in which an operator stops a server that has stepped down. */
const passOverMillis = 120_000

/** Runs until the scope closes. */
export const watchRoles = Effect.fnUntraced(function* (
  servers: ServerWatch,
  settings: () => SlotsConfig["primaries"]
) {
  const [{ members }, overrides, status, slots] = [
    yield* Membership,
    yield* Overrides,
    yield* Status,
    yield* Slots
  ]
  const record = yield* failoverRecorder
  const promotedAt = new Map<string, number>()
  const passedOverAt = new Map<string, number>()
  const inOrder = yield* Semaphore.make(1)
  let last: { readonly survey?: Inspection; readonly shards: ReadonlyArray<ShardRoles> } = { shards: [] }

  const learn = Effect.fnUntraced(function* (survey: Inspection) {
    const [agents, now] = [yield* members, yield* monotonicMillis]
    for (const [name, at] of passedOverAt) if (now - at > passOverMillis) passedOverAt.delete(name)
    const table = clusterTable(
      survey,
      agentMarks({ shards: survey.shards, members: agents }, yield* overrides.current)
    )
    const shards = shardRoles(
      readFacts(survey),
      withAgents(clusterReading(withMarks(survey, table)), agents, undefined),
      {
        uptimeMinMillis: Duration.toMillis(settings().cooldown),
        leaving: [...passedOverAt.keys(), ...(yield* status.retiredMembers)],
        promotedAgoMillis: new Map([...promotedAt].map(([id, at]) => [id, now - at]))
      }
    )
    const failovers = findFailovers(last.shards, shards)
    last = { survey, shards }
    for (const { shard } of failovers) promotedAt.set(shard.primary.id, now)
    if (failovers.length > 0) yield* record(failovers)
    return shards
  })
  const fresh = inOrder
    .withPermits(1)(Effect.flatMap(servers.freshSurvey, learn))
    .pipe(
      Effect.mapError(({ message }) => new EngineUnavailable({ detail: `${message}; ${servers.remedy}` }))
    )
  const { get: recently } = yield* makeSteadyCache(fresh, "1 second")

  // A survey asks every server, so the list of one server tells when it is worth it.
  const poll = Effect.gen(function* () {
    if (rolesIn(yield* slots.shards) !== rolesIn(last.survey?.shards ?? [])) return yield* fresh
    return yield* inOrder.withPermits(1)(
      Effect.flatMap(servers.recentSurvey, (survey) => (survey === last.survey ? Effect.void : learn(survey)))
    )
  })
  yield* Effect.forkScoped(Effect.repeat(Effect.ignore(poll), Schedule.spaced(pollInterval)))

  return {
    fresh,
    current: Effect.map(recently, () => last.shards),
    latest: () => last.shards,
    changedAtMillis: () => Math.max(-Infinity, ...promotedAt.values()),
    passOver: (name) => Effect.map(monotonicMillis, (now) => void passedOverAt.set(name, now))
  } satisfies RoleWatch
})

const rolesIn = (shards: Inspection["shards"]): string =>
  serversIn(shards)
    .map(({ server: { id, role }, shard }) => `${id} ${role} ${shard.primary} ${shard.slots > 0}`)
    .toSorted()
    .join()

const failoverRecorder = Effect.gen(function* () {
  const [{ history, observer }, events] = [yield* Groups, yield* EventLog]
  return Effect.fnUntraced(function* (failovers: ReadonlyArray<SeenFailover>) {
    const [known, asked] = yield* Effect.all([history.all, observer.handOvers], { concurrency: 2 })
    for (const { from, fromEpoch, shard } of failovers) {
      const to = shard.primary.name
      // Slots may have moved since another agent saw it, which changes the shard's name and its epoch.
      const isIt = ({ term = shard.epoch, ...other }: Pick<HandOver, "term" | "to">) =>
        other.to === to && fromEpoch < term && term <= shard.epoch
      const {
        cause = asked.findLast(isIt)?.cause,
        group = shard.name,
        term = shard.epoch
      } = known.findLast(isIt) ?? {}
      const change = { group, from, to, term, ...(cause && { cause }) }
      yield* history.record([change])
      const reason = `${to} is the primary of shard ${group} in place of ${from}: ${explainCause(change)}`
      yield* events.record({ _tag: "notice", notice: "StoreLeader", reason })
    }
  })
})
