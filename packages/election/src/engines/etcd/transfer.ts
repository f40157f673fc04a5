/**
 * A handover on etcd. Only the leader takes the call, and answers when the target leads; with a target that hangs it
 * never answers, and writes fail for one election timeout.
 */
import { Cache, Duration, Effect } from "effect"

import { NotEligible, NotLeader, TimedOut, type TransferOutcome } from "../../ConsensusGroups.ts"
import { transferLeadership, type Reason, type SentFailure, type TransferWish } from "../transferLeadership.ts"
import { type EtcdFailure, isUncertain } from "./core/etcdAnswers.ts"
import { type Cluster, type Driver, etcdReason, find, probeMember } from "./driver.ts"
import type { EtcdOptions } from "./EtcdOptions.ts"
import { decimalOf, type EtcdReading } from "./replies.ts"

export const transfer = (driver: Driver, group: string, wish: TransferWish): Effect.Effect<TransferOutcome, Reason> =>
  Effect.gen(function* () {
    const cluster = yield* find(driver.clusters, group)
    const read = Cache.refresh(driver.readings, group)
    // The target may be given by the id that etcd's own tools print.
    const target = (yield* read).replicaOf(wish.target)
    return yield* transferLeadership(
      {
        read,
        probe: probeMember(driver, group, target),
        send: (before) => send(cluster, before, target),
        verifyWindow: () => cluster.options.verifyWindow,
        verifyInterval: cluster.options.verifyInterval
      },
      { ...wish, target }
    )
  })

const send = (
  { client, local, options }: Cluster,
  { members }: EtcdReading,
  target: string
): Effect.Effect<SentFailure | undefined> =>
  client
    .ask(local, {
      path: "/v3/maintenance/transfer-leadership",
      body: { targetID: decimalOf(members.get(target)) },
      timeout: options.transferTimeout
    })
    .pipe(
      Effect.match({
        onSuccess: () => undefined,
        onFailure: (error): SentFailure =>
          error._tag === "EtcdRefused"
            ? { reason: reasonOf(error.failure, target, options), isUncertain: isUncertain(error.failure) }
            : { reason: error, isUncertain: true }
      })
    )

const reasonOf = (failure: EtcdFailure, target: string, { transferTimeout }: EtcdOptions): Reason => {
  switch (failure._tag) {
    case "NotLeader":
      return new NotLeader({ leader: undefined })
    case "BadTransferee":
      return new NotEligible({ target, detail: failure.detail })
    case "TransferTimeout":
      return new TimedOut({ afterMillis: Duration.toMillis(transferTimeout) })
    case "TokenRefused":
    case "AuthDisabled":
    case "Unauthorized":
    case "Unsupported":
    case "Unavailable":
    case "ProtocolViolation":
      return etcdReason(failure)
  }
}
