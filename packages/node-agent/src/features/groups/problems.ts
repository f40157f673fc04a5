/** Watches the groups, and reports what is wrong with the agents beside them. */
import { Membership } from "@coterie/membership"
import { Duration, Effect, Option } from "effect"

import { CurrentConfig } from "../../config/CurrentConfig.ts"
import type { GroupsSeen } from "../../engines/core/chooseReadings.ts"
import { EngineHealth, type EngineReport } from "../../engines/EngineHealth.ts"
import { type PolledGroup, type PolledReplica, replicaKey } from "../../engines/groups/core/polledGroups.ts"
import { groupsReading, replicasById } from "../../engines/groups/groupsReading.ts"
import type { PeerNetwork } from "../../peers/PeerNetwork.ts"
import type { AgentElection } from "../../runtime/election/AgentElection.ts"
import { missingLeader } from "../../runtime/election/missingLeader.ts"
import { OpenEngines } from "../../runtime/engines/OpenEngines.ts"
import type { EventLog } from "../../runtime/events/EventLog.ts"
import type { Checked } from "../../runtime/status/core/problemChanges.ts"
import type { FindingSource } from "../../runtime/status/FindingSource.ts"
import { Status } from "../../runtime/status/Status.ts"
import { checkAgents } from "./checkAgents.ts"
import type { ClusterView } from "./core/clusterView.ts"
import { countEarlyChecks, faultsIn, restAfterCheck } from "./core/watchPace.ts"
import { Groups } from "./Groups.ts"
import { groupLeaderRecorder } from "./history/recordLeaders.ts"
import { makeGroupMetrics } from "./observe/groupMetrics.ts"
import { asOfObservations } from "./reports/storeReport.ts"

/** The source of these problems. It also gives `EngineHealth` the groups of these engines, as it observes them anyway. */
export const groupProblems = Effect.fnUntraced(function* (engines: Parameters<typeof groupsByEngine>[1]) {
  const services = yield* Effect.context<
    AgentElection | CurrentConfig | EngineHealth | EventLog | Groups | Membership | OpenEngines | PeerNetwork | Status
  >()
  const { observer } = yield* Groups
  const health = yield* EngineHealth
  let last: ClusterView | undefined
  const remember = (view: ClusterView) => Effect.sync(() => void (last = view))
  const fresh = observer.noteUserRequest.pipe(Effect.andThen(observer.situation), Effect.tap(remember))
  const known = Effect.suspend(() => (last === undefined ? observer.known : Effect.succeed(last)))
  const byEngine = Effect.map((view: ClusterView) => groupsByEngine(view, engines))
  yield* health.setGroups({ fresh: byEngine(fresh), known: byEngine(known) })
  const read = Effect.gen(function* () {
    const [view, reports] = yield* Effect.all([fresh, health.fresh], { concurrency: 2 })
    const { findings } = yield* diagnoseAgents(view, reports)
    return { findings, asOf: yield* asOfObservations(view.observations) }
  })
  return {
    read: Effect.provideContext(read, services),
    watch: (report) => Effect.provideContext(watchGroups(report, remember), services)
  } satisfies FindingSource
})

const diagnoseAgents = Effect.fnUntraced(function* (view: ClusterView, reports: ReadonlyArray<EngineReport>) {
  const status = yield* Status
  return checkAgents(view, {
    self: (yield* Membership).self,
    readings: reports.map(({ reading }) => reading),
    noLeader: yield* missingLeader(view.gone.filter(({ isInDoubt }) => isInDoubt !== true)),
    isHosted: (yield* OpenEngines).all.some((engine) => engine.isHosted()),
    retired: yield* status.retiredMembers,
    muted: reports.flatMap(({ diagnosis }) => diagnosis.muted)
  })
})

/** Diagnoses after each piece of news, at the pace of `core/watchPace.ts`. The same view tells who leads each group. */
const watchGroups = Effect.fnUntraced(function* (
  report: (checked: Checked) => Effect.Effect<boolean>,
  onView: (view: ClusterView) => Effect.Effect<void>
) {
  const health = yield* EngineHealth
  let faults: string | undefined
  const { observer } = yield* Groups
  const { members } = yield* Membership
  const heartbeatMillis = Duration.toMillis((yield* CurrentConfig).membership.interval)
  const recordLeaders = yield* groupLeaderRecorder
  const reportGroupMetrics = makeGroupMetrics()
  let hasNewProblem = false
  let earlyChecks = 0
  const round = Effect.gen(function* () {
    // A cached observation cannot confirm a problem: the hint that ends the problem may be on its way.
    const view = yield* hasNewProblem ? observer.fresh : observer.known
    yield* onView(view)
    yield* reportGroupMetrics(view.observations[0], view.groups)
    yield* recordLeaders(view)
    const before = faults
    faults = faultsIn(view)
    const reports = yield* hasNewProblem || faults !== before ? health.recheck : health.latest
    hasNewProblem = yield* report(yield* diagnoseAgents(view, reports))
    const size = { heartbeatMillis, groups: view.groups.length, agents: (yield* members).length }
    const { leastMillis, mostMillis } = restAfterCheck(size, { earlyChecks, hasNewProblem })
    const news = yield* Effect.timeoutOption(Effect.delay(observer.nextNews, leastMillis), mostMillis)
    earlyChecks = countEarlyChecks(size, earlyChecks, Option.isSome(news) ? leastMillis : mostMillis)
  })
  return yield* Effect.forever(round)
})

/** The groups by engine. `engines` are those beside this agent; the view's first observation is this agent's. */
const groupsByEngine = (
  { gone, groups, observations: [own] }: ClusterView,
  engines: ReadonlyArray<{ readonly name: string; readonly prefix: string; isHosted?(): boolean }>
): ReadonlyArray<GroupsSeen> => {
  const listed = new Set(own?.groups.map(({ group }) => group))
  const keysOf = ({ copies }: PolledGroup) => copies.map(({ address, member }) => replicaKey({ id: member, address }))
  const ownReplicas = new Set(groups.filter(({ name }) => listed.has(name)).flatMap(keysOf))
  // An engine node may list only the groups of which it has a replica.
  const isPlatform = engines.some((engine) => engine.isHosted?.() === true)
  const isOwn = (group: PolledGroup) =>
    isPlatform || listed.has(group.name) || keysOf(group).some((key) => ownReplicas.has(key))
  const byEngine = Map.groupBy(groups, (view) =>
    isOwn(view) ? engines.find(({ prefix }) => view.name.startsWith(prefix)) : undefined
  )
  const agentsOf = (id: string, replicas: ReadonlyArray<PolledReplica>) => [
    ...new Set(replicas.flatMap(({ agents }) => agents)),
    ...gone.filter((agent) => agent.replicas.includes(id)).map((agent) => agent.id)
  ]
  const failed = own?.groups.filter(({ trouble }) => trouble !== undefined) ?? []
  const alarms = new Map(own?.groups.map((one) => [one.group, one.alarms]))
  return [...engines, ...(byEngine.has(undefined) ? [undefined] : [])].map((engine) => {
    const views = byEngine.get(engine) ?? []
    return {
      name: engine?.name ?? "",
      reading: groupsReading(views),
      agents: new Map([...replicasById(views)].map(([id, replicas]) => [id, agentsOf(id, replicas)])),
      alarms,
      hasFailedHere:
        engine !== undefined &&
        (own?.trouble !== undefined || failed.some(({ group }) => group.startsWith(engine.prefix)))
    }
  })
}
