/**
 * Tells a new coordinator among voters that no lease is running, after all processes have stopped in order.
 *
 * The last coordinator cannot record that, as it does in a store: it loses its majority before the last host has
 * stopped. So each process leaves a record on its own disk, which names every node that may hold a lease because of it.
 * No lease is running if every voter has found such a record, has neither taken nor given a lease since, and names only
 * voters.
 *
 * A process without a record does not know what its predecessor gave out. It leaves none either, until a coordinator
 * has waited out all earlier leases.
 */
import { Election, type LeaderLease } from "@coterie/election"
import { type NodeId, PeerCalls } from "@coterie/membership"
import { closingTimeout } from "@coterie/membership/internal/closingTimeout"
import { Duration, Effect } from "effect"

import type { Answer } from "../core/messages.ts"
import { stoppedCall } from "../model/shardMessages.ts"

/** More names than any list of voters has. A record with so many would be of no use. */
const namesMax = 100

/** The record only saves a wait, so it must not hold up a stop. */
const saveTimeout = Duration.millis(500)

/** Leaves the record when the scope closes, so open it before the coordinator and the hosts. */
export const watchOrderlyStops = Effect.gen(function* () {
  const election = yield* Election
  const calls = yield* PeerCalls
  let inherited = yield* election.stopRecord?.take ?? Effect.undefined
  const hosts = new Set<NodeId>()
  let isUntouched = inherited !== undefined
  let holdsLease = false
  /** How often this process has told a coordinator that it holds no lease. */
  let promises = 0

  const named = Effect.map(
    Effect.suspend(() => election.stopRecord?.voters ?? Effect.undefined),
    (voters) => (isUntouched && inherited && voters ? (promises++, [...inherited, ...voters]) : null)
  )
  yield* stoppedCall.serve(calls, () => named)
  yield* Effect.addFinalizer(() =>
    inherited === undefined || holdsLease || hosts.size >= namesMax || election.stopRecord === undefined
      ? Effect.void
      : closingTimeout(saveTimeout)(election.stopRecord.leave([...inherited, ...hosts]))
  )

  const askAll = (voters: ReadonlyArray<NodeId>) =>
    Effect.forEach(
      voters,
      (voter) =>
        Effect.filterOrFail(
          voter === election.self ? named : stoppedCall.call(calls, voter, null),
          (nodes) => nodes?.every((node) => voters.includes(node)) === true
        ),
      { concurrency: "unbounded", discard: true }
    )

  return {
    /** Whether all earlier leases have ended. A leader asks before it gives one out. */
    haveAllStopped: ({ voters }: LeaderLease["Service"]): Effect.Effect<boolean> =>
      Effect.suspend(() =>
        isUntouched && voters !== undefined ? Effect.isSuccess(askAll(voters.ids)) : Effect.succeed(false)
      ).pipe(Effect.tap(Effect.sync(() => (isUntouched = false)))),
    /** Notes a node that asks this one for leases. */
    noteHost: (node: NodeId): void => void (hosts.size < namesMax && hosts.add(node)),
    /** Notes that a host here has closed before it had given up its shards. */
    noteLeaseLeft: (): void => void (holdsLease = true),
    /** Passes on the response to a renewal, unless this process has said meanwhile that it holds no lease. */
    noteAnswer: (renew: Effect.Effect<Answer | undefined>): Effect.Effect<Answer | undefined> =>
      Effect.suspend(() => {
        const before = promises
        return Effect.map(renew, (answer) => {
          if (answer?._tag !== "Leases") return answer
          if (promises !== before) return undefined
          isUntouched = false
          if (answer.listing !== undefined && answer.graceMillis === undefined) inherited = []
          return answer
        })
      })
  }
})
