/**
 * Spreads the leaders of many groups over the nodes. The elected agent plans where they should sit, and every agent
 * asks it for the plan; the agents beside the leaders hand over as locality allows.
 */
import { askLeader, campaign, Election } from "@coterie/election"
import { onAnyLeader } from "@coterie/election/internal/preferWorkers"
import type { LeaderLocality } from "@coterie/locality"
import { monotonicMillis, PeerCall, type PeerCalls } from "@coterie/membership"
import { makeLeaderPlanner, type Overrides } from "@coterie/rebalancer"
import { Duration, Effect, Schedule, Schema, ScopedRef, Stream } from "effect"

import type { ClusterView } from "../../../engines/EngineHealth.ts"
import { onReload } from "../../../runtime/reload/Reloader.ts"
import { pinnedLeaders } from "../../drain/core/pins.ts"
import type { LeaderHistory } from "../../groups/history/LeaderHistory.ts"
import type { LocalityConfig } from "../config.ts"
import { leaderReading, type LogEnds } from "./leaderReading.ts"
import { makeWantedLeaders, type WantedLeaders } from "./wantedLeaders.ts"

/** What the plan rests on, and who carries it out. */
export interface Surroundings {
  readonly calls: PeerCalls["Service"]
  readonly config: Pick<LocalityConfig, "locality">
  readonly decisions: Overrides["Service"] | undefined
  readonly election: Election["Service"] | undefined
  readonly history: LeaderHistory
  readonly locality: LeaderLocality["Service"]
  readonly poll: Effect.Effect<ClusterView>
}

/** Time between two plans, and between two questions for the plan. */
const interval = Duration.seconds(30)

/** Without a plan, every waiting group begins its persistence anew. So a request that brings no plan is repeated soon. */
const soon = { schedule: Schedule.exponential("1 second"), times: 4 }

/**
 * The replica that should lead, by group; null from an agent that plans nothing. A later version may only add fields,
 * and they must be optional.
 */
const Plan = Schema.NullOr(
  Schema.Struct({
    wanted: Schema.Record(Schema.String, Schema.String),
    /** The version of operators' decisions that it was made from. */
    version: Schema.optionalKey(Schema.Natural)
  })
)
const planCall = PeerCall.make({
  name: "leaders.plan",
  reply: Plan,
  timeout: "2 seconds",
  // Some 50,000 groups.
  replyBytesMax: 2_097_152
})

/**
 * Keeps pinned leaders in place until the scope closes. With `locality.maxDetour` it also plans while this agent is
 * elected, and applies the elected agent's plan.
 */
export const spreadLeaders = Effect.fnUntraced(function* (surroundings: Surroundings) {
  const { config, decisions, locality } = surroundings
  const wantedLeaders = yield* makeWantedLeaders(locality, decisions)
  const spreading = yield* ScopedRef.fromAcquire(followPlans(surroundings, wantedLeaders, config.locality.maxDetour))
  const startAgain = Effect.fnUntraced(function* (maxDetour: Duration.Duration | undefined) {
    // First the old one ends, since only one may answer `leaders.plan`.
    yield* ScopedRef.set(spreading, Effect.void)
    if (maxDetour === undefined) yield* wantedLeaders.plan(new Map(), 0)
    yield* ScopedRef.set(spreading, followPlans(surroundings, wantedLeaders, maxDetour))
  })
  yield* onReload((next: LocalityConfig, changed) =>
    Effect.succeed(changed.includes("locality.maxDetour") ? startAgain(next.locality.maxDetour) : Effect.void)
  )
})

const followPlans = Effect.fnUntraced(function* (
  surroundings: Surroundings,
  wantedLeaders: WantedLeaders,
  maxDetour: Duration.Duration | undefined
) {
  const { calls, decisions, election, locality } = surroundings
  if (maxDetour === undefined || election === undefined) return
  let current: typeof Plan.Type = null
  const here = () => Effect.sync(() => current)
  yield* planCall.serve(calls, here)
  const askForPlan = askLeader(planCall, { election, calls, here })
  const loop = Effect.ensuring(
    makePlans(surroundings, Duration.toMillis(maxDetour), (plan) => void (current = plan)),
    Effect.sync(() => void (current = null))
  )
  yield* Effect.forkScoped(Effect.provideService(onAnyLeader(campaign(loop)), Election, election))

  let hasPlan = false
  /**
   * Without any plan, leaders would return to their fastest places. So until the next plan they are wanted where they
   * are.
   */
  const suspendPlan = Effect.gen(function* () {
    if (!hasPlan) return
    const places = [...(yield* locality.latest)].flatMap(([group, { self }]) =>
      self === undefined ? [] : [[group, self] as const]
    )
    yield* wantedLeaders.plan(new Map(places), maxDetour)
  })
  const followPlan = Effect.fnUntraced(function* (version: number) {
    const plan = yield* askForPlan().pipe(
      Effect.filterOrFail((found) => found !== null && (found.version ?? version) >= version),
      Effect.retry(soon),
      Effect.orElseSucceed(() => null)
    )
    if (plan === null) return yield* suspendPlan
    hasPlan = true
    yield* wantedLeaders.plan(new Map(Object.entries(plan.wanted)), maxDetour)
  })
  // A plan is outdated as soon as its author no longer leads, or operators decide something.
  const leaders = election.changes.pipe(
    Stream.map(({ leader }) => leader),
    Stream.changes
  )
  yield* Stream.zipLatest(leaders, versionsOf(decisions)).pipe(
    Stream.switchMap(([, version]) =>
      Stream.fromEffect(Effect.andThen(suspendPlan, Effect.repeat(followPlan(version), Schedule.spaced(interval))))
    ),
    Stream.runDrain,
    Effect.forkScoped
  )
})

const versionsOf = (decisions: Surroundings["decisions"]) =>
  decisions === undefined ? Stream.succeed(0) : Stream.map(decisions.changes, ({ version }) => version)

/**
 * Plans at intervals and after each decision of an operator, but not while operators pause, or while their decisions
 * cannot be read.
 */
const makePlans = (
  { decisions, history, locality, poll }: Surroundings,
  maxDetour: number,
  publish: (plan: typeof Plan.Type) => void
) =>
  Effect.suspend(() => {
    const plan = makeLeaderPlanner({ maxDetour })
    const restingIn = followCooldowns(history, locality)
    // Writes are counted over at least half an interval, however soon one plan follows another.
    let before: LogEnds = new Map()
    let next = { ends: before, atMillis: -Infinity }
    const round = Effect.gen(function* () {
      const decided = yield* decisions?.read ?? Effect.undefined
      if (decided !== undefined && decided.paused !== null) return
      const drained = new Set(decided?.drained)
      const situation = yield* poll
      const kept = pinnedLeaders(
        decided?.pins ?? [],
        situation.groups.map(({ name }) => name)
      )
      const atMillis = yield* monotonicMillis
      const isDue = atMillis - next.atMillis >= Duration.toMillis(interval) / 2
      if (isDue) before = next.ends
      const { ends, reading } = leaderReading(situation, {
        before,
        drained,
        kept,
        resting: yield* restingIn(situation)
      })
      if (isDue) next = { ends, atMillis }
      publish({ wanted: Object.fromEntries(plan(reading).wanted), version: decided?.version ?? 0 })
    })
    return Stream.changes(versionsOf(decisions)).pipe(
      Stream.switchMap(() => Stream.fromEffect(Effect.repeat(Effect.ignore(round), Schedule.spaced(interval)))),
      Stream.runDrain
    )
  })

/** The causes of the handovers that start a cooldown. An operator's transfer and an election start none. */
const causesOfCooldown = new Set(["drain", "locality", "pin"])

/**
 * Returns a function that names the groups in their cooldown. A plan that moved them would wait for that to end, while
 * other groups could move at once. The history also shows a drain between two plans, or before this agent was elected.
 */
const followCooldowns = (history: LeaderHistory, locality: LeaderLocality["Service"]) => {
  const movedAt = new Map<string, number>()
  let lastTwo: ReadonlyArray<string> = []
  return Effect.fnUntraced(function* ({ groups }: ClusterView) {
    const leaders = groups.map(({ leader }) => leader).join()
    // The history costs a call to every agent. A change's cause may be recorded a moment after the change is seen.
    if (lastTwo.length < 2 || lastTwo.some((earlier) => earlier !== leaders))
      for (const { atMillis, cause, group } of yield* history.all)
        if (group !== undefined && causesOfCooldown.has(cause?.kind ?? "")) movedAt.set(group, atMillis)
    lastTwo = [...lastTwo.slice(-1), leaders]
    const sinceMillis = (yield* monotonicMillis) - Duration.toMillis(locality.options.cooldown)
    for (const [group, atMillis] of movedAt) if (atMillis <= sinceMillis) movedAt.delete(group)
    return new Set(movedAt.keys())
  })
}
