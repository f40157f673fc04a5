/** The coordinator remembers each group's identity, and has the nodes store it with their replicas. */
import { monotonicMillis } from "@coterie/membership"
import { Effect, Fiber, FiberMap, Option, Random } from "effect"

import { Refused } from "../../../hosting/replicaFailure.ts"
import { isLater, type Origin } from "../model/core/identity.ts"
import type { Assignment, GroupIdentity } from "../model/records.ts"
import type { ClusterStatus } from "../scheduler/core/Round.ts"
import type { Reports } from "../state/collectReports.ts"
import type { CoordinatedGroup, GroupSnapshot } from "../state/core/groupStatus.ts"
import { assignmentsAt, assignmentsOf } from "./core/assignments.ts"
import { confirm, keepingRivals, type Reading, renewingInherited } from "./core/confirm.ts"

interface KeepRecordsOptions {
  readonly identities: Map<string, GroupIdentity>
  readonly reports: Reports
  readonly token: number | undefined
  /** Starts a round. */
  readonly wake: Effect.Effect<unknown>
}

export type RecordKeeper = Effect.Success<ReturnType<typeof makeRecordKeeper>>

/** A request may have 64 KiB. */
const requestBytesMax = 48_000

/** Calls that are under way end with the scope. */
export const makeRecordKeeper = Effect.fnUntraced(function* ({ identities, reports, token, wake }: KeepRecordsOptions) {
  const sending = yield* FiberMap.make<string>()
  const origin = Effect.all({ now: monotonicMillis, random: Random.nextInt }).pipe(
    Effect.map((drawn): Origin => ({ ...drawn, token }))
  )
  /** Returns whether it was news. A status may be older than a step that has ended since. */
  const keep = (group: string, identity: GroupIdentity): boolean => {
    const known = identities.get(group)
    const isNews = known === undefined || isLater(identity, known)
    if (isNews) identities.set(group, identity)
    return isNews
  }
  const remember = (group: string, identity: GroupIdentity) =>
    Effect.suspend(() => (keep(group, identity) ? wake : Effect.void))
  const confirmReading = Effect.fnUntraced(function* (reading: Reading, { status, cluster }: GroupSnapshot) {
    const identity = confirm(reading, status, cluster, yield* origin)
    if (typeof identity === "string") return yield* new Refused({ message: identity })
    yield* remember(status.group, identity)
  })
  const afterRound = Effect.fnUntraced(function* (cluster: ClusterStatus) {
    for (const group of identities.keys()) if (!cluster.wanted.has(group)) identities.delete(group)
    for (const status of cluster.groups.values()) {
      if (status.wanted === undefined) continue
      const { group, identity, isSettled } = status
      if (identity !== undefined) {
        const kept = keepingRivals(identity, status)
        keep(group, kept)
        yield* remember(group, renewingInherited(kept, status, cluster))
      }
      // All voters have reported the same leader, which is as good as a reading and costs nothing.
      else if (isSettled) yield* Effect.ignore(confirmReading(readingIn(status), { status, cluster }))
    }
    for (const node of cluster.nodes.values()) {
      const all = [...node.groupReports.keys()].flatMap((group) =>
        assignmentsAt(node, group, cluster.groups.get(group), cluster)
      )
      if (all.length > 0)
        yield* FiberMap.run(sending, node.id, reports.assign(node.id, firstBatch(all)), {
          onlyIfMissing: true
        })
    }
  })
  return {
    origin,
    remember,
    /** Continues or begins the group's identity. Fails if the reading is not one of this group. */
    confirm: confirmReading,
    /** Sends one group's changes, and waits for the nodes. A node that fails no longer counts as up. */
    store: Effect.fnUntraced(function* <R>(snapshot: Effect.Effect<GroupSnapshot, never, R>) {
      const pending = Effect.map(snapshot, ({ cluster, status }) => assignmentsOf(status, cluster))
      // The round has usually just sent the same changes.
      const calls = (yield* pending).flatMap(([node]) => Option.toArray(FiberMap.getUnsafe(sending, node)))
      yield* Fiber.awaitAll(calls)
      yield* Effect.forEach(yield* pending, ([node, all]) => reports.assign(node, all), {
        concurrency: "unbounded",
        discard: true
      })
    }),
    /** Sends all changes, in one call for each node, and does not wait. */
    afterRound
  }
})

/** The node's new report starts the round that sends the next batch. */
const firstBatch = (all: ReadonlyArray<Assignment>): ReadonlyArray<Assignment> => {
  let bytes = 0
  const end = all.findIndex((one) => (bytes += Buffer.byteLength(JSON.stringify(one))) > requestBytesMax)
  return end === -1 ? all : all.slice(0, end)
}

const readingIn = ({ leader, members, replicas }: CoordinatedGroup): Reading => {
  const peers = replicas.flatMap(({ view }) => view?.peers ?? [])
  const addressOf = (name: string) => peers.find((peer) => peer.name === name)?.address
  return {
    leader,
    members: members.map(({ isVoter, name }) => ({ name, isVoter, peerAddress: addressOf(name) }))
  }
}
