/** Builds the balance of a Valkey Cluster: the engine, its plans, the runs that operators start, and the duty of the elected node. */
import { ElectionGate, Placement } from "@coterie/rebalancer"
import {
  AllowsNoReplica,
  layerValkey,
  SlotMover,
  ValkeyCluster,
  ValkeyFailover,
  ValkeyServers
} from "@coterie/rebalancer/engine/valkey"
import { Context, Effect, Layer, Option, SubscriptionRef } from "effect"

import { AgentFailed } from "../../../AgentFailed.ts"
import { watchServers } from "../../../engines/valkey/health/watchServers.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { onReload } from "../../../runtime/reload/Reloader.ts"
import { isWithin } from "../../../runtime/reload/settings.ts"
import { ShardBalance } from "../../rebalancer/ShardBalance.ts"
import { type SlotsConfig, type ValkeyEngine, valkeyEngine } from "../config.ts"
import { largeKeyNotes } from "../core/largeKeyNotes.ts"
import { drainingShards, type Drains } from "../core/shardDrains.ts"
import { type BalanceSurroundings, RunRefused, type SlotBalance } from "../SlotBalance.ts"
import { balanceDuty } from "./balanceDuty.ts"
import { noteMigrations } from "./migrationNotice.ts"
import { type OrderedPlacement, orderedPlacement } from "./orderedPlacement.ts"
import { planNotes } from "./planNotes.ts"
import { makeSlotPlans } from "./slotPlans.ts"
import { makeSlotProblems } from "./slotProblems.ts"
import { makeSlotRuns } from "./slotRuns.ts"
import { makeSlotWaits } from "./slotWaits.ts"
import { valkeyOptions } from "./valkeyOptions.ts"

/** Starts the balance; it stops with the scope. Fails with `AgentFailed` for options that cannot be used. */
export const makeSlotBalance = Effect.fnUntraced(function* (
  engine: ValkeyEngine,
  surroundings: BalanceSurroundings
) {
  const { config, events, settings } = surroundings
  if (Option.isSome(yield* Effect.serviceOption(ShardBalance)))
    return yield* new AgentFailed({
      key: "rebalancer.enabled",
      detail:
        "cannot be combined with a backend of kind valkey: an agent balances either your shards or the slots"
    })
  const options = yield* valkeyOptions(engine, config.rebalancer)
  const engineParts = yield* Effect.mapError(
    Layer.build(layerValkey(options)),
    ({ message }) => new AgentFailed({ key: `${engine.path.join(".")}.kind`, detail: message })
  )
  const cluster = Context.get(engineParts, ValkeyCluster)
  const mover = Context.get(engineParts, SlotMover)
  const placement = orderedPlacement(Context.get(engineParts, Placement), cluster, surroundings)
  const plans = yield* makeSlotPlans(cluster, placement)
  const { commands, latest, plan, recent, whatIf } = plans
  const runs = yield* makeSlotRuns(mover, cluster.events)
  const problems = yield* makeSlotProblems(mover, surroundings)
  yield* Effect.forkScoped(noteMigrations(cluster.events, events))

  // Slots that are on their way have no load to plan with.
  const planAtRest = Effect.flatMap(runs.run, (run) => (run?.state === "running" ? Effect.void : plan))
  const gate = Context.get(engineParts, ElectionGate)
  const duty = balanceDuty({ gate, mover, placement, problems, plan: planAtRest }, surroundings)
  yield* (yield* AgentElection).whileLeading(duty)
  yield* followReloads(engine, cluster, settings)

  return {
    get mode() {
      return SubscriptionRef.getUnsafe(settings).mode
    },
    leaderMode: problems.leaderMode,
    shards: cluster.shards,
    servers: yield* watchServers(engineParts, surroundings, options),
    failover: Context.get(engineParts, ValkeyFailover),
    obstacle: cluster.obstacle,
    trouble: Effect.map(problems.current, (problem) => problem?.sentence),
    stuck: Effect.map(problems.current, (problem) =>
      problem?.isStuck === true ? problem.sentence : undefined
    ),
    largeKeyNotes: (slot) => Effect.map(problems.largeKeySlots, (ranges) => largeKeyNotes(ranges, slot)),
    ...(yield* makeSlotWaits(mover, cluster, surroundings)),
    retry: problems.retry,
    ...drainChecks(mover, cluster, surroundings),
    latest,
    plan,
    recent,
    whatIf,
    notesOn: (made) => planNotes(cluster, Context.get(engineParts, ValkeyServers), made),
    commands,
    apply: makeApply({ cluster, placement, plans, runs }),
    run: runs.run,
    stop: runs.stop
  } satisfies SlotBalance
})

const drainChecks = (
  mover: SlotMover["Service"],
  cluster: ValkeyCluster["Service"],
  { membership }: BalanceSurroundings
) => {
  const drainingWith = Effect.fnUntraced(function* (shard: string, drains: Drains) {
    const topology = { shards: yield* cluster.shards, members: yield* membership.members }
    return new Set([...drainingShards(topology, drains), shard])
  })
  return {
    drainRefusal: (shard: string, drains: Drains) =>
      Effect.flatMap(drainingWith(shard, drains), (shards) => mover.drainRefusal(shards)).pipe(
        // The operator can overrule the wait for a replica, but only once the drain is there.
        Effect.provideService(AllowsNoReplica, true)
      ),
    checkDrain: (shard: string, drains: Drains) =>
      Effect.flatMap(drainingWith(shard, drains), (shards) => mover.checkDrain?.(shards) ?? Effect.undefined)
  }
}

const followReloads = (
  engine: ValkeyEngine,
  cluster: ValkeyCluster["Service"],
  settings: BalanceSurroundings["settings"]
) =>
  onReload((next: SlotsConfig, changed) =>
    changed.some((key) => isWithin(key, "rebalancer") || isWithin(key, engine.path.join(".")))
      ? Effect.map(valkeyOptions(valkeyEngine(next) ?? engine, next.rebalancer), (options) =>
          Effect.andThen(
            cluster.reconfigure?.(options) ?? Effect.void,
            SubscriptionRef.set(settings, next.rebalancer)
          )
        )
      : Effect.succeed(Effect.void)
  )

interface ApplyParts {
  readonly cluster: ValkeyCluster["Service"]
  readonly placement: OrderedPlacement
  readonly plans: Effect.Success<ReturnType<typeof makeSlotPlans>>
  readonly runs: Effect.Success<ReturnType<typeof makeSlotRuns>>
}

/** Starts a run of a recent plan, for an operator who has seen that plan. */
const makeApply = ({ cluster, placement, plans: { byId, forget, movesOf }, runs }: ApplyParts) =>
  Effect.fn("SlotBalance.apply")(function* (id: string) {
    const wanted = yield* byId(id)
    if (wanted === undefined)
      return yield* new RunRefused({
        detail: "the cluster was measured again since that plan; review the new plan"
      })
    const obstacle = yield* cluster.obstacle
    if (obstacle !== undefined) return yield* new RunRefused({ detail: obstacle })
    const moves = yield* Effect.mapError(
      movesOf(wanted.plan.moves),
      ({ message }) => new RunRefused({ detail: message })
    )
    return yield* runs
      .start(moves, placement.stillWanted(wanted.premises))
      .pipe(Effect.provideService(AllowsNoReplica, wanted.allowsNoReplica === true), Effect.tap(forget))
  })
