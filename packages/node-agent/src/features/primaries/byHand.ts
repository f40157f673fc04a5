/** The failovers that operators request. Neither a pause nor the cooldown holds them back. */
import type { EngineMember } from "@coterie/election"
import { fewOf } from "@coterie/election/rules"
import { Effect, Result, Schedule } from "effect"

import { EngineUnavailable, MutationRefused, TargetUnfit, TransferConflict } from "../../api/problems.ts"
import { namesOf } from "../../engines/core/agentsBeside.ts"
import type { EnginePrimaries, PrimaryGroup } from "../../engines/EnginePrimaries.ts"
import type { HandOverFailed } from "../../engines/HandOver.ts"
import type { FailoverRefusal, Primaries } from "../groups/Primaries.ts"
import type { Failovers } from "./makeFailovers.ts"

interface Parts {
  readonly engine: EnginePrimaries
  /** What the engine calls a group. */
  readonly noun: string
  readonly failovers: Failovers
}

/** Whether operators may mean this server by the name: its address, its id, or the id of its agent. */
export const isCalled = (server: EngineMember | undefined, name: string): boolean =>
  server !== undefined && namesOf(server).includes(name)

/** Fails a group over to the replica that the operator names. */
export const promote =
  (parts: Parts): Primaries["promote"] =>
  (wanted, cause) =>
    inTurn(
      parts,
      Effect.gen(function* () {
        const group = yield* (yield* parts.engine.fresh).groupNamed(wanted.group)
        const to = yield* fitReplica(group, wanted.to, `${parts.noun} ${group.name}`)
        const head = { group: group.name, to }
        // The route has refused unchecked facts already, unless the operator accepts them.
        const ran = yield* Effect.result(parts.failovers.run({ group, to }, cause, true))
        if (Result.isSuccess(ran))
          return {
            ...head,
            ...ran.success,
            outcome: ran.success.leader === to ? "moved" : "movedElsewhere"
          } as const
        const { detail: note, kind, reason } = ran.failure
        if (reason === "timedOut") return { ...head, outcome: "unchanged", leader: group.primary?.name, note } as const
        return kind === "unknown" ? ({ ...head, outcome: "unknown", note } as const) : yield* refusalOf(ran.failure)
      })
    )

/** Fails a primary over to its best replica. */
export const stepDown =
  (parts: Parts): Primaries["stepDown"] =>
  ({ dryRun = false, node }, cause) =>
    inTurn(
      parts,
      Effect.gen(function* () {
        const { engine, failovers } = parts
        if (!dryRun) yield* engine.passOver?.(node) ?? Effect.void
        const group = (yield* engine.fresh).groups.find(({ primary }) => isCalled(primary, node))
        if (group?.primary === undefined) return { moved: [] }
        const to = group.successor()
        if (to === undefined) {
          const why = group.replicas.map(({ unfit }) => unfit).join("; ") || "it has no replica"
          return yield* new TransferConflict({
            detail: `no replica can take over from ${node}: ${why}`,
            reason: "noTarget"
          })
        }
        const move = { group: group.name, from: group.primary.name, to }
        if (dryRun) return { moved: [move], unchecked: yield* Effect.mapError(group.check(to), refusalOf) }
        const { leader } = yield* Effect.mapError(failovers.run({ group, to }, cause, false), refusalOf)
        return { moved: [{ ...move, to: leader }] }
      })
    )

/**
 * Retries while the servers may not have learned of the last failover. The jitter separates two agents that have
 * refused each other.
 */
const inTurn = <A>({ engine, failovers }: Parts, attempt: Effect.Effect<A, FailoverRefusal>) =>
  engine.settleTime === undefined
    ? failovers.inTurn(attempt)
    : Effect.retry(failovers.inTurn(attempt), {
        schedule: Schedule.upTo(Schedule.jittered(Schedule.spaced("500 millis")), {
          duration: engine.settleTime
        }),
        while: (refusal) => "reason" in refusal && ["blocked", "noTarget", "notReady"].includes(refusal.reason)
      })

const refusalOf = ({ detail, kind, reason }: HandOverFailed): FailoverRefusal => {
  if (kind === "refused") return new MutationRefused({ detail })
  if (reason === "timedOut") return new TransferConflict({ detail, reason })
  if (kind === "unknown") return new EngineUnavailable({ detail })
  return new TransferConflict({
    detail: reason === "blocked" ? `no failover can start now: ${detail}` : detail,
    reason: "blocked"
  })
}

const fitReplica = Effect.fnUntraced(function* ({ primary, replicas }: PrimaryGroup, to: string, title: string) {
  if (isCalled(primary, to))
    return yield* new TransferConflict({
      detail: `${to} is already the primary of ${title}`,
      reason: "alreadyLeader"
    })
  const replica = replicas.find((one) => isCalled(one, to))
  if (replica === undefined) {
    const known = replicas.length === 0 ? "it has none" : `its replicas: ${fewOf(replicas.map(({ name }) => name))}`
    return yield* new TargetUnfit({
      detail: `${to} is not a replica of ${title}; ${known}`,
      reason: "unknownMember"
    })
  }
  if (replica.unfit === undefined) return replica.name
  return yield* new TargetUnfit({ detail: replica.unfit, reason: "notReady" })
})
