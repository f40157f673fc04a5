import type { EngineReading } from "@coterie/election"
import { Membership } from "@coterie/membership"
import { nodeOfReplica } from "@coterie/rebalancer/replicas"
import { Effect } from "effect"

import { inspectWithin } from "../../../runtime/engines/shareReadings.ts"
import { EventLog } from "../../../runtime/events/EventLog.ts"
import { livingAgents } from "../../../runtime/peers/gather.ts"
import { Failed } from "../../../runtime/replicaFailure.ts"
import { markKey, markOf, type Marks } from "../model/core/marks.ts"
import { isSame, type Named } from "../model/core/membershipRecord.ts"
import { healthOf } from "../model/core/replicaHealth.ts"
import type { LocalNode } from "../node/localReplicas.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import type { LastReports } from "../state/lastReports.ts"
import { judgeData } from "./core/judgeData.ts"
import { withHealth } from "./core/withHealth.ts"

/** Compares the data of a local group's replicas, and marks those that are proven damaged. It needs no coordinator. */

export type Inspector = Effect.Success<ReturnType<typeof makeInspector>>

/** A node with the means to inspect its groups. */
export interface InspectingNode extends LocalNode {
  readonly inspector: Inspector
}

export const makeInspector = Effect.fnUntraced(function* (
  node: LocalNode,
  { observed }: NodeCalls,
  reports: LastReports
) {
  const [{ engine, marks }, { members }] = [node, yield* Membership]
  const mark = yield* makeMarker(node)
  const read = (group: string) =>
    Effect.mapError(
      inspectWithin(engine.session, { readsData: true, groups: [group] }),
      ({ detail }) => new Failed({ message: detail })
    )
  const provenIn = (reading: EngineReading, group: string) =>
    reading.members.flatMap(({ name }) => {
      const verdict = judgeData(reading, { group, name }, marks.current())
      return verdict._tag === "Damaged" && !markOf(marks.current(), { group, name })
        ? { group, name, reason: verdict.reason }
        : []
    })
  const atNodesOf = Effect.fnUntraced(function* (
    reading: EngineReading,
    ask: (id: string) => Effect.Effect<unknown>
  ) {
    const living = new Set(livingAgents(yield* members))
    const ids = reading.members.flatMap(({ name }) => nodeOfReplica(name, living) ?? [])
    yield* Effect.forEach(
      ids.filter((id) => living.has(id)),
      ask,
      { concurrency: "unbounded" }
    )
  })
  return {
    mark,
    /** Fails if the group cannot be read. */
    inspect: Effect.fnUntraced(function* (group: string) {
      const first = yield* read(group)
      if (!observed().some((one) => one.group === group && one.spec !== undefined)) return first
      yield* atNodesOf(first, (id) => reports.reportOf(id, () => ({ maxAgeMillis: 5000 })))
      const suspects = provenIn(first, group)
      if (suspects.length === 0) return first
      // The witnesses' disks may have been full too, and their agents need a moment to notice.
      yield* Effect.delay(atNodesOf(first, marks.learnFrom), "3 seconds")
      // Under steady writes, most comparisons find no pause.
      const second = yield* Effect.repeat(read(group), {
        while: (reading) =>
          suspects.every((one) => judgeData(reading, one, marks.current())._tag === "Unknown"),
        times: 5
      })
      for (const one of provenIn(second, group)) if (suspects.some(isSame(one))) yield* mark(one, second)
      return second
    }),
    withHealth: (reading: EngineReading) =>
      withHealth(reading, (replica) =>
        healthOf(
          reports.replicasOf(replica.group).find(isSame(replica)) ?? { ...replica, isRunning: true },
          marks.current()
        )
      )
  }
})

/** An operator who clears a mark overrules what the replica's present process has shown. */
export const isOverruled = (marks: Marks, replica: Named, reading: EngineReading | undefined): boolean => {
  const known = marks.get(markKey(replica, "damaged"))
  return known?.isSet === false && known.runId === runIdOf(replica, reading)
}

export const runIdOf = ({ name }: Named, reading: EngineReading | undefined) =>
  reading?.members.find((one) => one.name === name)?.runId

const makeMarker = Effect.fnUntraced(function* ({ marks }: LocalNode) {
  const log = yield* EventLog
  return Effect.fnUntraced(function* (
    replica: Named & { readonly reason: string },
    reading: EngineReading | undefined
  ) {
    const { group, name, reason } = replica
    if (markOf(marks.current(), replica) || isOverruled(marks.current(), replica, reading)) return
    yield* marks.change({
      group,
      name,
      reason,
      kind: "damaged",
      isSet: true,
      runId: runIdOf(replica, reading)
    })
    yield* marks.share
    yield* Effect.logWarning("a replica is damaged", { event: "replicas.mark", group, replica: name, reason })
    yield* log.record({
      _tag: "notice",
      notice: "Replicas",
      reason: `${group}: ${name} is damaged: ${reason}`
    })
  })
})
