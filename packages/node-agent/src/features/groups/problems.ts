/** Watches the groups, and reports what is wrong with the agents beside them. */
import { Membership } from "@coterie/membership"
import { Duration, Effect, Option } from "effect"

import { CurrentConfig } from "../../config/CurrentConfig.ts"
import { type ClusterView, EngineHealth, type EngineReport } from "../../engines/EngineHealth.ts"
import type { PeerNetwork } from "../../peers/PeerNetwork.ts"
import type { AgentElection } from "../../runtime/election/AgentElection.ts"
import { missingLeader } from "../../runtime/election/missingLeader.ts"
import { OpenEngines } from "../../runtime/engines/OpenEngines.ts"
import type { EventLog } from "../../runtime/events/EventLog.ts"
import type { Checked } from "../../runtime/status/core/problemChanges.ts"
import type { FindingSource } from "../../runtime/status/FindingSource.ts"
import { Status } from "../../runtime/status/Status.ts"
import { checkAgents } from "./checkAgents.ts"
import { countEarlyChecks, faultsIn, restAfterCheck } from "./core/watchPace.ts"
import type { Groups } from "./Groups.ts"
import { groupLeaderRecorder } from "./history/recordLeaders.ts"
import { makeGroupMetrics } from "./observe/groupMetrics.ts"
import type { Poll } from "./observe/makePoll.ts"
import { asOfObservations } from "./reports/storeReport.ts"

/** The source of these problems. */
export const groupProblems = Effect.fnUntraced(function* (poll: Poll) {
  const services = yield* Effect.context<
    AgentElection | CurrentConfig | EngineHealth | EventLog | Groups | Membership | OpenEngines | PeerNetwork | Status
  >()
  const health = yield* EngineHealth
  const read = Effect.gen(function* () {
    const [view, reports] = yield* Effect.all([health.poll({ maxAge: "now" }), health.inspect()], { concurrency: 2 })
    const { findings } = yield* diagnoseAgents(view, reports)
    return { findings, asOf: yield* asOfObservations(view.observations) }
  })
  return {
    read: Effect.provideContext(read, services),
    watch: (report) => Effect.provideContext(watchGroups(report, poll), services)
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
  { nextNews, update }: Poll
) {
  const health = yield* EngineHealth
  let faults: string | undefined
  const { members } = yield* Membership
  const heartbeatMillis = Duration.toMillis((yield* CurrentConfig).membership.interval)
  const recordLeaders = yield* groupLeaderRecorder
  const reportGroupMetrics = makeGroupMetrics()
  let hasNewProblem = false
  let earlyChecks = 0
  const round = Effect.gen(function* () {
    // A cached observation cannot confirm a problem: the hint that ends the problem may be on its way.
    const view = yield* hasNewProblem ? health.poll({ isThorough: true }) : update
    yield* reportGroupMetrics(view.observations[0], view.groups)
    yield* recordLeaders(view)
    const before = faults
    faults = faultsIn(view)
    const reports = yield* health.inspect({ maxAge: hasNewProblem || faults !== before ? "now" : "any" })
    hasNewProblem = yield* report(yield* diagnoseAgents(view, reports))
    const size = { heartbeatMillis, groups: view.groups.length, agents: (yield* members).length }
    const { leastMillis, mostMillis } = restAfterCheck(size, { earlyChecks, hasNewProblem })
    const news = yield* Effect.timeoutOption(Effect.delay(nextNews, leastMillis), mostMillis)
    earlyChecks = countEarlyChecks(size, earlyChecks, Option.isSome(news) ? leastMillis : mostMillis)
  })
  return yield* Effect.forever(round)
})
