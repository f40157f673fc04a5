/**
 * The coordinator's round. The agents' leader runs this loop to give every group its wanted voters.
 *
 * A move takes minutes, and its coordinator may die at any point. So no procedure runs from start to end. Each round
 * builds the status of all groups from the nodes' reports, plans, and starts at most one step for each group. A round
 * follows each change of a report or a decision, and the end of each step. At rest, no group takes a step.
 *
 * Say n1 coordinates, and n3 dies with a voter of `orders`. The reports no longer show the group as settled, so its
 * steps begin to read it. When those readings have missed the voter for `replaceAfter`, the plan names n4, which stores
 * the intent of the move. If n1 dies now, its successor n2 finds that intent in n4's report, and continues the same
 * move.
 *
 * What must hold:
 *
 * - A new coordinator does nothing until it has asked every living member for its report, and has read the drains and
 *   pauses. Otherwise n2 would overlook the move to n4, or move replicas during a pause.
 * - A group has one step at a time (`busy`). A move counts against `movesPerNode` from its first step on, before any
 *   report shows it (`beginning`).
 * - Steps run beside the loop, so a group that hangs does not hold up the round.
 * - Each term starts with an empty memory (`core/TermMemory.ts`), so timers and backoffs start again. Only the times
 *   for which voters have been unreachable survive a new term of the same coordinator. If n3 was also a voter of the
 *   agents, they move its vote to a spare, which begins a new term just when the repairs are due. If those clocks
 *   started again then, every repair would wait for `replaceAfter` a second time.
 */
import { LeaderLease } from "@coterie/election"
import { fewOf } from "@coterie/election/rules"
import { Membership, monotonicMillis } from "@coterie/membership"
import { reportDefect } from "@coterie/membership/internal/keepRunning"
import { Cause, Data, Duration, Effect, Option, Queue, Result, Stream } from "effect"

import { currentAndLostVoters } from "../../../peers/agents/core/ownList.ts"
import { PeerNetwork } from "../../../peers/PeerNetwork.ts"
import { Status } from "../../../runtime/status/Status.ts"
import { Overrides } from "../../drain/Overrides.ts"
import type { Settings } from "../config.ts"
import { isValidCount } from "../model/core/groupIds.ts"
import { encodeEndedIds, voidedIdsOf } from "../model/core/lifecycle/codec.ts"
import { deletedIdsOf } from "../model/core/lifecycle/endedIds.ts"
import type { EndedIds } from "../model/RegistryEntry.ts"
import type { CheckedHost } from "../node/checkedHost.ts"
import { endedIdsMax } from "../node/EndedGroups.ts"
import type { MeasureAt } from "../node/measureRoundTrips.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import { makePortClaims } from "../operations/assignPorts.ts"
import { makeRegistryKeeper } from "../operations/keepRegistry.ts"
import type { ActiveRound } from "../reconciler/GroupTools.ts"
import { makeRecordKeeper } from "../reconciler/keepRecords.ts"
import { loopMetrics, makeGauges } from "../reconciler/recordStep.ts"
import type { ReclaimAt } from "../reconciler/serveReclaims.ts"
import type { StepAt } from "../reconciler/stepInGroup.ts"
import { crashedStep, takeStep } from "../reconciler/takeStep.ts"
import { openRegistry, type Registry, type RegistryNotes } from "../registry/Registry.ts"
import type { Round } from "../scheduler/core/Round.ts"
import type { Task } from "../scheduler/core/selectTasks.ts"
import { followRoundTrips } from "../scheduler/followRoundTrips.ts"
import { makePlacer, makePlanner } from "../scheduler/makePlanner.ts"
import { collectReports, isGone } from "../state/collectReports.ts"
import type { ClusterState } from "../state/core/ClusterState.ts"
import { backOff, type ProgressLimits, type UnreachableVoters } from "../state/core/GroupProgress.ts"
import { groupStatuses } from "../state/core/groupStatus.ts"
import { withoutDeleted } from "../state/core/tombstones.ts"
import { nodeStatuses } from "../state/nodeStatuses.ts"
import { type Decisions, readDecisions } from "../state/readDecisions.ts"
import { claimTasks, forgetSettled, newMemory, rememberStep, untilDue } from "./core/TermMemory.ts"
import { makeRebuilder } from "./startRebuilds.ts"
import { makeReclaimer } from "./startReclaims.ts"

export interface CoordinatorOptions {
  readonly nodes: NodeCalls & { readonly step: StepAt }
  readonly reclaimAt: ReclaimAt
  readonly measureAt: MeasureAt
  readonly host: CheckedHost
  readonly settings: Settings
  /** Undefined unless the host can found groups. */
  readonly notes?: RegistryNotes | undefined
  /** By group. The caller keeps it from one term to the next. */
  readonly unreachableVoters: Map<string, UnreachableVoters>
  /** Receives each round, or what the coordinator must learn before it can make one. */
  readonly publish: (state: ActiveRound | string) => void
}

/** Changes that arrive within this time share a round. */
const roundGap = Duration.millis(50)

/** Runs until it is interrupted. */
export const coordinate = Effect.fnUntraced(
  function* (options: CoordinatorOptions) {
    const { self } = yield* Membership
    const changed = yield* Queue.sliding<void>(1)
    const term = yield* beginTerm(options, Queue.offer(changed, undefined))
    const round = Effect.flatMap(planRound(term), (planned) => startWork(term, planned))
    const waitFor = ({ missing }: NotReady) =>
      Effect.as(
        Effect.sync(() => options.publish(`the coordinator ${self} is waiting for ${missing}`)),
        1000
      )
    for (;;) {
      const millis = yield* loopMetrics.iteration(round).pipe(Effect.catch(waitFor))
      yield* Effect.sleep(roundGap)
      const millisMax = 2 * Duration.toMillis(options.settings().interval)
      yield* Effect.timeoutOption(Queue.take(changed), Math.min(millis, millisMax))
    }
  },
  Effect.scoped,
  loopMetrics.whileRunning
)

type Term = Effect.Success<ReturnType<typeof beginTerm>>

/** Starts what runs for the whole of a coordinator's term. */
const beginTerm = Effect.fnUntraced(function* (options: CoordinatorOptions, wake: Effect.Effect<unknown>) {
  const { host, nodes, settings } = options
  const { self } = yield* Membership
  const lease = Option.getOrUndefined(yield* Effect.serviceOption(LeaderLease))
  if (lease?.continues === undefined) options.unreachableVoters.clear()
  const token = lease?.token
  const stored = lease && (yield* Effect.provideService(registryOnceOpen(options, self), LeaderLease, lease))
  const deleted = stored && (() => deletedIn(stored))
  const { claimPort, ports } = makePortClaims(stored?.entries ?? new Map(), host)
  const reports = yield* collectReports({ nodes, token, settings, deleted, ports, onChange: wake })
  const roundTrips = yield* followRoundTrips(options, reports, wake)
  const wanted = yield* followWanted(host, settings, wake)
  yield* Effect.forkScoped(Stream.runForEach((yield* Overrides).changes, () => wake))
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(nodes.marks.nextChange, wake)))
  const memory = newMemory(options.unreachableVoters)
  const records = yield* makeRecordKeeper({ identities: memory.identities, reports, token, wake })
  const forget = (group: string) => Effect.suspend(() => Effect.as(wake, memory.progressByGroup.delete(group)))
  const registry =
    stored && (yield* makeRegistryKeeper({ stored, bootstraps: memory.bootstraps, claimPort, forget, wake }))
  const plan = makePlanner()
  const placer = makePlacer()
  const setGauges = yield* makeGauges
  const rebuild = yield* makeRebuilder(memory.refusedRebuilds)
  const reclaim = makeReclaimer(options.reclaimAt, memory.busy, wake)
  const sources = { reports, roundTrips, stored, wanted }
  const workers = { placer, plan, rebuild, reclaim, records, registry, setGauges }
  return { ...options, ...sources, ...workers, memory, token, wake }
})

/** Undefined unless the host can found groups. */
const registryOnceOpen = Effect.fnUntraced(function* ({ notes, publish }: CoordinatorOptions, self: string) {
  if (notes === undefined) return undefined
  const waiting = `the coordinator ${self} is waiting for the registry of groups`
  publish(`${waiting}, which each new coordinator first reads from a majority of the agents' voters`)
  const opened = yield* Effect.result(openRegistry(notes))
  if (Result.isSuccess(opened)) return opened.success
  publish(`${waiting}: ${opened.failure.message}`)
  return yield* Effect.never
})

const deletedIn = ({ entries }: Registry): EndedIds => {
  // A request has room for only so many, so each group's latest come first.
  const voidedIds = [...entries.values()]
    .flatMap(({ group }) => Array.from(voidedIdsOf(group).toReversed().entries()))
    .toSorted(([one], [other]) => one - other)
    .slice(0, endedIdsMax)
    .map(([, id]) => id)
  return encodeEndedIds(deletedIdsOf([...entries.values()].flatMap(({ deletions = [] }) => deletions)), voidedIds)
}

/** The coordinator must learn `missing` before it may act. */
class NotReady extends Data.TaggedError("NotReady")<{ readonly missing: string }> {}

/** The first half of a round. */
const planRound = Effect.fnUntraced(function* (term: Term) {
  const { memory, plan, reports, roundTrips, settings } = term
  const { members, self } = yield* Membership
  const { agents } = yield* PeerNetwork
  memory.hasAskedAll ||= (yield* members).every((member) => isGone(member) || reports.contacts.has(member.id))
  if (!memory.hasAskedAll) return yield* new NotReady({ missing: "the nodes' reports" })
  const wanted = term.wanted()
  if (wanted === undefined) return yield* new NotReady({ missing: "its host's wanted()" })
  const decisions = yield* Effect.mapError(
    readDecisions,
    ({ message }) => new NotReady({ missing: `the drains and pauses (${message})` })
  )
  const retired = yield* (yield* Status).retiredMembers
  const readCluster = clusterStateOf(term, wanted.groups, decisions, retired)
  const now = yield* monotonicMillis
  const state = yield* readCluster
  // A copy, so that a move stays visible between the end of its first step and the next round.
  const beginning = new Map(memory.beginning)
  const cluster = { ...state, groups: groupStatuses(state), beginning, roundTrips: yield* roundTrips }
  const round: Round = {
    coordinator: self,
    agentVoters: currentAndLostVoters(agents.current().list).filter((id) => !retired.includes(id)),
    cluster,
    plan: plan(cluster),
    policy: { ...settings(), isPaused: decisions.isPaused, unreadable: decisions.unreadable },
    wantedProblem: wanted.problem,
    refusedRebuilds: memory.refusedRebuilds,
    now
  }
  const forgotten = forgetSettled(round, memory)
  const tasks = claimTasks(round, memory, forgotten)
  for (const { group, planned } of tasks) if (planned !== undefined) beginning.set(group, planned)
  return { round, tasks, readCluster, hasForgotten: forgotten.size > 0 }
})

/** Each run takes the latest reports, so a step can see what has changed since its round. */
const clusterStateOf = Effect.fnUntraced(function* (
  { memory, nodes: { ends, marks }, reports: { contacts }, settings, stored, token }: Term,
  byHost: ClusterState["wanted"],
  decisions: Decisions,
  retired: ReadonlyArray<string>
) {
  const { backoffs, earlier, bootstraps, identities, progressByGroup } = memory
  const members = yield* (yield* Membership).members
  for (const { id } of members) earlier.add(id)
  for (const { knownNodes = [] } of contacts.values()) for (const id of knownNodes) earlier.add(id)
  const listed = [...(stored?.entries ?? [])].filter(([name]) => !byHost.has(name))
  const deleting = listed.flatMap(([name, { deletions }]) => (deletions ? [[name, deletions] as const] : []))
  const counts = listed.flatMap(([name, { group }]) => (group ? [[name, group.replicas] as const] : []))
  const nodes = nodeStatuses({ members, earlier, contacts, backoffs, decisions, now: yield* monotonicMillis })
  return {
    nodes: new Map([...nodes].map(([id, node]) => [id, withoutDeleted(node, deleting)])),
    wanted: counts.length === 0 ? byHost : new Map([...byHost, ...counts]),
    entries: stored && new Map(listed),
    bootstraps,
    retired,
    ends,
    marks: marks.current(),
    progressByGroup,
    identities,
    token,
    replaceMillis: Duration.toMillis(settings().replaceAfter)
  } satisfies ClusterState
})

/** The second half of a round. Returns the ms until the next round is due. */
const startWork = Effect.fnUntraced(function* (
  term: Term,
  { hasForgotten, readCluster, round, tasks }: Effect.Success<ReturnType<typeof planRound>>
) {
  const { memory, nodes, placer, records, registry, reports, token, wake } = term
  const tools = { nodes, reports, records, token, cluster: readCluster, placer, registry: registry?.keeper }
  const active = { ...round, tools }
  term.publish(active)
  yield* records.afterRound(round.cluster)
  if (registry !== undefined) yield* registry.afterRound(active, memory.busy)
  for (const task of tasks) yield* Effect.forkScoped(Effect.andThen(runTask(task, active, term), wake))
  yield* Effect.all([term.rebuild(active), term.reclaim(active), term.setGauges(round)])
  return hasForgotten ? 0 : untilDue(memory, round.now)
})

const runTask = Effect.fnUntraced(function* (task: Task, { cluster, tools }: ActiveRound, { memory, settings }: Term) {
  const { backoffs, beginning, busy } = memory
  const limits = Effect.map(monotonicMillis, (now) => limitsOf(settings(), now))
  const avoid = (node: string, problem: string) =>
    Effect.flatMap(limits, (at) => {
      backoffs.set(node, backOff(backoffs.get(node), problem, at))
      return loopMetrics.failed("host")
    })
  const result = yield* takeStep(task, { ...tools, onHostFailure: avoid }).pipe(
    // Otherwise the group would stay busy until the next term.
    Effect.catchDefect((defect) =>
      Effect.as(reportDefect("replicas", Cause.die(defect)), crashedStep(task, cluster, defect))
    )
  )
  const blamed = rememberStep(memory, task.group, result, yield* limits)
  if (result.failure !== undefined) yield* loopMetrics.failed("step")
  for (const { node, problem } of blamed) yield* avoid(node, problem)
  busy.delete(task.group)
  beginning.delete(task.group)
})

/** Only readings show how long a voter has been unreachable, so several of them fit within `replaceAfter`. */
const limitsOf = ({ giveUpAfter, interval, replaceAfter }: ReturnType<Settings>, now: number): ProgressLimits => ({
  now,
  pollMillis: Math.min(Duration.toMillis(interval), Duration.toMillis(replaceAfter) / 2, 20_000),
  giveUpMillis: Duration.toMillis(giveUpAfter)
})

/** The number of replicas by group. After a failure it is the last list that the host gave, or empty. */
interface WantedGroups {
  readonly groups: ReadonlyMap<string, number>
  readonly problem: string | undefined
}

/**
 * Asks the coordinator's host in each interval for the groups that should exist, until the scope closes. Returns a
 * function that gives the latest result, or undefined before the first.
 */
const followWanted = Effect.fnUntraced(function* (
  host: CheckedHost,
  settings: Settings,
  onResult: Effect.Effect<unknown>
) {
  let wanted: WantedGroups | undefined
  const ask = Effect.gen(function* () {
    const result = yield* Effect.result(host.wanted)
    if (Result.isFailure(result)) {
      wanted = { groups: wanted?.groups ?? new Map(), problem: result.failure.message }
      yield* loopMetrics.failed("wanted")
    } else {
      const valid = result.success.filter(({ replicas }) => isValidCount(replicas))
      const wrong = result.success
        .filter(({ replicas }) => !isValidCount(replicas))
        .map(({ group, replicas }) => `${replicas} for ${group}`)
      wanted = {
        groups: new Map(valid.map(({ group, replicas }) => [group, replicas])),
        problem: wrong.length === 0 ? undefined : `wanted() must give 3 to 15 replicas, not ${fewOf(wrong)}`
      }
    }
    yield* onResult
    yield* Effect.sleep(settings().interval)
  })
  yield* Effect.forkScoped(Effect.forever(ask))
  return () => wanted
})
