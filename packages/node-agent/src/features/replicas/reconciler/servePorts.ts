/** Keeps a group's port open on this node while its local replica may serve. It needs only the node's own report. */
import { Membership, monotonicMillis, PeerCall } from "@coterie/membership"
import type { GroupPort } from "@coterie/rebalancer"
import { Effect, Schema } from "effect"

import { delegate } from "../../../runtime/peers/delegate.ts"
import { Overrides } from "../../drain/Overrides.ts"
import type { Ends } from "../model/core/groupIds.ts"
import { keyOf } from "../model/core/membershipRecord.ts"
import { named, type Records } from "../model/records.ts"
import type { LocalNode } from "../node/localReplicas.ts"
import type { GroupReport } from "../state/core/ClusterState.ts"
import { knowledgeOf, mayServe } from "../state/core/mayServe.ts"
import type { LastReports } from "../state/lastReports.ts"

const CloseRequest = Schema.Struct({
  ...named,
  token: Schema.Finite,
  /** How long the port stays closed. With 0, it opens again. */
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

/** Runs until the scope closes. Returns undefined if the host has no forwarder. */
export const servePorts = Effect.fnUntraced(function* (
  node: LocalNode,
  reports: LastReports,
  isReplaced: () => boolean
) {
  const { forwarder } = node.host
  if (forwarder === undefined) return undefined
  const [{ self }, { required }] = [yield* Membership, yield* Overrides]
  const ownServing = makeOwnServing(self, node, reports)
  const closed = new Map<string, typeof CloseRequest.Type & { readonly untilMillis: number }>()
  const forward = Effect.fnUntraced(function* (ready: ReadonlyArray<string>) {
    const own = yield* ownServing
    // An agent that has not listed its replicas yet must not close the ports of its predecessor.
    if (own === undefined) return
    const now = yield* monotonicMillis
    for (const [key, { untilMillis }] of closed) if (now >= untilMillis) closed.delete(key)
    const serving = isReplaced() ? [] : own
    yield* forwarder.forward(
      serving.map(({ group, name, port }): GroupPort => {
        if (closed.has(keyOf({ group, name }))) return { group, name, port, action: "drain" }
        return { group, name, port, action: ready.includes(group) ? "open" : "keep" }
      })
    )
  })
  const readyAmong = makeReadiness(node)
  const releaseRecovered = Effect.suspend(() =>
    Effect.forEach(
      [...closed],
      Effect.fnUntraced(function* ([key, one]) {
        if (one.isHung === true && (yield* hasLeader(node, one.group)) && closed.get(key) === one)
          closed.delete(key)
      }),
      { concurrency: "unbounded" }
    )
  )
  yield* Effect.gen(function* () {
    yield* forward([])
    const { ports } = yield* forwarder.status
    const ready = yield* readyAmong(ports.filter(({ isOpen }) => !isOpen).map(({ group }) => group))
    if (ready.length > 0) yield* forward(ready)
    yield* releaseRecovered
  }).pipe(Effect.ignore, Effect.andThen(Effect.sleep("500 millis")), Effect.forever, Effect.forkScoped)
  const closeHere = Effect.fnUntraced(function* (request: typeof CloseRequest.Type) {
    yield* required
    if (node.store.isDeposed(request.token)) return
    const [key, isHung] = [keyOf(request), request.isHung === true]
    // A port that was closed for a planned step stays closed for as long as that step has asked.
    if (isHung && closed.has(key) && closed.get(key)?.isHung !== true) return
    closed.set(key, {
      ...request,
      untilMillis: (yield* monotonicMillis) + (request.forMillis ?? closedMillis)
    })
    yield* forward([])
  })
  const closeAt = yield* delegate(closeCall, (request) => Effect.ignore(closeHere(request)))
  return ((id, request) =>
    Effect.ignore(Effect.timeout(closeAt(id, request), "1 second"))) satisfies ClosePort
})

/**
 * The node's replicas that may serve; undefined until its host has listed them. Each poll and each assignment replaces the node's records, so
 * the report is built anew only then. On a full disk they stay as they are, and its age decides.
 */
const makeOwnServing = (self: string, { ended, store }: LocalNode, { reportOf }: LastReports) => {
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
      : reports.flatMap((one) => servingIn(one, ended.ends))
  })
}

/** The host knows sooner than the report whether a replica is running. While one is rebuilt on its own node, the other one serves. */
const servingIn = ({ replicas }: GroupReport, ends: Ends) => {
  const known = knowledgeOf(replicas, ends)
  return replicas
    .filter((replica) => mayServe({ ...replica, isRunning: true }, known))
    .toSorted((one, other) => Number(other.isRunning) - Number(one.isRunning))
    .flatMap(({ group, name, record }) =>
      record?.port === undefined ? [] : { group, name, port: record.port }
    )
    .slice(0, 1)
}

const hasLeader = ({ engine }: LocalNode, group: string) =>
  (engine.session().groups?.status(group) ?? Effect.undefined).pipe(
    Effect.timeout("1 second"),
    Effect.match({ onSuccess: (status) => status?.leader !== undefined, onFailure: () => false })
  )

/** An engine accepts connections while it is still opening its data, and fails their requests. */
const makeReadiness = (node: LocalNode) => {
  let closedSince = new Map<string, number>()
  return Effect.fnUntraced(function* (closed: ReadonlyArray<string>) {
    const now = yield* monotonicMillis
    closedSince = new Map(closed.map((group) => [group, closedSince.get(group) ?? now]))
    return yield* Effect.filter(
      closed,
      (group) =>
        now - (closedSince.get(group) ?? now) > startMillis ? Effect.succeed(true) : hasLeader(node, group),
      { concurrency: "unbounded" }
    )
  })
}
