/** Builds `Slots`: connects to the cluster, and starts the loop of the agents' leader. */
import { Membership } from "@coterie/membership"
import { ElectionGate, Placement, reportPendingMoves } from "@coterie/rebalancer"
import { Context, Duration, Effect, Layer, Option, Stream, SubscriptionRef } from "effect"

import { AgentFailed } from "../../../AgentFailed.ts"
import { BalanceRefused } from "../../../api/problems.ts"
import { type ValkeyEngine, valkeyEngine } from "../../../engines/valkey/config.ts"
import { valkeyConnection } from "../../../engines/valkey/connection.ts"
import {
  AllowsNoReplica,
  layerValkey,
  SlotMover,
  ValkeyCluster,
  type ValkeyEvent,
  ValkeyFailover,
  ValkeyServers
} from "../../../engines/valkey/driver/valkey.ts"
import { EventLog } from "../../../runtime/events/EventLog.ts"
import { onReload } from "../../../runtime/reload/Reloader.ts"
import { isWithin } from "../../../runtime/reload/settings.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { Turns } from "../../drain/Turns.ts"
import { makePlanRuns } from "../../rebalancer/balance/planRuns.ts"
import { shortenSlots } from "../../rebalancer/core/shortenSlots.ts"
import { ShardBalance } from "../../rebalancer/shards/ShardBalance.ts"
import type { SlotsConfig } from "../config.ts"
import { agentMarks } from "../core/agentMarks.ts"
import { drainingShards, type Drains } from "../core/shardDrains.ts"
import type { Slots } from "../Slots.ts"
import { watchServers } from "../watchServers.ts"
import { type OrderedPlacement, orderedPlacement } from "./orderedPlacement.ts"
import { startSlotLoop } from "./slotLoop.ts"
import { makeSlotPlans, type SlotPlans } from "./slotPlans.ts"
import { makeSlotProblems } from "./slotProblems.ts"
import { makeSlotWaits } from "./slotWaits.ts"

/** Runs until the scope closes. Fails with `AgentFailed` for options that cannot be used. */
export const makeSlots = Effect.fnUntraced(function* (engine: ValkeyEngine, config: SlotsConfig) {
  if (Option.isSome(yield* Effect.serviceOption(ShardBalance)))
    return yield* new AgentFailed({
      key: "rebalancer.enabled",
      detail: "cannot be combined with a backend of kind valkey: an agent balances either your shards or the slots"
    })
  const membership = yield* Membership
  const overrides = yield* Overrides
  const options = yield* valkeyOptions(engine, config.rebalancer)
  const parts = yield* Effect.mapError(
    Layer.build(layerValkey(options)),
    ({ message }) => new AgentFailed({ key: `${engine.path.join(".")}.kind`, detail: message })
  )
  const cluster = Context.get(parts, ValkeyCluster)
  const mover = Context.get(parts, SlotMover)
  const failover = Context.get(parts, ValkeyFailover)
  const turns = yield* Turns
  yield* turns.register(Effect.map(failover.isMoving, (is) => (is ? [{ what: "slots are moving" }] : [])))
  const settings = yield* followReloads(engine, cluster, config)
  const placement = yield* orderedPlacement(Context.get(parts, Placement), cluster)
  const plans = yield* makeSlotPlans(cluster, Context.get(parts, ValkeyServers), placement)
  const { apply, runs } = yield* makeSlotRuns({ cluster, mover, placement, plans })
  const problems = yield* makeSlotProblems(mover, settings)
  yield* Effect.forkScoped(Stream.runForEach(cluster.events, noteMigration))

  // Slots that are migrating have no load to plan with.
  const plan = Effect.flatMap(runs.current, (run) => (run?.state === "running" ? Effect.void : plans.plan))
  yield* startSlotLoop({ gate: Context.get(parts, ElectionGate), mover, placement, problems, plan, settings })

  const topology = Effect.all({ shards: cluster.shards, members: membership.members })
  const drainingWith = (shard: string, drains: Drains) =>
    Effect.map(topology, (now) => new Set([...drainingShards(now, drains), shard]))
  return {
    settings: () => SubscriptionRef.getUnsafe(settings),
    cluster,
    topology,
    servers: yield* watchServers(parts, options),
    failover,
    plans,
    apply,
    runs,
    problems,
    waits: yield* makeSlotWaits(mover, topology),
    marksOf: (shards) =>
      Effect.zipWith(membership.members, overrides.current, (members, decided) =>
        agentMarks({ shards, members }, decided)
      ),
    drainRefusal: (shard, drains) =>
      Effect.flatMap(drainingWith(shard, drains), (shards) => mover.drainRefusal(shards)).pipe(
        // The operator can overrule the wait for a replica, but only once the drain has begun.
        Effect.provideService(AllowsNoReplica, true)
      ),
    checkDrain: (shard, drains) => Effect.flatMap(drainingWith(shard, drains), (shards) => mover.checkDrain(shards))
  } satisfies Slots["Service"]
})

/** Returns the section `rebalancer` as of the last reload. */
const followReloads = Effect.fnUntraced(function* (
  engine: ValkeyEngine,
  cluster: ValkeyCluster["Service"],
  config: SlotsConfig
) {
  const settings = yield* SubscriptionRef.make(config.rebalancer)
  yield* onReload((next: SlotsConfig, changed) =>
    changed.some((key) => isWithin(key, "rebalancer") || isWithin(key, engine.path.join(".")))
      ? Effect.map(valkeyOptions(valkeyEngine(next) ?? engine, next.rebalancer), (options) =>
          Effect.andThen(cluster.reconfigure(options), SubscriptionRef.set(settings, next.rebalancer))
        )
      : Effect.succeed(Effect.void)
  )
  return settings
})

interface RunParts {
  readonly cluster: ValkeyCluster["Service"]
  readonly mover: SlotMover["Service"]
  readonly placement: OrderedPlacement
  readonly plans: SlotPlans
}

/** A plan is a single wave, because the mover orders the jobs itself. Slots that are migrating arrive even after a stop. */
const makeSlotRuns = Effect.fnUntraced(function* ({ cluster, mover, placement, plans }: RunParts) {
  const turns = yield* Turns
  const runs = yield* makePlanRuns((alike) => alike.slice(0, 1).map(({ detail }) => detail))
  yield* Stream.runForEach(cluster.events, (event) => {
    if (event._tag === "MigrationCompleted") return runs.noteProgress({ arrived: event.count, waitingFor: undefined })
    return runs.noteProgress(event._tag === "Waiting" ? { waitingFor: event.reason } : {})
  }).pipe(Effect.forkScoped)
  const apply = Effect.fnUntraced(function* (id: string) {
    const wanted = yield* plans.byId(id)
    if (wanted === undefined)
      return yield* new BalanceRefused({
        detail: "the cluster was measured again since that plan; review the new plan"
      })
    const obstacle = (yield* turns.whyNotNow(undefined)) ?? (yield* cluster.obstacle)
    if (obstacle !== undefined) return yield* new BalanceRefused({ detail: obstacle })
    const moves = yield* Effect.mapError(
      plans.movesOf(wanted.plan.moves),
      ({ message }) => new BalanceRefused({ detail: message })
    )
    const run = yield* runs.start([moves], (wave) =>
      Effect.andThen(mover.forgetFailures, mover.move(wave, placement.stillWanted(wanted.assumed))).pipe(
        Effect.provideService(AllowsNoReplica, wanted.allowsNoReplica),
        Effect.ensuring(reportPendingMoves(0))
      )
    )
    yield* plans.forget
    yield* Effect.logInfo("an operator started moving slots", { event: "balance.apply", slots: run.slots })
    return run
  })
  return { apply, runs: { current: runs.current, stop: runs.interrupt } }
})

/** Records slots that moved, or could not, as an event of the agent. */
const noteMigration = Effect.fnUntraced(function* (event: ValkeyEvent) {
  const events = yield* EventLog
  const record = (reason: string) => events.record({ _tag: "notice", notice: event._tag, reason })
  if (event._tag === "MigrationCompleted") {
    const { count, from, pauseMillis, slots, to, tookMillis } = event
    yield* record(
      `${count} ${count === 1 ? "slot" : "slots"} (${shortenSlots(slots)}) moved from ${from} to ${to} in ${Math.round(tookMillis)} ms; clients waited ${Math.round(pauseMillis)} ms at most`
    )
  } else if (event._tag === "MigrationFailed") {
    const { count, detail, from, slots, to } = event
    yield* Effect.logWarning("a slot migration failed", { event: "migration.failed", from, to, slots: count, detail })
    yield* record(`slots ${shortenSlots(slots)} stay on ${from} for now: ${detail}`)
  }
})

/**
 * The options of the Valkey engine, out of the agent's configuration. Fails with `AgentFailed` when a file cannot be
 * read.
 */
export const valkeyOptions = Effect.fnUntraced(function* (
  engine: ValkeyEngine,
  { acceptEvictions, backpressureCpu, enableSlotStats, memoryReserve, mode, pauseMax }: SlotsConfig["rebalancer"]
) {
  return {
    ...(yield* valkeyConnection(engine.engine, engine.path.join("."))),
    pauseMax: Duration.toMillis(pauseMax),
    memoryReserve,
    acceptEvictions,
    ...(backpressureCpu === undefined ? {} : { backpressureCpu }),
    // Acting needs the statistics; advising changes no setting of a server unless it is told to.
    enableSlotStats: enableSlotStats ?? mode === "act"
  }
})
