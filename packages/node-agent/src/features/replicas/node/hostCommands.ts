/**
 * Carries out the coordinator's requests to this node's host. A request may arrive late or twice, so each is checked
 * against the fencing token and this node's own records. The record is on disk before the host is called.
 */
import type { ReplicaIntent } from "@coterie/rebalancer/replicas"
import { Effect, Fiber } from "effect"

import { formatDuration } from "../../../config/configValues.ts"
import { Failed, Refused, type ReplicaFailure } from "../../../runtime/replicaFailure.ts"
import { markOf } from "../model/core/marks.ts"
import { isSame, type Named, without } from "../model/core/membershipRecord.ts"
import type { HostCommand } from "../model/nodeCalls.ts"
import type { Records } from "../model/records.ts"
import { configureNew } from "../tenants/applyTenancy.ts"
import { forgetOldest } from "./core/forgetOldest.ts"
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
interface Job extends HostCommand, Pick<LocalNode, "cas" | "host" | "marks"> {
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
  { cas, host, marks, store }: LocalNode,
  local: LocalReplicas,
  hadMove: Set<string>
) {
  const { group, order, token } = request
  const own = { group, name: order.name }
  const job: Job = {
    ...request,
    own,
    cas,
    host,
    marks,
    local,
    record: (change) => store.admit(token, change)
  }
  yield* job.record()
  const key = `${group} ${order.name}`
  const stage = localStageOf(own, store.records())
  if (moving.includes(stage)) forgetOldest(hadMove.add(key))
  else if (order._tag === "Prepare" && hadMove.has(key)) return
  // The next report tells the coordinator what holds.
  if (!stagesFor(order).includes(stage)) return
  const retire = (mayRun?: boolean) => (now: Records) => ({
    intents: without(now.intents, own),
    retired: [...without(now.retired, own), { ...own, mayRun }]
  })
  switch (order._tag) {
    case "Prepare":
      return yield* prepare(job, order)
    case "Start":
      return isHeld(own, store.records()) ? undefined : yield* start(job, order.role)
    case "StopLearner":
      return yield* stop(job, atStage(own, "caughtUp"))
    case "NoteVote":
      return yield* job.record(atStage(own, "voter"))
    case "Finish":
      return yield* job.record((now) => ({ intents: without(now.intents, own) }))
    case "Cancel":
      // The replica may have got its vote since the last recorded stage, so only a later reading can justify its stop.
      return yield* job.record(retire(stage !== "prepared"))
    case "Retire":
      return yield* stop(job, retire())
    case "Destroy":
      return yield* destroy(job, store.records())
    case "Stop":
      return yield* stopIfDoubtful(job, store.records())
  }
})

/** A restore has stopped it, and counts on that. */
const isHeld = (own: Named, { held = [] }: Records): boolean => held.some(isSame(own))

const atStage =
  (own: Named, stage: ReplicaIntent["stage"]) =>
  ({ intents, retired }: Records) => {
    const intent = intents.find(isSame(own))
    return {
      intents: intent === undefined ? intents : [...without(intents, own), { ...intent, stage }],
      retired: without(retired, own)
    }
  }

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
  yield* record(atStage(own, role))
  if (replica.isRunning) yield* host.stop(replica)
  yield* host.start(replica, { role, command }, hide)
  yield* local.noteStart(own)
})

const stop = Effect.fnUntraced(function* (job: Job, change: (records: Records) => Partial<Records>) {
  const replica = yield* find(job)
  yield* job.record(change)
  yield* job.host.stop(replica)
})

/** A later recovery may have chosen this replica. */
const stopIfDoubtful = (job: Job, { records = [] }: Records) =>
  records.find(isSame(job.own))?.isDoubtful === true ? stop(job, () => ({})) : Effect.void

const destroy = Effect.fnUntraced(function* (job: Job, { records: before = [] }: Records) {
  const { host, local, own, record } = job
  const replica = yield* find(job)
  if (replica.isRunning) return
  // The host may have been slow, so the token is checked again.
  yield* record()
  const isDiscarded = before.find(isSame(own))?.identity?.discarded.includes(own.name) === true
  yield* host.destroy(replica, { isReplaced: !isDiscarded && !markOf(job.marks.current(), own, "differs") })
  const left = yield* local.list
  if (left.some(isSame(own))) return yield* new Failed({ message: `list() still shows ${own.name} after destroy()` })
  yield* record(({ admitted, records = [], retired }) => ({
    records: without(records, own),
    retired: retired.filter((one) => left.some(isSame(one))),
    admitted: admitted.filter((one) => left.some(({ group }) => group === one.group))
  }))
})

/** Where a replica stands in this node's records. `plain`: it has none, like any voter. */
type LocalStage = ReplicaIntent["stage"] | "retired" | "plain"

const localStageOf = (own: Named, { intents, retired }: Records): LocalStage =>
  intents.find(isSame(own))?.stage ?? (retired.some(isSame(own)) ? "retired" : "plain")

const moving: ReadonlyArray<LocalStage> = ["prepared", "learner", "caughtUp", "voter"]

/** A move's stages only go forward, and only a replica without a move may be stopped for good. */
const stagesFor = (order: HostOrder): ReadonlyArray<LocalStage> => {
  switch (order._tag) {
    case "Prepare":
      return ["plain", "prepared"]
    case "Start":
      return order.role === "learner" ? ["prepared", "learner"] : ["learner", "caughtUp", "voter", "retired"]
    case "StopLearner":
    case "NoteVote":
      return ["learner"]
    case "Finish":
    case "Cancel":
      return moving
    case "Retire":
      return ["plain", "retired"]
    case "Destroy":
      return ["retired"]
    case "Stop":
      return [...moving, "plain", "retired"]
  }
}
