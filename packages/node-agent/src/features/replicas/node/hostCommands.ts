/**
 * Carries out the coordinator's requests to this node's host. A request may arrive late or twice, so each is checked
 * against the fencing token and this node's own records. The record is on disk before the host is called.
 */
import type { ReplicaIntent } from "@coterie/rebalancer/replicas"
import { Effect, Fiber } from "effect"

import { formatDuration } from "../../../config/configValues.ts"
import { Failed, Refused, type ReplicaFailure } from "../../../hosting/replicaFailure.ts"
import { decodeLocalStates, toCancelled, toRetired, toStage } from "../model/core/lifecycle/codec.ts"
import { proofByOrder } from "../model/core/lifecycle/mayDelete.ts"
import { obeysStop } from "../model/core/lifecycle/mustStop.ts"
import { acceptsOrder, stateAfterCancel } from "../model/core/lifecycle/orders.ts"
import { markOf } from "../model/core/marks.ts"
import { isSame, keyOf, type Named, without } from "../model/core/Named.ts"
import type { HostCommand } from "../model/nodeCalls.ts"
import type { Records } from "../model/records.ts"
import { configureNew } from "../tenants/applyTenancy.ts"
import { forgetOldest } from "./core/forgetOldest.ts"
import { deleteReplica } from "./deletions.ts"
import type { LocalNode, LocalReplicas } from "./localReplicas.ts"

/**
 * Returns the handler of `hostCall`. It runs one request for each group at a time, and goes on when its caller gives
 * up.
 */
export const makeCommandHandler = Effect.fnUntraced(function* (node: LocalNode, local: LocalReplicas) {
  const scope = yield* Effect.scope
  const busy = new Set<string>()
  const hadMove = new Set<string>()
  return Effect.fnUntraced(function* (request: HostCommand) {
    const { group, order } = request
    const work = Effect.suspend(() => {
      if (busy.has(group))
        return Effect.fail(new Refused({ message: `an earlier call for group ${group} has not returned` }))
      busy.add(group)
      return Effect.ensuring(
        obey(request, node, local, hadMove),
        Effect.sync(() => busy.delete(group))
      )
    })
    const duration = node.settings().hostTimeout
    const late = `${methods[order._tag]} did not return within ${formatDuration(duration)}`
    const fiber = yield* Effect.forkIn(work, scope, { startImmediately: true })
    yield* Effect.timeoutOrElse(Fiber.join(fiber), {
      duration,
      orElse: () => Effect.fail(new Failed({ message: late }))
    })
  })
})

type HostOrder = HostCommand["order"]

const methods: Readonly<Record<HostOrder["_tag"], string>> = {
  Prepare: "prepare()",
  Start: "start()",
  StopLearner: "stop()",
  NoteVote: "the disk",
  Finish: "the disk",
  Cancel: "the disk",
  Retire: "stop()",
  Destroy: "destroy()",
  Stop: "stop()"
}

/** One request, with what its handlers need. */
interface Job extends HostCommand, LocalNode {
  readonly own: Named
  readonly local: LocalReplicas
  readonly record: (change?: (records: Records) => Partial<Records>) => Effect.Effect<void, ReplicaFailure>
}

/**
 * `hadMove` outlasts the records of a move, so that a late `Prepare` cannot begin it again. Each new move has a new
 * name.
 */
const obey = Effect.fnUntraced(function* (
  request: HostCommand,
  node: LocalNode,
  local: LocalReplicas,
  hadMove: Set<string>
) {
  const { group, order, token } = request
  const { store } = node
  const own = { group, name: order.name }
  const job: Job = { ...request, ...node, own, local, record: (change) => store.admit(token, change) }
  yield* job.record()
  const key = keyOf(own)
  const state = decodeLocalStates(store.records())(own)
  if (state._tag === "Joining") forgetOldest(hadMove.add(key))
  else if (order._tag === "Prepare" && hadMove.has(key)) return
  if (!acceptsOrder(state, order)) return
  switch (order._tag) {
    case "Prepare":
      return yield* prepare(job, order)
    case "Start":
      return isHeld(own, store.records()) ? undefined : yield* start(job, order.role)
    case "StopLearner":
      return yield* stop(job, toStage(own, "caughtUp"))
    case "NoteVote":
      return yield* job.record(toStage(own, "voter"))
    case "Finish":
      return yield* job.record((now) => ({ intents: without(now.intents, own) }))
    case "Cancel":
      return yield* job.record(toCancelled(own, stateAfterCancel(state)))
    case "Retire":
      return yield* stop(job, toRetired(own))
    case "Destroy":
      return yield* deleteRetired(job, store.records())
    case "Stop":
      return obeysStop(store.records().records?.find(isSame(own))) ? yield* stop(job, () => ({})) : undefined
  }
})

/** A restore has stopped it, and counts on that. */
const isHeld = (own: Named, { held = [] }: Records): boolean => held.some(isSame(own))

/** The replica as the host lists it now. If a running replica has its address, the host may confuse their data too. */
const find = Effect.fnUntraced(function* ({ local, own }: Job) {
  const all = yield* local.list
  const replica = all.find(isSame(own))
  if (replica === undefined) return yield* new Failed({ message: `list() omits ${own.name} of group ${own.group}` })
  const twin = without(all, own).find(({ isRunning, url }) => isRunning && url === replica.url)
  return twin === undefined
    ? replica
    : yield* new Failed({
        message: `list() gives ${own.name} of group ${own.group} the address of ${twin.name} of group ${twin.group}`
      })
})

const prepare = Effect.fnUntraced(function* (job: Job, { cause, replaces }: Pick<ReplicaIntent, "cause" | "replaces">) {
  const { host, own, record } = job
  yield* record(({ intents }) => ({
    intents: [...without(intents, own), { ...own, replaces, cause, stage: "prepared" }]
  }))
  yield* host.prepare(own.group, own.name, job.spec)
  yield* configureNew(yield* find(job), job.tenancy, job)
})

const start = Effect.fnUntraced(function* (job: Job, role: "learner" | "voter") {
  const { host, local, own, record } = job
  const replica = yield* find(job)
  const { command, hide } = yield* local.planStart(job, role, replica.isRunning)
  // The step after `Prepare` goes by the list, so it may come although that request has failed halfway.
  if (replica.tenancy === undefined) yield* configureNew(replica, job.tenancy, job)
  yield* record(toStage(own, role))
  if (replica.isRunning) yield* host.stop(replica)
  yield* host.start(replica, { role, command }, hide)
  yield* local.noteStart(own)
})

const stop = Effect.fnUntraced(function* (job: Job, change: (records: Records) => Partial<Records>) {
  const replica = yield* find(job)
  yield* job.record(change)
  yield* job.host.stop(replica)
})

const deleteRetired = Effect.fnUntraced(function* (job: Job, records: Records) {
  const { local, marks, own, token } = job
  const replica = yield* find(job)
  if (replica.isRunning) return
  // The host may have been slow, so the token is checked again.
  yield* job.record()
  const differs = markOf(marks.current(), own, "differs") !== undefined
  const proof = proofByOrder(replica, records, { differs, token })
  if (proof !== undefined) yield* deleteReplica(proof, job, local)
})
