/** The failovers that operators ask for. Neither a pause nor the cooldown holds them back. */
import { fewOf } from "@coterie/election/rules"
import type { FailoverFailed } from "@coterie/rebalancer/engine/valkey"
import { Effect, Result, Schedule } from "effect"

import {
  EngineUnavailable,
  MutationRefused,
  NotThere,
  TargetUnfit,
  TransferConflict
} from "../../../api/problems.ts"
import { judgeFailovers, placePrimaries } from "../../../engines/valkey/primaries/core/placePrimaries.ts"
import { findShard, isNamed, type ShardRoles } from "../../../engines/valkey/primaries/core/shardRoles.ts"
import type { FailoverRefusal, Primaries } from "../../groups/Primaries.ts"
import type { SlotsConfig } from "../config.ts"
import type { Failovers } from "./makeFailovers.ts"
import type { RoleWatch } from "./watchRoles.ts"

/** What failovers are made with. */
export interface FailoverParts {
  readonly roles: RoleWatch
  readonly failovers: Failovers
  /** The section `primaries` as of the last reload. */
  readonly settings: () => SlotsConfig["primaries"]
}

/** The shard that operators mean by the name. */
export const shardNamed = (shards: ReadonlyArray<ShardRoles>, name: string) => {
  const shard = findShard(shards, name)
  const detail = `there is no group or shard ${name}; name a shard by one of its slots or servers, as coterie engine shows them`
  return shard === undefined ? Effect.fail(new NotThere({ detail })) : Effect.succeed(shard)
}

/** Just after another failover, the servers need a moment to hear of it. The jitter parts two agents that have refused each other. */
const hearing = Schedule.upTo(Schedule.jittered(Schedule.spaced("500 millis")), { duration: "3 seconds" })

/** `attempt` begins with a fresh reading. */
const inTurn = <A>({ turn }: Failovers, attempt: Effect.Effect<A, FailoverRefusal>) =>
  Effect.retry(turn.withPermits(1)(attempt), {
    schedule: hearing,
    while: (refusal) => "reason" in refusal && ["blocked", "noTarget", "notReady"].includes(refusal.reason)
  })

const refusalOf = ({ detail, kind }: Pick<FailoverFailed, "detail" | "kind">): FailoverRefusal => {
  if (kind === "denied") return new MutationRefused({ detail })
  if (kind === "unknown") return new EngineUnavailable({ detail })
  return new TransferConflict({
    detail: kind === "blocked" ? `no failover can start now: ${detail}` : detail,
    reason: kind
  })
}

/** Fails a shard over to the replica that the operator names. */
export const promoteByHand =
  ({ failovers, roles, settings }: FailoverParts): Primaries["promote"] =>
  ({ group, to }, cause) =>
    inTurn(
      failovers,
      Effect.gen(function* () {
        const shard = yield* shardNamed(yield* roles.fresh, group)
        const replica = yield* replicaNamed(shard, to)
        const head = { group: shard.name, to: replica.name }
        const ran = yield* Effect.result(failovers.run({ shard, replica }, cause))
        if (Result.isFailure(ran)) {
          const { detail: note, kind } = ran.failure
          if (kind === "timedOut")
            return { ...head, outcome: "unchanged", leader: shard.primary.name, note } as const
          return kind === "unknown"
            ? ({ ...head, outcome: "unknown", note } as const)
            : yield* refusalOf(ran.failure)
        }
        const { mode, preferredZone } = settings()
        const [next] = mode === "act" ? placePrimaries(roles.latest(), preferredZone) : []
        const note =
          next &&
          `the agents will promote ${next.replica.name}, because ${next.reason}; coterie pause prevents that`
        return { ...head, outcome: "moved", leader: replica.name, term: ran.success, note } as const
      })
    )

const replicaNamed = Effect.fnUntraced(function* ({ name, primary, replicas }: ShardRoles, to: string) {
  if (isNamed(primary, to))
    return yield* new TransferConflict({
      detail: `${to} is already the primary of shard ${name}`,
      reason: "alreadyLeader"
    })
  const replica = replicas.find((role) => isNamed(role, to))
  if (replica === undefined) {
    const known =
      replicas.length === 0 ? "it has none" : `its replicas: ${fewOf(replicas.map((role) => role.name))}`
    return yield* new TargetUnfit({
      detail: `${to} is not a replica of shard ${name}; ${known}`,
      reason: "unknownMember"
    })
  }
  if (replica.unfit === undefined) return replica
  return yield* new TargetUnfit({ detail: `${to} cannot take over: it ${replica.unfit}`, reason: "notReady" })
})

/** Fails the member's shard over to its best replica. */
export const stepDownByHand =
  ({ failovers, roles, settings }: FailoverParts): Primaries["stepDown"] =>
  ({ dryRun = false, node }, cause) =>
    inTurn(
      failovers,
      Effect.gen(function* () {
        if (!dryRun) yield* roles.passOver(node)
        const shards = yield* roles.fresh
        const shard = shards.find(({ primary }) => isNamed(primary, node))
        if (shard === undefined) return { moved: [] }
        const unchecked = dryRun ? yield* requireRights(failovers, shard) : undefined
        const replica = judgeFailovers(shards, settings().preferredZone).successor(shard)
        if (replica === undefined) {
          const why =
            shard.replicas.map(({ name, unfit }) => `${name} ${unfit}`).join("; ") || "it has no replica"
          return yield* new TransferConflict({
            detail: `no replica can take over from ${node}: ${why}`,
            reason: "noTarget"
          })
        }
        const detail = dryRun ? yield* failovers.obstacle : undefined
        if (detail !== undefined) return yield* refusalOf({ kind: "blocked", detail })
        if (!dryRun) yield* Effect.mapError(failovers.run({ shard, replica }, cause), refusalOf)
        return { moved: [{ group: shard.name, from: shard.primary.name, to: replica.name }], unchecked }
      })
    )

/** Any replica may be the best one by the time of the failover. Returns what could not be checked. */
const requireRights = Effect.fnUntraced(function* ({ checkRights }: Failovers, { replicas }: ShardRoles) {
  const { blockers, unchecked } = yield* checkRights(replicas.map(({ address }) => address))
  const [blocker] = blockers
  if (blocker === undefined) return unchecked
  return yield* new MutationRefused({ detail: `${blocker.problem}; ${blocker.remedy}` })
})
