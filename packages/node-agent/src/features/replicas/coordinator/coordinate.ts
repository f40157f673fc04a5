/** The agents' leader runs this loop. Each round builds the status of all groups from the nodes' reports, plans moves, and starts the next steps. */
import { LeaderLease } from "@coterie/election"
import { Membership, monotonicMillis } from "@coterie/membership"
import { nodeOfReplica } from "@coterie/rebalancer/replicas"
import { Duration, Effect, Option, Queue, Result, Stream } from "effect"

import { shortDuration } from "../../../core/shortDuration.ts"
import { currentAndLostVoters } from "../../../runtime/agents/core/ownList.ts"
import { PeerNetwork } from "../../../runtime/cluster/PeerNetwork.ts"
import { Status } from "../../../runtime/status/Status.ts"
import { Overrides } from "../../drain/Overrides.ts"
import type { Settings } from "../config.ts"
import { deletedIdsOf } from "../model/core/groupIds.ts"
import type { GroupIdentity } from "../model/records.ts"
import type { EndedIds, RegistryEntry } from "../model/RegistryEntry.ts"
import type { CheckedHost } from "../node/checkedHost.ts"
import { endedIdsMax } from "../node/EndedGroups.ts"
import type { MeasureAt } from "../node/measureRoundTrips.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import { makePortClaims } from "../operations/assignPorts.ts"
import { makeRegistryKeeper } from "../operations/keepRegistry.ts"
import type { ActiveRound, GroupTools } from "../reconciler/GroupTools.ts"
import { makeRecordKeeper } from "../reconciler/keepRecords.ts"
import { loopMetrics, makeGauges } from "../reconciler/recordStep.ts"
import type { ReclaimAt } from "../reconciler/serveReclaims.ts"
import type { StepAt } from "../reconciler/stepInGroup.ts"
import { takeStep } from "../reconciler/takeStep.ts"
import { openRegistry, type Registry, type RegistryNotes } from "../registry/Registry.ts"
import type { PlannedMove, Round } from "../scheduler/core/Round.ts"
import { isDefragmenting } from "../scheduler/core/selectReclaims.ts"
import { selectTasks, type Task } from "../scheduler/core/selectTasks.ts"
import { followRoundTrips } from "../scheduler/followRoundTrips.ts"
import { makePlacer, makePlanner } from "../scheduler/makePlanner.ts"
import { collectReports, isGone, type Reports } from "../state/collectReports.ts"
import { type Bootstrap, type ClusterState, isBootstrapping } from "../state/core/ClusterState.ts"
import {
  afterStep,
  backOff,
  type Backoff,
  blamedReplicas,
  type GroupProgress,
  isCopying,
  patienceAfter,
  type ProgressLimits,
  type Silences
} from "../state/core/GroupProgress.ts"
import { groupStatuses } from "../state/core/groupStatus.ts"
import { withoutDeleted } from "../state/core/tombstones.ts"
import { nodeStatuses } from "../state/nodeStatuses.ts"
import { type Decisions, readDecisions } from "../state/readDecisions.ts"
import { followWanted } from "./followWanted.ts"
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
  /** By group. It outlasts a term, because each move of a vote begins a new one, just when the repairs are due. */
  readonly silences: Map<string, Silences>
  /** Receives each round, or what the coordinator must learn before it can make one. */
  readonly publish: (state: ActiveRound | string) => void
}

/** What one term of a coordinator keeps in memory. */
interface Memory {
  readonly progressByGroup: Map<string, GroupProgress>
  readonly backoffs: Map<string, Backoff>
  /** For the groups whose last copy was given up, the multiple of `giveUpAfter` that the next one gets. */
  readonly patience: Map<string, number>
  readonly identities: Map<string, GroupIdentity>
  readonly bootstraps: Map<string, Bootstrap>
  /** Every node that membership has listed, here or at another agent. */
  readonly earlier: Set<string>
  /** The groups whose step is running, and the moves that those steps begin. */
  readonly busy: Set<string>
  readonly beginning: Map<string, PlannedMove>
  readonly refusedRebuilds: Map<string, string>
}

/** Changes that arrive within this time share a round. */
const roundGap = Duration.millis(50)

/** Runs until it is interrupted. */
export const coordinate = Effect.fnUntraced(
  function* (options: CoordinatorOptions) {
    const { self } = yield* Membership
    const lease = Option.getOrUndefined(yield* Effect.serviceOption(LeaderLease))
    if (lease?.continues === undefined) options.silences.clear()
    const changed = yield* Queue.sliding<void>(1)
    const round = yield* makeRound(options, Queue.offer(changed, undefined))
    const waitFor = (missing: string) =>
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

/** Starts what runs for the whole of a coordinator's term. */
const beginTerm = Effect.fnUntraced(function* (options: CoordinatorOptions, wake: Effect.Effect<unknown>) {
  const { host, nodes, settings } = options
  const { self } = yield* Membership
  const lease = Option.getOrUndefined(yield* Effect.serviceOption(LeaderLease))
  const token = lease?.token
  const stored = lease && (yield* Effect.provideService(registryOnceOpen(options, self), LeaderLease, lease))
  const deleted = stored && (() => deletedIn(stored))
  const { claimPort, ports } = makePortClaims(stored?.entries ?? new Map(), host)
  const reports = yield* collectReports({ nodes, token, settings, deleted, ports, onChange: wake })
  const roundTrips = yield* followRoundTrips(options, reports, wake)
  const wanted = yield* followWanted(host, settings, wake)
  yield* Effect.forkScoped(Stream.runForEach((yield* Overrides).changes, () => wake))
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(nodes.marks.nextChange, wake)))
  const memory = noMemory()
  const records = yield* makeRecordKeeper({ identities: memory.identities, reports, token, wake })
  const forget = (group: string) =>
    Effect.suspend(() => Effect.as(wake, memory.progressByGroup.delete(group)))
  const registry =
    stored && (yield* makeRegistryKeeper({ stored, bootstraps: memory.bootstraps, claimPort, forget, wake }))
  return { memory, records, registry, reports, roundTrips, stored, token, wanted }
})

/** A round returns the ms until the next step is due, or fails with what the coordinator must learn before it may act. */
const makeRound = Effect.fnUntraced(function* (options: CoordinatorOptions, wake: Effect.Effect<unknown>) {
  const { nodes, publish, settings } = options
  const [{ members, self }, { agents }] = [yield* Membership, yield* PeerNetwork]
  const parts = yield* beginTerm(options, wake)
  const { memory, records, registry, reports, roundTrips, stored, token, wanted } = parts
  const [plan, setGauges] = [makePlanner(), yield* makeGauges]
  const rebuild = yield* makeRebuilder(memory.refusedRebuilds)
  const [placer, reclaim] = [makePlacer(), makeReclaimer(options.reclaimAt, memory.busy, wake)]
  let hasHeardAll = false
  return Effect.gen(function* () {
    hasHeardAll ||= (yield* members).every((member) => isGone(member) || reports.contacts.has(member.id))
    const known = wanted()
    if (!hasHeardAll || known === undefined)
      return yield* Effect.fail(hasHeardAll ? "its host's wanted()" : "the nodes' reports")
    const decisions = yield* Effect.mapError(
      readDecisions,
      ({ message }) => `the drains and pauses (${message})`
    )
    const retired = yield* (yield* Status).retiredMembers
    const latest = clusterStateOf(
      { memory, reports, decisions, settings, retired, all: stored?.entries, calls: nodes },
      known.groups
    )
    const [now, from] = [yield* monotonicMillis, yield* latest]
    // A copy, so that a move stays visible between the end of its first step and the next round.
    const beginning = new Map(memory.beginning)
    const cluster = { ...from, groups: groupStatuses(from), beginning, roundTrips: yield* roundTrips }
    const round: Round = {
      coordinator: self,
      agentVoters: currentAndLostVoters(agents.current().list).filter((id) => !retired.includes(id)),
      cluster,
      plan: plan(cluster),
      policy: { ...settings(), isPaused: decisions.isPaused, unreadable: decisions.unreadable },
      wantedProblem: known.problem,
      refusedRebuilds: memory.refusedRebuilds,
      now
    }
    const forgotten = forgetSettled(round, memory)
    const tasks = claimTasks(round, memory, forgotten)
    for (const { group, planned } of tasks) if (planned !== undefined) beginning.set(group, planned)
    const tools = { nodes, reports, records, token, cluster: latest, placer, registry: registry?.keeper }
    const term = { ...round, tools }
    publish(term)
    yield* records.afterRound(cluster)
    if (registry !== undefined) yield* registry.afterRound(term, memory.busy)
    for (const task of tasks)
      yield* Effect.forkScoped(Effect.andThen(runTask(task, tools, memory, options), wake))
    yield* Effect.all([rebuild(term), reclaim(term), setGauges(round)])
    return forgotten.size > 0 ? 0 : untilDue(memory, now)
  })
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

const deletedIn = ({ entries }: Registry): EndedIds => ({
  ...deletedIdsOf([...entries.values()].flatMap(({ deletions = [] }) => deletions)),
  // A request has room for only so many, so each group's latest come first.
  voided: [...entries.values()]
    .flatMap(({ group }) => Array.from((group?.voided ?? []).toReversed().entries()))
    .toSorted(([one], [other]) => one - other)
    .slice(0, endedIdsMax)
    .map(([, id]) => id)
})

const noMemory = (): Memory => ({
  progressByGroup: new Map(),
  backoffs: new Map(),
  patience: new Map(),
  identities: new Map(),
  bootstraps: new Map(),
  earlier: new Set(),
  busy: new Set(),
  beginning: new Map(),
  refusedRebuilds: new Map()
})

interface Inputs {
  readonly memory: Memory
  readonly reports: Reports
  readonly decisions: Decisions
  readonly settings: Settings
  readonly retired: ReadonlyArray<string>
  readonly calls: NodeCalls
  /** The registry. */
  readonly all: ReadonlyMap<string, RegistryEntry> | undefined
}

const clusterStateOf = Effect.fnUntraced(function* (
  { all, calls: { ends, marks }, memory, decisions, reports: { contacts }, retired, settings }: Inputs,
  byHost: ClusterState["wanted"]
) {
  const { backoffs, earlier, bootstraps, identities, progressByGroup } = memory
  const members = yield* (yield* Membership).members
  for (const { id } of members) earlier.add(id)
  for (const { knownNodes = [] } of contacts.values()) for (const id of knownNodes) earlier.add(id)
  const listed = [...(all ?? [])].filter(([name]) => !byHost.has(name))
  const deleting = listed.flatMap(([name, { deletions }]) => (deletions ? [[name, deletions] as const] : []))
  const counts = listed.flatMap(([name, { group }]) => (group ? [[name, group.replicas] as const] : []))
  const nodes = nodeStatuses({ members, earlier, contacts, backoffs, decisions, now: yield* monotonicMillis })
  return {
    nodes: new Map([...nodes].map(([id, node]) => [id, withoutDeleted(node, deleting)])),
    wanted: counts.length === 0 ? byHost : new Map([...byHost, ...counts]),
    entries: all && new Map(listed),
    bootstraps,
    retired,
    ends,
    marks: marks.current(),
    progressByGroup,
    identities,
    replaceMillis: Duration.toMillis(settings().replaceAfter)
  } satisfies ClusterState
})

const claimTasks = (
  { cluster, now, plan, policy }: Round,
  { beginning, busy }: Memory,
  skipped: ReadonlySet<string>
) => {
  const tasks = selectTasks(cluster, plan, policy, { busy, now }).filter(
    ({ group }) => !skipped.has(group) && !isBootstrapping(group, cluster) && !isDefragmenting(group, cluster)
  )
  for (const { group, planned } of tasks) {
    busy.add(group)
    if (planned !== undefined) beginning.set(group, planned)
  }
  return tasks
}

/** A group is read no more once the reports show what its last reading did. Returns the groups that were forgotten. */
const forgetSettled = ({ now, cluster }: Round, { busy, progressByGroup }: Memory): ReadonlySet<string> => {
  const forgotten = new Set<string>()
  for (const [name, { dueAt, hadPlan, kind }] of progressByGroup) {
    const group = cluster.groups.get(name)
    const isAtRest = group?.isSettled === true && kind === "Rest" && (!hadPlan || now >= dueAt)
    if (!busy.has(name) && (isAtRest || group?.wanted === undefined)) forgotten.add(name)
  }
  for (const name of forgotten) progressByGroup.delete(name)
  return forgotten
}

/** A step that is overdue waits for a running one, whose end wakes the loop. */
const untilDue = ({ busy, progressByGroup }: Memory, now: number): number =>
  [...progressByGroup].reduce(
    (least, [group, { dueAt }]) => (busy.has(group) || dueAt <= now ? least : Math.min(least, dueAt - now)),
    Infinity
  )

const runTask = Effect.fnUntraced(function* (
  task: Task,
  tools: GroupTools,
  { backoffs, beginning, busy, patience, progressByGroup }: Memory,
  { settings, silences }: CoordinatorOptions
) {
  const { group } = task
  const limits = Effect.map(monotonicMillis, (now) => limitsOf(settings(), now))
  const avoid = (node: string, problem: string) =>
    Effect.flatMap(limits, (at) => {
      backoffs.set(node, backOff(backoffs.get(node), problem, at))
      return loopMetrics.failed("host")
    })
  const result = yield* takeStep(task, { ...tools, onHostFailure: avoid })
  const before = progressByGroup.get(group)
  const [factor, usual] = [patience.get(group) ?? 1, yield* limits]
  const giveUpMillis = factor * usual.giveUpMillis
  const progress = afterStep(before, result, { ...usual, giveUpMillis }, silences.get(group))
  const next = patienceAfter(factor, before, progress)
  if (next > 1) patience.set(group, next)
  else patience.delete(group)
  progressByGroup.set(group, progress)
  if (progress.silentSince.size > 0) silences.set(group, progress)
  else silences.delete(group)
  if (result.failure !== undefined) yield* loopMetrics.failed("step")
  for (const name of blamedReplicas(before, progress)) {
    const givenUp = `the move of ${group} was given up at "${result.summary}"`
    const cause = result.replicas.find((replica) => replica.name === name)?.problem
    const slow = `, after ${shortDuration(giveUpMillis)} without progress; the next attempt gets ${shortDuration(next * usual.giveUpMillis)}, and a slow copy may need a higher replicas.giveUpAfter`
    const why = cause === undefined ? (isCopying(progress.step) ? slow : "") : `: ${cause}`
    yield* avoid(nodeOfReplica(name, new Set()) ?? name, `${givenUp}${why}`)
  }
  busy.delete(group)
  beginning.delete(group)
})

/** A voter's silence is measured by readings, so they come several times within `replaceAfter`. */
const limitsOf = (
  { giveUpAfter, interval, replaceAfter }: ReturnType<Settings>,
  now: number
): ProgressLimits => ({
  now,
  pollMillis: Math.min(Duration.toMillis(interval), Duration.toMillis(replaceAfter) / 2, 20_000),
  giveUpMillis: Duration.toMillis(giveUpAfter)
})
