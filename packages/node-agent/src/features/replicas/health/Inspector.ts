/**
 * Compares the data of a local group's replicas, and stores the marks and findings of `core/judgeData.ts`. It needs no
 * coordinator.
 */
import type { EngineReading } from "@coterie/election"
import { Membership, PeerCall } from "@coterie/membership"
import { nodeOfReplica } from "@coterie/rebalancer/replicas"
import { Effect, Schema } from "effect"

import { Failed, toSentence } from "../../../hosting/replicaFailure.ts"
import { delegate } from "../../../peers/delegate.ts"
import { livingAgents } from "../../../peers/gather.ts"
import { inspectWithin } from "../../../runtime/engines/shareReadings.ts"
import { EventLog } from "../../../runtime/events/EventLog.ts"
import type { Executor } from "../../groups/executor.ts"
import { markKey, type MarkKind, markOf, type Marks } from "../model/core/marks.ts"
import { isSame, type Named } from "../model/core/Named.ts"
import { healthOf } from "../model/core/replicaHealth.ts"
import { named } from "../model/records.ts"
import type { LocalNode } from "../node/localReplicas.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import { nodeOfMember } from "../state/core/ClusterState.ts"
import type { LastReports } from "../state/lastReports.ts"
import { agreed, corruptIn, findingChanges } from "./core/judgeData.ts"
import { withHealth } from "./core/withHealth.ts"

export type Inspector = Effect.Success<ReturnType<typeof makeInspector>>

/** A node with the means to inspect and change its groups. */
export interface InspectingNode extends LocalNode {
  readonly inspector: Inspector
  readonly executor: Executor
}

export const makeInspector = Effect.fnUntraced(function* (node: LocalNode, calls: NodeCalls, reports: LastReports) {
  const { observed } = calls
  const isFileDamaged = yield* serveFileChecks(node, calls)
  const { engine, marks } = node
  const { members } = yield* Membership
  const mark = yield* makeMarker(node)
  const read = (group: string) =>
    Effect.mapError(
      inspectWithin(engine.session, { readsData: true, groups: [group], isFileDamaged }),
      ({ detail }) => new Failed({ message: detail })
    )
  const suspectsIn = (reading: EngineReading, group: string) =>
    corruptIn(reading).filter((name) => !markOf(marks.current(), { group, name }))
  /** A failing statement reaches the followers after the leader, and the same goes for a fault that all replicas share. */
  const needsSecondPoll = (reading: EngineReading, group: string) =>
    suspectsIn(reading, group).length > 0 ||
    (reading.findings.some(({ evidence }) => evidence?.kind === "failedWrites") &&
      findingChanges(reading, group, marks.current()).some(
        ({ isSet, ...one }) => isSet && one.kind === "differs" && !isOverruled(marks.current(), one, reading, one.kind)
      ))
  const fetchReports = Effect.fnUntraced(function* (reading: EngineReading) {
    const living = new Set(livingAgents(yield* members))
    const ids = reading.members.flatMap(({ name }) => nodeOfMember(name, living) ?? [])
    yield* Effect.forEach(ids, (id) => reports.reportOf(id, () => ({ maxAgeMillis: 5000 })), {
      concurrency: "unbounded"
    })
  })
  return {
    mark,
    isFileDamaged,
    /** Fails if the group cannot be read. */
    inspect: Effect.fnUntraced(function* (group: string) {
      const first = yield* read(group)
      if (!observed().some((one) => one.group === group && one.spec !== undefined)) return first
      yield* fetchReports(first)
      const last = needsSecondPoll(first, group) ? yield* Effect.delay(read(group), "3 seconds") : first
      for (const name of suspectsIn(last, group))
        if (corruptIn(first).includes(name)) yield* mark({ group, name, reason: "its database file is corrupt" }, last)
      yield* storeFindings(node, last, group)
      return last
    }),
    withHealth: (reading: EngineReading) =>
      withHealth(reading, marks.current(), (replica) =>
        healthOf(
          reports.replicasOf(replica.group).find(isSame(replica)) ?? { ...replica, isRunning: true },
          marks.current()
        )
      )
  }
})

const storeFindings = Effect.fnUntraced(function* ({ marks }: LocalNode, reading: EngineReading, group: string) {
  const changes = findingChanges(reading, group, marks.current()).filter(
    (one) => !one.isSet || !isOverruled(marks.current(), one, reading, one.kind)
  )
  for (const change of changes) {
    const { isSet, kind, name: replica, reason } = change
    yield* marks.change(change)
    if (kind === "differs" && isSet)
      yield* Effect.logWarning("a replica differs", { event: "replicas.differs", group, replica, reason })
  }
  if (changes.length > 0) yield* marks.share
})

/** An operator who clears a mark or a finding overrules what the replica's present process has shown. */
const isOverruled = (marks: Marks, replica: Named, reading: EngineReading | undefined, kind: MarkKind): boolean => {
  const known = marks.get(markKey(replica, kind))
  return (
    known?.isSet === false &&
    known.reason !== agreed &&
    reading !== undefined &&
    known.runId === runIdOf(replica, reading)
  )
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
    if (markOf(marks.current(), replica) || isOverruled(marks.current(), replica, reading, "damaged")) return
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

const checkFileCall = PeerCall.make({
  name: "replicas.checkFile",
  request: Schema.Struct(named),
  reply: Schema.Struct({ isDamaged: Schema.optional(Schema.Boolean) }),
  error: Schema.String,
  timeout: "5 seconds",
  isSlow: true
})

/**
 * Lets an inspection on any node have a replica's own host check its file, where the engine refuses to. Serves until
 * the scope closes. Returns the `isFileDamaged` of an inspection.
 */
const serveFileChecks = Effect.fnUntraced(function* ({ host }: LocalNode, { observed }: NodeCalls) {
  const { members } = yield* Membership
  const checkAt = yield* delegate(
    checkFileCall,
    Effect.fnUntraced(function* (wanted) {
      const replica = observed().find(isSame(wanted))
      return { isDamaged: replica && (yield* toSentence(host.isFileDamaged(replica))) }
    })
  )
  return Effect.fnUntraced(
    function* (name: string, group: string) {
      const node = nodeOfReplica(name, new Set(livingAgents(yield* members)))
      return node === undefined ? undefined : (yield* checkAt(node, { group, name })).isDamaged
    },
    Effect.orElseSucceed(() => undefined)
  )
})
