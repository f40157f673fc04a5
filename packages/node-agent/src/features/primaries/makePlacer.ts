/**
 * The placement loop of the agents' leader. With `primaries.mode: act`, it starts the wanted failovers, one after each
 * cooldown.
 */
import { onAnyLeader } from "@coterie/election/internal/preferWorkers"
import { applyRules } from "@coterie/election/rules"
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Metric, Schedule } from "effect"

import type {
  EnginePrimaries,
  PendingFailover,
  PrimariesHost,
  PrimariesReading,
  WantedFailover
} from "../../engines/EnginePrimaries.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { Overrides } from "../drain/Overrides.ts"
import { Turns } from "../drain/Turns.ts"
import { afterFailure, noFailures, placementHold } from "./core/placementHold.ts"
import { primariesRules } from "./core/rules.ts"
import type { Failovers } from "./makeFailovers.ts"

const wantedGauge = Metric.gauge("slots_failover_wanted", {
  description: "1 while a failover would place the primaries better; reported by the agents' leader"
})

interface Parts {
  readonly engine: EnginePrimaries
  readonly failovers: Failovers
  readonly settings: PrimariesHost["settings"]
  /** When this agent last saw a failover, in monotonic ms. */
  readonly recordedAtMillis: () => number
}

export type Placer = Effect.Success<ReturnType<typeof makePlacer>>

/** Places the primaries whenever this agent leads, until the scope closes. */
export const makePlacer = Effect.fnUntraced(function* (parts: Parts) {
  const { engine, failovers, settings } = parts
  const isPreference = engine.choosesSuccessor === true
  /** The previous leader may have started a failover just now. */
  let leadsSinceMillis = -Infinity
  let failures = noFailures
  const hold = yield* makeHold(parts, () => ({ leadsSinceMillis, backoffs: failures.backoffs }))
  const turns = yield* Turns
  const waitsFor = Effect.fnUntraced(function* ({ group, obstacle, veto }: WantedFailover) {
    const servers = [group.primary, ...group.replicas].flatMap((server) => server?.name ?? [])
    return veto ?? (yield* hold) ?? (yield* turns.whyNotNow(servers)) ?? (yield* obstacle)
  })
  const firstDue = Effect.fnUntraced(function* (wanted: ReadonlyArray<WantedFailover>) {
    for (const one of wanted) if ((yield* waitsFor(one)) === undefined) return one
    return undefined
  })

  const step = Effect.gen(function* () {
    const due = yield* firstDue(yield* (yield* engine.fresh).wanted)
    // The requests took time, in which an operator may have paused, or the lease may have expired. They have also waited until a new leader
    // has loaded the drains and pauses.
    if (due === undefined || (yield* hold) !== undefined) return
    failures = yield* Effect.match(failovers.run(due, { kind: "locality", reason: due.reason }, false), {
      onSuccess: () => noFailures,
      onFailure: (failure) => afterFailure(failures, failure, isPreference)
    })
  })
  const tick = Effect.gen(function* () {
    const wanted = yield* engine.latest().wanted
    yield* Metric.update(wantedGauge, Number(wanted.length > 0))
    if (wanted.length === 0 && isPreference) failures = noFailures
    if (wanted.length === 0 || settings().mode !== "act") failures = { ...failures, last: undefined }
    if ((yield* firstDue(wanted)) !== undefined) yield* Effect.ignore(failovers.inTurn(step))
  })
  yield* onAnyLeader(
    (yield* AgentElection).whileLeading(
      Effect.gen(function* () {
        leadsSinceMillis = yield* monotonicMillis
        yield* Effect.repeat(tick, Schedule.spaced("2 seconds"))
      }).pipe(
        Effect.ensuring(
          Effect.map(Metric.remove(wantedGauge), () => void (failures = { ...failures, last: undefined }))
        )
      )
    )
  )

  return {
    /** The wanted failovers, each with what it is waiting for. */
    pendingIn: Effect.fnUntraced(function* ({ wanted }: PrimariesReading) {
      const lastFailure = failures.last === undefined ? "" : `; the last attempt failed: ${failures.last}`
      return yield* Effect.forEach(yield* wanted, (one) =>
        Effect.map(waitsFor(one), (reason): PendingFailover => ({
          ...one,
          waitsFor: reason?.concat(lastFailure)
        }))
      )
    }),
    findings: Effect.suspend(() =>
      Effect.map(engine.latest().wanted, (wanted) =>
        applyRules(primariesRules, { wanted, mode: settings().mode, failure: failures.last, isPreference })
      )
    )
  }
})

/** Says what keeps this agent from starting any failover. */
const makeHold = Effect.fnUntraced(function* (
  { failovers, recordedAtMillis, settings }: Parts,
  state: () => { readonly leadsSinceMillis: number; readonly backoffs: number }
) {
  const { election } = yield* AgentElection
  const overrides = yield* Overrides
  return Effect.gen(function* () {
    const { backoffs, leadsSinceMillis } = state()
    return placementHold({
      mode: settings().mode,
      cooldownMillis: Duration.toMillis(settings().cooldown),
      isLeader: yield* election?.isLeader ?? Effect.succeed(false),
      isPaused: (yield* overrides.current).paused !== null,
      quietMillis: (yield* monotonicMillis) - Math.max(leadsSinceMillis, recordedAtMillis(), failovers.askedAtMillis()),
      backoffs
    })
  })
})
