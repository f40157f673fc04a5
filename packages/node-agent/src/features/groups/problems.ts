/** What is wrong with the groups and their agents: one sentence for each problem, with its remedy. */
import { Membership } from "@coterie/membership"
import { Duration, Effect, Option } from "effect"

import { CurrentConfig } from "../../runtime/CurrentConfig.ts"
import type { AgentElection } from "../../runtime/election/AgentElection.ts"
import { missingLeader } from "../../runtime/election/missingLeader.ts"
import type { EventLog } from "../../runtime/events/EventLog.ts"
import { type Diagnosis, fault } from "../../runtime/status/core/problemChanges.ts"
import { type ProblemSource, Status } from "../../runtime/status/Status.ts"
import { judge, type ClusterView } from "./core/diagnosis.ts"
import { hasProblem } from "./core/replicaHealth.ts"
import { countEarlyChecks, restAfterCheck } from "./core/watchPace.ts"
import { Groups } from "./Groups.ts"
import { groupLeaderRecorder } from "./history/recordLeaders.ts"
import { makeGroupMetrics } from "./observe/groupMetrics.ts"
import { asOfObservations } from "./reports/storeReport.ts"
import type { GroupsReport } from "./responses.ts"

/** The source of these problems. */
export const groupProblems = Effect.map(
  Effect.context<AgentElection | CurrentConfig | EventLog | Groups | Membership | Status>(),
  (services): ProblemSource => ({
    read: Effect.provideContext(findProblems, services),
    watch: (report) => Effect.provideContext(watchGroups(report), services)
  })
)

const findProblems = Effect.gen(function* () {
  const { observer, report } = yield* Groups
  const [groups, cached] = yield* Effect.all([report, observer.situation], { concurrency: 2 })
  // The cached view may be from just before the engine failed. The diagnosis must not miss a failure that the same status shows.
  const isOutdated = hasFailed(groups) && cached.sights.slice(0, 1).every((own) => !hasProblem(own))
  const view = isOutdated ? yield* observer.lookAgain : cached
  const { problems } = yield* diagnoseCluster(view)
  return { problems: problems.map(({ sentence }) => sentence), asOf: yield* asOfObservations(view.sights) }
})

const hasFailed = ({ error, groups }: GroupsReport): boolean =>
  error !== undefined || groups.some((group) => group.error !== undefined)

const diagnoseCluster = Effect.fnUntraced(function* (view: ClusterView) {
  const { self } = yield* Membership
  // An agent that is rejected, or votes under a wrong name, has no leader for that reason alone.
  const isRejected = view.sights.some(({ outsiders = [] }) =>
    outsiders.some(({ id, instead }) => id === self || instead === self)
  )
  const { faults, problems } = judge(view, isRejected ? undefined : yield* missingLeader(view.gone))
  // Nobody should start a retired agent, or the engine beside it.
  const retired = yield* (yield* Status).retiredMembers
  const expected = new Set(retired.flatMap((id) => [fault("goneAgent", id), fault("unreadEngine", id)]))
  return { faults, problems: problems.filter((problem) => !problem.faults.some((one) => expected.has(one))) }
})

/** Diagnoses after each piece of news, at the pace of `core/watchPace.ts`. The same view tells who leads each group. */
const watchGroups = Effect.fnUntraced(function* (report: (diagnosis: Diagnosis) => Effect.Effect<boolean>) {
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
    hasNewProblem = yield* report(yield* diagnoseCluster(view))
    yield* reportGroupMetrics(view.sights[0], view.groups)
    yield* recordLeaders(view)
    const size = { heartbeatMillis, groups: view.groups.length, agents: (yield* members).length }
    const { leastMillis, mostMillis } = restAfterCheck(size, { earlyChecks, hasNewProblem })
    const news = yield* Effect.timeoutOption(Effect.delay(observer.nextNews, leastMillis), mostMillis)
    earlyChecks = countEarlyChecks(size, earlyChecks, Option.isSome(news) ? leastMillis : mostMillis)
  })
  return yield* Effect.forever(round)
})
