/**
 * The cluster below a program's kinds of shards, with Effect. It takes the options of `runShards` that say how the
 * processes find each other. All kinds share its election.
 */
import { Election } from "@coterie/election"
import { Membership, PeerCalls } from "@coterie/membership"
import { checkOptions, type OptionInvalid, type OptionsInput } from "@coterie/membership/internal/options"
import { Context, Effect, Layer, Schema } from "effect"

import { shardSetOptions } from "./shards/model/ShardsOptions.ts"
import { KindSupervisor } from "./shards/node/KindSupervisor.ts"
import { ShardDirectory } from "./shards/node/ShardDirectory.ts"
import { type BootstrapFailure, clusterOptions, clusterProblem } from "./shards/run/bootstrap.ts"
import { clusterLayer, refuseOption } from "./shards/run/clusterLayer.ts"

const Options = Schema.Struct({
  /**
   * The name of the cluster: 1 to 32 lower-case letters, digits and `._-`. **Another name is another cluster**, which
   * runs the same keys a second time.
   */
  name: shardSetOptions.name,
  ...clusterOptions
}).check(Schema.makeFilter(clusterProblem))

/** Options of `ShardCluster.layer`. Set `name`, and either `store` or `peers`. */
export type ShardClusterOptions = OptionsInput<typeof Options>

type Provided = Election | Membership | PeerCalls | ShardDirectory

/** Any other service would replace one of the program, such as its own `LeaseStore`. The kinds look for the last one. */
const namedOnly = (all: Context.Context<Provided>): Context.Context<Provided> =>
  Context.pick(Election, Membership, PeerCalls, ShardDirectory, KindSupervisor)(all)

/**
 * Provides what the layers of kinds and `leaderTask` need in production.
 *
 * @example
 *   import { ShardKind } from "@coterie/rebalancer"
 *   import { ShardCluster } from "@coterie/rebalancer/ShardCluster"
 *   import { Context, Effect, Layer, Schema } from "effect"
 *
 *   const Greeter = ShardKind.make({ name: "greeter", shards: 32, request: Schema.String, reply: Schema.String })
 *   const layer = Greeter.layer({
 *     run: () => Greeter.answer(({ question }) => Effect.succeed(`hello ${question}`))
 *   }).pipe(Layer.provide(ShardCluster.layer({ name: "app", store: "sqlite:coterie.db" })))
 *   console.log(await Effect.runPromise(Effect.provide(Greeter.call("acme", "Ada", { timeout: "30 seconds" }), layer)))
 */
export const ShardCluster = {
  /**
   * Joins the cluster until the scope closes. Fails if a port, the state file or the store cannot be opened. An invalid
   * option is a defect (`OptionInvalid`).
   */
  layer: (
    input: ShardClusterOptions
  ): Layer.Layer<Election | Membership | PeerCalls | ShardDirectory, Exclude<BootstrapFailure, OptionInvalid>> =>
    Layer.unwrap(
      Effect.map(checkOptions("ShardCluster", Options, input), (options) =>
        clusterLayer(options).pipe(
          Layer.catchTag("OptionInvalid", (error) => Layer.effectContext<Provided, never, never>(refuseOption(error))),
          Layer.flatMap((all) => Layer.succeedContext(namedOnly(all)))
        )
      )
    )
} as const
