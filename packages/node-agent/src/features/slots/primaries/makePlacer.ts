/** What the elected agent does about the primaries: it plans, and with `primaries.mode: act` it starts the failovers. */
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Metric, Schedule } from "effect"

import { placementFindings, type Wish } from "../../../engines/valkey/primaries/core/explainPrimaries.ts"
import { placementHold } from "../../../engines/valkey/primaries/core/placementHold.ts"
import { placePrimaries } from "../../../engines/valkey/primaries/core/placePrimaries.ts"
import type { ShardRoles } from "../../../engines/valkey/primaries/core/shardRoles.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { Overrides } from "../../drain/Overrides.ts"
import type { FailoverParts } from "./byHand.ts"

const wantedGauge = Metric.gauge("slots_failover_wanted", {
  description: "1 while a failover would place the primaries better; reported by the agents' leader"
})

/** Places the primaries whenever this agent leads, until the scope closes. */
export const makePlacer = Effect.fnUntraced(function* ({ failovers, roles, settings }: FailoverParts) {
  const [agents, overrides] = [yield* AgentElection, yield* Overrides]
  const plan = (shards: ReadonlyArray<ShardRoles>) => placePrimaries(shards, settings().preferredZone)
  /** The leader before may have started a failover just now. */
  let leadsSinceMillis = -Infinity
  let timeouts = 0
  let failure: string | undefined
  let wanted: Wish["wanted"] = []

  const hold = Effect.gen(function* () {
    const since = Math.max(leadsSinceMillis, roles.changedAtMillis(), failovers.askedAtMillis())
    return placementHold({
      mode: settings().mode,
      cooldownMillis: Duration.toMillis(settings().cooldown),
      isLeader: yield* agents.election?.isLeader ?? Effect.succeed(false),
      isPaused: (yield* overrides.current).paused !== null,
      quietMillis: (yield* monotonicMillis) - since,
      timeouts
    })
  })
  const waitsFor = Effect.filterOrElse(
    hold,
    (reason) => reason !== undefined,
    () => failovers.obstacle
  )

  const step = Effect.gen(function* () {
    if ((yield* waitsFor) !== undefined) return
    const [next] = plan(yield* roles.fresh)
    if (next === undefined || next.replica.passedOver !== undefined) return
    // The reading took time, in which an operator may have paused, or the lease may have ended.
    if ((yield* hold) !== undefined) return
    yield* Effect.match(failovers.run(next, { kind: "locality", reason: next.reason }), {
      onSuccess: () => void ([timeouts, failure] = [0, undefined]),
      onFailure: ({ detail, kind }) => {
        if (kind !== "blocked") failure = detail
        if (kind === "timedOut" || kind === "unknown") timeouts += 1
      }
    })
  })

  const tick = Effect.gen(function* () {
    wanted = plan(roles.latest())
    yield* Metric.update(wantedGauge, Number(wanted.length > 0))
    if (wanted.length === 0 || settings().mode !== "act") failure = undefined
    else if (wanted[0]?.replica.passedOver === undefined)
      yield* Effect.ignore(failovers.turn.withPermits(1)(step))
  })

  const forget = Effect.map(Metric.remove(wantedGauge), () => void (wanted = []))
  yield* agents.whileLeading(
    Effect.gen(function* () {
      leadsSinceMillis = yield* monotonicMillis
      yield* Effect.repeat(tick, Schedule.spaced("2 seconds"))
    }).pipe(Effect.ensuring(forget))
  )

  return {
    wish: Effect.fnUntraced(function* (shards: ReadonlyArray<ShardRoles>): Effect.fn.Return<Wish> {
      const now = plan(shards)
      return { wanted: now, waitsFor: now.length === 0 ? undefined : yield* waitsFor }
    }),
    /** For the status; empty unless this agent leads. */
    findings: Effect.sync(() => placementFindings(wanted, settings().mode, failure))
  }
})
