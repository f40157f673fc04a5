/**
 * Keeps a group's port open on this node while its local replica may serve. It needs no coordinator.
 *
 * A group has the same port on every node, so its clients keep one list of machines while replicas move. A client tries
 * the next machine when its connection is refused, but an accepted connection may only earn it an error or old data. So
 * an open port must mean a replica that works.
 *
 * Say a voter of `orders` moves from n1 to n4. n4's port stays closed while its replica is a learner. Once it is a
 * voter, it is asked for its leader, because an engine accepts connections while it is still opening its data. The port
 * opens when it names one, or else after 15 s, since the replica may refuse only the agent, but never while it says
 * that it has none. The host may also insist on a leader (`lacksLeader`). Before the voter on n1 is removed,
 * `closePort` sends its clients away. If that removal does not happen, the closure expires. A defragmentation closes
 * the port in the same way.
 *
 * What must hold:
 *
 * - Only a current voter serves (`mayServe.ts`), and only while its health allows it (`wantedPorts.ts`).
 * - The ports outlive the agent, in the host's forwarder. A new agent leaves them alone until its host has listed the
 *   replicas.
 * - A group's only voter does not trust its own record. n1 may have returned from a disk image of the moment after a
 *   recovery, and then leads alone on old data. Only the other nodes know whether the group has grown since, so their
 *   reports are fetched before the port opens.
 *
 * A pass runs twice a second, so that a port follows its replica quickly. Its work grows with the node's groups, so two
 * throttles keep it cheap at rest: `makeIsDue` skips passes, and `ownReportOf` reuses the node's report. The decisions
 * are in `core/wantedPorts.ts`.
 */
import { Membership, monotonicMillis, PeerCall } from "@coterie/membership"
import { Effect, Schema } from "effect"

import type { ReplicaFailure } from "../../../hosting/replicaFailure.ts"
import { delegate } from "../../../peers/delegate.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { keyOf, type Named } from "../model/core/Named.ts"
import { named, type Records } from "../model/records.ts"
import type { Listed } from "../node/checkedHost.ts"
import type { LocalNode } from "../node/localReplicas.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import { isGone } from "../state/collectReports.ts"
import type { LastReports } from "../state/lastReports.ts"
import {
  type Closures,
  mayOpen,
  type Pass,
  type Ready,
  repeats,
  servesAlone,
  servingReplicas,
  wantedPorts
} from "./core/wantedPorts.ts"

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

/**
 * Has a node send a replica's clients away, if that node responds. A removed member would fail their requests until it
 * stops.
 */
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
  const closures: Closures = { leavingUntil: new Map(), busyUntil: new Map() }
  const ownReport = ownReportOf((yield* Membership).self, node, reports)
  const isDue = makeIsDue(node, calls, isReplaced)
  const readyAmong = makeReadyAmong(calls)

  /** Sets all ports, and opens those of `ready`. Returns the replicas whose ports may be open. */
  const forward = Effect.fnUntraced(function* (ready: ReadonlyArray<Ready>) {
    const serving = servingReplicas(yield* ownReport, node.ended.ends, reports.replicasOf)
    if (serving === undefined) return []
    const now = yield* monotonicMillis
    const observed = new Map(calls.observed().map((one) => [keyOf(one), one]))
    const state = { observed, marks: calls.marks.current(), ready, now }
    const ports = wantedPorts(isReplaced() ? [] : serving, closures, state)
    yield* forwarder.forward(ports)
    return ports.flatMap((port) => (port.action === "drain" ? [] : (observed.get(keyOf(port)) ?? [])))
  })

  const pass = Effect.gen(function* () {
    if (!isDue(yield* forwarder.isSteady, yield* monotonicMillis)) return
    const allowed = yield* forward([])
    const { ports } = yield* forwarder.status
    const closed = new Set(ports.filter(({ isOpen }) => !isOpen).map(({ group }) => group))
    const ready = yield* readyAmong(allowed.filter(({ group }) => closed.has(group)))
    yield* askAboutLoneVoters(node, reports)
    if (ready.length > 0) yield* forward(ready)
  })
  yield* pass.pipe(Effect.ignore, Effect.andThen(Effect.sleep("500 millis")), Effect.forever, Effect.forkScoped)
  return yield* serveClosures(node, calls, closures, forward([]))
})

/**
 * Each poll and each assignment replaces the node's records, so the report is built anew only then. On a full disk they
 * stay, and its age decides.
 */
const ownReportOf = (self: string, { store }: LocalNode, { reportOf }: LastReports) => {
  let seen: Records | undefined
  return reportOf(self, ({ responds }) => {
    const now = store.records()
    const isCurrent = responds && now.records === seen?.records && now.copies === seen?.copies
    seen = now
    return { maxAgeMillis: isCurrent ? 10_000 : 0 }
  })
}

/**
 * While all is well, a pass is due only after a change, or after 3 s. Each poll replaces the node's records, so they
 * also stand for its observations.
 */
const makeIsDue = ({ ended, marks, store }: LocalNode, { symptoms }: NodeCalls, isReplaced: () => boolean) => {
  let last: Pass = { inputs: [], atMillis: -Infinity }
  return (isSteady: boolean, atMillis: number): boolean => {
    const { copies, records } = store.records()
    const next = { inputs: [records, copies, marks.current(), ended.latest(), isReplaced()], atMillis }
    const isWell = isSteady && symptoms.areAbsent() && records?.some(servesAlone) !== true
    if (isWell && repeats(last, next)) return false
    last = next
    return true
  }
}

const makeReadyAmong = ({ symptoms }: NodeCalls) => {
  let closedSince = new Map<string, number>()
  return Effect.fnUntraced(function* (closed: Listed) {
    const now = yield* monotonicMillis
    closedSince = new Map(closed.map(({ group }) => [group, closedSince.get(group) ?? now]))
    const ifReady = ({ group, name }: Listed[number]) =>
      Effect.map(symptoms.askForLeader({ group, name }), (said): ReadonlyArray<Ready> =>
        mayOpen(said, now - (closedSince.get(group) ?? now))
          ? [{ group, name, lacksLeader: said === "none" || said === undefined }]
          : []
      )
    return (yield* Effect.forEach(closed, ifReady, { concurrency: "unbounded" })).flat()
  })
}

/** The next `forward` finds the responses in `replicasOf`. */
const askAboutLoneVoters = Effect.fnUntraced(function* ({ store }: LocalNode, { reportOf }: LastReports) {
  if (store.records().records?.some(servesAlone) !== true) return
  const living = (yield* (yield* Membership).members).filter((member) => !isGone(member))
  yield* Effect.forEach(living, ({ id }) => reportOf(id, () => ({ maxAgeMillis: 1000 })), {
    concurrency: "unbounded"
  })
})

const serveClosures = Effect.fnUntraced(function* (
  { store }: LocalNode,
  { symptoms }: NodeCalls,
  { busyUntil, leavingUntil }: Closures,
  setPorts: Effect.Effect<unknown, ReplicaFailure>
) {
  const { required } = yield* Overrides
  const closeHere = Effect.fnUntraced(function* (request: typeof CloseRequest.Type) {
    yield* required
    if (store.isDeposed(request.token)) return
    const until = (yield* monotonicMillis) + (request.forMillis ?? closedMillis)
    if (request.isHung === true) yield* symptoms.watch(request, { hungUntil: until })
    else leavingUntil.set(keyOf(request), until)
    yield* setPorts
  })
  const closeAt = yield* delegate(closeCall, (request) => Effect.ignore(closeHere(request)))
  const closePort: ClosePort = (id, request) => Effect.ignore(Effect.timeout(closeAt(id, request), "1 second"))
  const withPortClosed: WithPortClosed = (replica, forMillis, work) =>
    Effect.map(monotonicMillis, (now) => busyUntil.set(keyOf(replica), now + forMillis)).pipe(
      Effect.andThen(Effect.ignore(Effect.timeout(setPorts, "1 second"))),
      Effect.andThen(work),
      Effect.ensuring(Effect.sync(() => busyUntil.delete(keyOf(replica))))
    )
  return { closePort, withPortClosed }
})
