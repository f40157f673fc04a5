/** Builds the balance of a Valkey Cluster: the engine, its plans, the runs that operators start, and the duty of the elected node. */
import { campaign, Election } from "@coterie/election"
import { MigrationDispatcher, Placement } from "@coterie/rebalancer"
import { layerValkey, ValkeyCluster } from "@coterie/rebalancer/engine/valkey"
import { Context, Effect, Layer } from "effect"

import { AgentFailed } from "../AgentFailed.ts"
import type { EngineAt } from "../config/backendSchema.ts"
import { balanceDuty } from "./balanceDuty.ts"
import { heedDrains } from "./heedDrains.ts"
import { noteMigrations } from "./migrationNotice.ts"
import { type BalanceSurroundings, RunRefused, type SlotBalance } from "./SlotBalance.ts"
import { makeSlotPlans } from "./slotPlans.ts"
import { makeSlotRuns } from "./slotRuns.ts"
import { valkeyOptions } from "./valkeyOptions.ts"
import { watchServers } from "./watchServers.ts"

/** Starts the balance; it stops with the scope. Fails with `AgentFailed` for options that cannot be used. */
export const makeSlotBalance = Effect.fnUntraced(function* (
  engine: EngineAt<"valkey">,
  surroundings: BalanceSurroundings
) {
  const { config, election, events } = surroundings
  const options = yield* valkeyOptions(engine, config.rebalancer)
  const engineParts = yield* Effect.mapError(
    Layer.build(layerValkey(options)),
    ({ message }) => new AgentFailed({ key: `${engine.path.join(".")}.kind`, detail: message })
  )
  const cluster = Context.get(engineParts, ValkeyCluster)
  const ports = heedDrains(engineParts, surroundings)
  const { forget, latest, movesOf, plan, recent, whatIf } = makeSlotPlans(
    cluster,
    Context.get(ports, Placement)
  )
  const runs = yield* makeSlotRuns(Context.get(ports, MigrationDispatcher), cluster.events)
  yield* Effect.forkScoped(noteMigrations(cluster.events, events))

  let trouble: string | undefined
  // Slots that are on their way have no load to plan with.
  const planAtRest = Effect.flatMap(runs.run, (run) => (run?.state === "running" ? Effect.void : plan))
  const duty = balanceDuty(ports, surroundings, planAtRest, (found) => void (trouble = found))
  yield* Effect.forkScoped(
    election === undefined ? duty : Effect.provideService(campaign(duty), Election, election)
  )

  const apply = Effect.fn("SlotBalance.apply")(function* (id: string) {
    const wanted = yield* latest
    if (wanted?.plan.id !== id)
      return yield* new RunRefused({
        detail: "the cluster was measured again since that plan; look at the new one"
      })
    const obstacle = yield* cluster.obstacle
    if (obstacle !== undefined) return yield* new RunRefused({ detail: obstacle })
    const moves = yield* Effect.mapError(
      movesOf(wanted),
      ({ message }) => new RunRefused({ detail: message })
    )
    return yield* Effect.tap(runs.start(moves), forget)
  })
  return {
    mode: config.rebalancer.mode,
    shards: cluster.shards,
    servers: yield* watchServers(engineParts, surroundings, options.nodes[0] ?? ""),
    obstacle: cluster.obstacle,
    trouble: Effect.sync(() => trouble),
    latest,
    plan,
    recent,
    whatIf,
    commands: (wanted) =>
      Effect.flatMap(movesOf(wanted), (moves) => cluster.commands(moves)).pipe(
        Effect.orElseSucceed(() => [])
      ),
    apply,
    run: runs.run,
    stop: runs.stop
  } satisfies SlotBalance
})
