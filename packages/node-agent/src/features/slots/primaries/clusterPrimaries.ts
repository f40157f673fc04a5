/** Offers the primaries of a Valkey or Redis Cluster for placement. */
import { shellLine } from "@coterie/election/rules"
import { Effect, Option, Schedule } from "effect"

import { NotThere } from "../../../api/problems.ts"
import { EngineHealth, findingsOf } from "../../../engines/EngineHealth.ts"
import type {
  EnginePrimaries,
  PrimariesHost,
  PrimariesReading,
  PrimaryGroup,
  WantedFailover
} from "../../../engines/EnginePrimaries.ts"
import { Slots } from "../Slots.ts"
import { shardExplainer } from "./core/explainPrimaries.ts"
import { judgeFailovers, placePrimaries, type Promotion } from "./core/placePrimaries.ts"
import { findShard, type ShardRoles } from "./core/shardRoles.ts"
import { makeExclusiveFailover } from "./exclusiveFailover.ts"
import { watchRoles } from "./watchRoles.ts"

interface Parts {
  readonly failover: Effect.Success<ReturnType<typeof makeExclusiveFailover>>
  readonly roles: Effect.Success<ReturnType<typeof watchRoles>>
  readonly settings: PrimariesHost["settings"]
  readonly health: EngineHealth["Service"]
}

/**
 * Failovers and slot migrations exclude each other through one connection, so this returns `undefined` until `Slots`
 * has started.
 */
export const clusterPrimaries = Effect.fnUntraced(function* (host: PrimariesHost) {
  const slots = Option.getOrUndefined(yield* Effect.serviceOption(Slots))
  if (slots === undefined) return undefined
  const roles = yield* watchRoles(slots, host)
  const failover = yield* makeExclusiveFailover(slots.failover)
  const parts = { failover, roles, settings: host.settings, health: yield* EngineHealth }
  return {
    fresh: Effect.map(roles.fresh, (shards) => readingOf(parts, shards)),
    recent: Effect.map(roles.recent, (shards) => readingOf(parts, shards)),
    latest: () => readingOf(parts, roles.latest()),
    settleTime: "3 seconds",
    passOver: roles.passOver,
    exclusively: (to, send) =>
      failover.run(
        Effect.tap(send, ({ _tag }) =>
          _tag === "Accepted" || _tag === "Unknown" ? untilPrimary(roles, to) : Effect.void
        )
      )
  } satisfies EnginePrimaries
})

/** The servers accept a failover before they carry it out. By default they give it up after 5 s. */
const untilPrimary = (roles: Parts["roles"], server: string) =>
  roles.fresh.pipe(
    Effect.orElseSucceed(() => []),
    Effect.repeat({
      schedule: Schedule.spaced("250 millis"),
      until: (shards) => shards.some(({ primary }) => primary.name === server)
    }),
    Effect.timeoutOption("8 seconds")
  )

const readingOf = (parts: Parts, shards: ReadonlyArray<ShardRoles>): PrimariesReading => {
  const { failover, health, settings } = parts
  const { preferredZone } = settings()
  const groupOf = (shard: ShardRoles): PrimaryGroup => ({
    ...shard,
    term: shard.epoch,
    successor: () => judgeFailovers(shards, preferredZone).successor(shard)?.name,
    check: () => failover.check(shard.replicas),
    failOver: (to) => failOver(parts, shard, to)
  })
  const wantedOf = ({ reason, replica: { name, passedOver }, shard }: Promotion, index: number): WantedFailover => ({
    group: groupOf(shard),
    to: name,
    reason,
    // The command names the shard by its primary, because slots move.
    command: shellLine(["coterie", "leader", shard.primary.name, "--transfer", name]),
    veto: index === 0 ? undefined : "another failover comes first",
    obstacle: passedOver === undefined ? failover.obstacle : Effect.succeed(`${name} ${passedOver}`)
  })
  return {
    groups: shards.map(groupOf),
    groupNamed: (name) => {
      const shard = findShard(shards, name)
      const detail = `there is no group or shard ${name}; name a shard by one of its slots or servers, as coterie engine shows them`
      return shard === undefined ? Effect.fail(new NotThere({ detail })) : Effect.succeed(groupOf(shard))
    },
    wanted: Effect.sync(() => placePrimaries(shards, preferredZone).map(wantedOf)),
    explain: (pending) =>
      Effect.map(health.inspect({ maxAge: "any" }), (reports) => {
        const explain = shardExplainer(shards, preferredZone, pending, findingsOf(reports))
        return new Map(shards.map((shard) => [shard.name, explain(shard)]))
      })
  }
}

const failOver = Effect.fnUntraced(function* ({ failover, roles, settings }: Parts, shard: ShardRoles, to: string) {
  const replica = shard.replicas.find(({ name }) => name === to)
  if (replica === undefined) return yield* Effect.die(`${to} is not a replica of shard ${shard.name}`)
  yield* failover.promote(replica, shard.primary)
  // This reading also records the failover.
  const after = yield* Effect.orElseSucceed(roles.fresh, () => [])
  const { mode, preferredZone } = settings()
  const [next] = mode === "act" ? placePrimaries(after, preferredZone) : []
  return {
    leader: to,
    term: after.find(({ primary }) => primary.id === replica.id)?.epoch,
    note: next && `the agents will promote ${next.replica.name}, because ${next.reason}; coterie pause prevents that`
  }
})
