/** Keeps a group's port open on this node while its local replica may serve. It needs no coordinator. */
import { Membership, monotonicMillis, PeerCall } from "@coterie/membership"
import type { GroupPort } from "@coterie/rebalancer"
import { Effect, Schema } from "effect"

import { delegate } from "../../../runtime/peers/delegate.ts"
import type { ReplicaFailure } from "../../../runtime/replicaFailure.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { portAction } from "../health/core/portAction.ts"
import { type Ends, hasBeenReady } from "../model/core/groupIds.ts"
import { isOnlyVoter } from "../model/core/identity.ts"
import { isSame, keyOf, type Named } from "../model/core/membershipRecord.ts"
import { healthOf, isMajorityDamaged } from "../model/core/replicaHealth.ts"
import { type MembershipRecord, named, type Records } from "../model/records.ts"
import type { Listed } from "../node/checkedHost.ts"
import type { LocalNode } from "../node/localReplicas.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import { isGone } from "../state/collectReports.ts"
import type { GroupReport } from "../state/core/ClusterState.ts"
import { knowledgeOf, mayServe } from "../state/core/mayServe.ts"
import type { LastReports } from "../state/lastReports.ts"

const CloseRequest = Schema.Struct({
  ...named,
  token: Schema.Finite,
  /** How long the port stays closed. */
  forMillis: Schema.optional(Schema.Finite),
  /** The replica does not respond. Its port opens again as soon as it has a leader. */
  isHung: Schema.optional(Schema.Boolean)
})

const closeCall = PeerCall.make({
  name: "replicas.close-port",
  request: CloseRequest,
  timeout: "1 second",
  isSlow: true
})

/** If the removal does not happen, the port opens again after this time. */
const closedMillis = 15_000

/** A port opens when its replica has a leader, or after this time: the replica may refuse only the agent. */
const startMillis = 15_000

/** Has a node send a replica's clients away, if that node responds. A removed member would fail their requests until it stops. */
export type ClosePort = (node: string, request: typeof CloseRequest.Type) => Effect.Effect<void>

/** Keeps a local replica's port closed during the work, but no longer than `forMillis`, even if the agent dies. */
export type WithPortClosed = <A>(
  replica: Named,
  forMillis: number,
  work: Effect.Effect<A, ReplicaFailure>
) => Effect.Effect<A, ReplicaFailure>

/** Runs until the scope closes. Returns undefined if the host has no forwarder. */
export const servePorts = Effect.fnUntraced(function* (
  node: LocalNode,
  calls: NodeCalls,
  reports: LastReports,
  isReplaced: () => boolean
) {
  const { forwarder } = node.host
  if (forwarder === undefined) return undefined
  const { required } = yield* Overrides
  const ownServing = makeOwnServing((yield* Membership).self, node, reports)
  const { forward, leavingUntil, withPortClosed } = makePorts(
    forwarder,
    calls,
    Effect.map(ownServing, (own) => (own && isReplaced() ? [] : own))
  )
  const readyAmong = makeReadiness(calls)
  const isDue = makeIsDue(node, calls, isReplaced)
  yield* Effect.gen(function* () {
    if (!isDue(yield* forwarder.isSteady, yield* monotonicMillis)) return
    const waiting = yield* forward([])
    const { ports } = yield* forwarder.status
    const closed = new Set(ports.filter(({ isOpen }) => !isOpen).map(({ group }) => group))
    const ready = yield* readyAmong(waiting.filter(({ group }) => closed.has(group)))
    yield* askAboutLoneVoters(node, reports)
    if (ready.length > 0) yield* forward(ready)
  }).pipe(Effect.ignore, Effect.andThen(Effect.sleep("500 millis")), Effect.forever, Effect.forkScoped)
  const closeHere = Effect.fnUntraced(function* (request: typeof CloseRequest.Type) {
    yield* required
    if (node.store.isDeposed(request.token)) return
    const until = (yield* monotonicMillis) + (request.forMillis ?? closedMillis)
    if (request.isHung === true) yield* calls.symptoms.watch(request, { hungUntil: until })
    else leavingUntil.set(keyOf(request), until)
    yield* forward([])
  })
  const closeAt = yield* delegate(closeCall, (request) => Effect.ignore(closeHere(request)))
  const closePort: ClosePort = (id, request) =>
    Effect.ignore(Effect.timeout(closeAt(id, request), "1 second"))
  return { closePort, withPortClosed }
})

/** While all is well, the ports are decided anew only after a change, or after this time. */
const steadyMillis = 3000

/** Each poll of the node replaces its records, so they also stand for the observation. */
const makeIsDue = (
  { ended, marks, store }: LocalNode,
  { symptoms }: NodeCalls,
  isReplaced: () => boolean
) => {
  let last = { facts: [] as ReadonlyArray<unknown>, atMillis: -Infinity }
  return (isSteady: boolean, now: number): boolean => {
    const { copies, records } = store.records()
    const facts = [records, copies, marks.current(), ended.latest(), isReplaced()]
    const isWell = isSteady && symptoms.areAbsent() && records?.some(servesAlone) !== true
    const hasChanged = facts.some((fact, index) => fact !== last.facts[index])
    if (isWell && !hasChanged && now - last.atMillis < steadyMillis) return false
    last = { facts, atMillis: now }
    return true
  }
}

const makePorts = (
  forwarder: NonNullable<LocalNode["host"]["forwarder"]>,
  { marks, observed }: NodeCalls,
  ownServing: ReturnType<typeof makeOwnServing>
) => {
  const [leavingUntil, busyUntil] = [new Map<string, number>(), new Map<string, number>()]
  /** Returns the replicas whose ports may be open. */
  const forward = Effect.fnUntraced(function* (ready: ReadonlyArray<Named>) {
    const own = yield* ownServing
    // An agent that has not listed its replicas yet must not close the ports of its predecessor.
    if (own === undefined) return []
    const [now, latest] = [yield* monotonicMillis, new Map(observed().map((one) => [keyOf(one), one]))]
    for (const [key, until] of leavingUntil) if (now >= until) leavingUntil.delete(key)
    const ports = own.map(({ voters, ...port }): GroupPort => {
      const [key, replica] = [keyOf(port), latest.get(keyOf(port))]
      return Object.assign(
        port,
        portAction({
          health: healthOf(replica ?? { ...port, isRunning: false }, marks.current()),
          requireLeader: replica?.requireLeader,
          isMajorityDamaged: isMajorityDamaged(port.group, voters, marks.current()),
          isLeaving: leavingUntil.has(key),
          busyMillis: (busyUntil.get(key) ?? now) - now,
          isReady: ready.some(isSame(port))
        })
      )
    })
    yield* forwarder.forward(ports)
    return ports.flatMap((port) => (port.action === "drain" ? [] : (latest.get(keyOf(port)) ?? [])))
  })
  const withPortClosed: WithPortClosed = (replica, forMillis, work) =>
    Effect.map(monotonicMillis, (now) => busyUntil.set(keyOf(replica), now + forMillis)).pipe(
      Effect.andThen(Effect.ignore(Effect.timeout(forward([]), "1 second"))),
      Effect.andThen(work),
      Effect.ensuring(Effect.sync(() => busyUntil.delete(keyOf(replica))))
    )
  return { forward, leavingUntil, withPortClosed }
}

const servesAlone = (record: MembershipRecord): boolean =>
  hasBeenReady({ record }) && isOnlyVoter(record.name, record.identity?.voters)

/** The node may have returned from an image of the moment after a recovery. Only the other nodes know whether the group has grown since. */
const askAboutLoneVoters = Effect.fnUntraced(function* ({ store }: LocalNode, { reportOf }: LastReports) {
  if (store.records().records?.some(servesAlone) !== true) return
  const living = (yield* (yield* Membership).members).filter((member) => !isGone(member))
  yield* Effect.forEach(living, ({ id }) => reportOf(id, () => ({ maxAgeMillis: 1000 })), {
    concurrency: "unbounded"
  })
})

/**
 * The node's replicas that may serve; undefined until its host has listed them. Each poll and each assignment replaces the node's records, so
 * the report is built anew only then. On a full disk they stay as they are, and its age decides.
 */
const makeOwnServing = (self: string, { ended, store }: LocalNode, { replicasOf, reportOf }: LastReports) => {
  let seen: Records | undefined
  const report = reportOf(self, ({ responds }) => {
    const now = store.records()
    const isCurrent = responds && now.records === seen?.records && now.copies === seen?.copies
    seen = now
    return { maxAgeMillis: isCurrent ? 10_000 : 0 }
  })
  return Effect.map(report, ({ groupReports, isFailing, responds }) => {
    const reports = [...groupReports.values()]
    return (!responds || isFailing === true) && reports.every(({ replicas }) => replicas.length === 0)
      ? undefined
      : reports.flatMap((one) => servingIn(one, ended.ends, replicasOf))
  })
}

/** The host knows sooner than the report whether a replica is running. While one is rebuilt on its own node, the other one serves. */
const servingIn = ({ replicas }: GroupReport, ends: Ends, replicasOf: LastReports["replicasOf"]) => {
  const peers = replicas.flatMap(({ group, record, spec }) =>
    record !== undefined && servesAlone(record)
      ? replicasOf(group).filter((one) => one.spec?.id === spec?.id)
      : []
  )
  const known = knowledgeOf([...replicas, ...peers], ends)
  return replicas
    .filter((replica) => mayServe({ ...replica, isRunning: true }, known))
    .toSorted((one, other) => Number(other.isRunning) - Number(one.isRunning))
    .flatMap(({ group, name, record }) =>
      record?.port === undefined ? [] : { group, name, port: record.port, voters: known.identity?.voters }
    )
    .slice(0, 1)
}

/** An engine accepts connections while it is still opening its data, and fails their requests. */
const makeReadiness = ({ symptoms }: NodeCalls) => {
  let closedSince = new Map<string, number>()
  return Effect.fnUntraced(function* (closed: Listed) {
    const now = yield* monotonicMillis
    closedSince = new Map(closed.map(({ group }) => [group, closedSince.get(group) ?? now]))
    const isReady = Effect.fnUntraced(function* (replica: Listed[number]) {
      const said = yield* symptoms.askForLeader(replica)
      const isOverdue = now - (closedSince.get(replica.group) ?? now) > startMillis
      return said === "leader" || (isOverdue && !(said === "none" && replica.requireLeader === true))
    })
    return yield* Effect.filter(closed, isReady, { concurrency: "unbounded" })
  })
}
