/** Starts the feature `shards`. */
import { Election } from "@coterie/election"
import { listed } from "@coterie/election/rules"
import { PeerCalls } from "@coterie/membership"
import { DirectoryUnavailable, ShardDirectory, type ShardSpace } from "@coterie/rebalancer"
import { shardsHandlers } from "@coterie/rebalancer/api/shardsHandlers"
import { closeHandlers } from "@coterie/rebalancer/internal/closeHandlers"
import { EntityCloseGroup, ShardsGroup } from "@coterie/rebalancer/internal/ShardsApi"
import { Context, Effect, Layer } from "effect"
import { HttpApiMiddleware } from "effect/http-api"

import { leaderUnavailable, NotThere } from "../../api/problems.ts"
import { Routes, serve } from "../../api/Routes.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { Health } from "../../Health.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { override, unpin } from "../drain/decide.ts"
import type { Workload } from "../drain/responses.ts"
import { Workloads } from "../drain/Workloads.ts"
import { ShardPinsApi } from "./api.ts"
import { reportFailures } from "./reportFailures.ts"

/** Provides `ShardDirectory` if the election gives fencing tokens, and serves the routes in any case. */
export const shardsLayer = (config: RuntimeConfig) =>
  Layer.effectContext(
    Effect.gen(function* () {
      const directory = yield* openDirectory(config)
      if (directory !== undefined) yield* reportFailures(directory)
      yield* (yield* Health).addReadinessCheck("shards", areReady(directory))
      const withDirectory = Layer.provide([
        Layer.succeed(ShardDirectory, directory ?? noDirectory),
        HttpApiMiddleware.layerProblemDetails({ includeDetails: true })
      ])
      const routes = yield* Routes
      yield* routes.add({ group: ShardsGroup, handlers: withDirectory(shardsHandlers) })
      yield* routes.add({ group: EntityCloseGroup, handlers: withDirectory(closeHandlers) })
      yield* serve(ShardPinsApi, {
        pinShard: ({ params, payload: { node } }) =>
          Effect.andThen(checkShardPin(directory, { ...params, node }), override({ _tag: "pin", ...params, node })),
        unpinShard: ({ params }) => unpin(params)
      })
      yield* (yield* Workloads).register({
        kind: "shards",
        isCounted: true,
        on: (node) => shardsOn(directory ?? noDirectory, node),
        lastFor: (node, leaving) => shardsNeeding(directory ?? noDirectory, node, leaving),
        checkPin: (pin) =>
          "space" in pin ? Effect.as(checkShardPin(directory, pin), { node: pin.node }) : Effect.undefined
      })
      const provided: Context.Context<never> =
        directory === undefined ? Context.empty() : Context.make(ShardDirectory, directory)
      return provided
    })
  )

/** A broken release stops its rollout. An agent without kinds is ready. */
const areReady = (directory: ShardDirectory["Service"] | undefined): Effect.Effect<boolean> =>
  Effect.map(directory?.local ?? Effect.succeed([]), (kinds) => kinds.every(({ isReady }) => isReady))

const openDirectory = Effect.fnUntraced(function* (config: RuntimeConfig) {
  const { election } = yield* AgentElection
  if (election?.termsFence !== true) return undefined
  const layer = ShardDirectory.layer({ interval: config.membership.interval }).pipe(
    Layer.provide([Layer.succeed(Election, election), Layer.succeed(PeerCalls, (yield* PeerNetwork).calls)])
  )
  return Context.get(yield* Layer.build(layer), ShardDirectory)
})

/**
 * Refuses a pin that would have no effect, so that a wrong name is reported immediately. The shard must exist, and the
 * node must run shards of its kind.
 */
const checkShardPin = Effect.fnUntraced(function* (
  shards: ShardDirectory["Service"] | undefined,
  { node, shard, space }: { readonly space: string; readonly shard: number; readonly node: string }
) {
  if (shards === undefined)
    return yield* new NotThere({
      detail: "this agent knows of no shards; they need election.strategy: voters or store"
    })
  const found = yield* shards.list({ space, order: "number", from: shard, limit: 1 }).pipe(
    Effect.catchTags({
      ShardsUnknown: ({ detail }) => Effect.fail(new NotThere({ detail })),
      DirectoryUnavailable: ({ detail }) => Effect.fail(leaderUnavailable({ detail }))
    })
  )
  if (found.shards.length === 0)
    return yield* new NotThere({ detail: `${space} has the shards 0 to ${found.space.shards - 1}` })
  const running = found.space.processes.filter(({ capacity }) => capacity > 0).map((process) => process.node)
  if (!running.includes(node))
    return yield* new NotThere({
      detail: `${node} runs no shards of ${space}; choose ${listed(running, "or")}`
    })
})

const unavailable = Effect.fail(
  new DirectoryUnavailable({
    detail:
      "the agents coordinate shards only with an election that gives fencing tokens; set election.strategy to voters or store"
  })
)

const noDirectory: ShardDirectory["Service"] = {
  spaces: unavailable,
  list: () => unavailable,
  explain: () => unavailable,
  entities: { list: () => unavailable, inspect: () => unavailable, close: () => unavailable }
}

/** The shards that a member's own process runs, by name. */
const shardsOn = Effect.fnUntraced(function* (directory: ShardDirectory["Service"], member: string) {
  const kinds = yield* Effect.orElseSucceed(directory.spaces, () => [])
  return kinds.flatMap((kind) => workloadsOf(kind, member))
})

/** The shards that no other process could run. A new coordinator may not have heard from all processes yet. */
const shardsNeeding = Effect.fnUntraced(function* (
  directory: ShardDirectory["Service"],
  member: string,
  leaving: ReadonlySet<string>
) {
  const read = Effect.orElseSucceed(directory.spaces, () => [])
  let kinds = yield* read
  for (let polls = 0; polls < 15 && kinds.some(({ collectingMs }) => collectingMs !== undefined); polls++)
    kinds = yield* Effect.delay(read, "200 millis")
  const names = kinds.flatMap(({ name, processes }) => {
    const takers = processes.filter(
      ({ capacity, condition, isFailing, node }) =>
        capacity > 0 && (node === member || (condition !== "suspect" && isFailing !== true && !leaving.has(node)))
    )
    return takers.length === 1 && takers[0]?.node === member ? name : []
  })
  return names.length === 0 ? undefined : `the shards of ${listed(names)}`
})

/** A drain also waits until the member's standbys have been replaced, as far as they can be. */
const workloadsOf = ({ copies, isSettled, name, processes }: ShardSpace, member: string): ReadonlyArray<Workload> => {
  const own = processes.filter(({ node }) => node === member)
  const count = own.reduce((sum, { shards }) => sum + shards, 0)
  const loading = copies?.moves.filter(({ from, state }) => from === member && state === "loading") ?? []
  const progress = loading.length === 0 ? "" : `, ${loading.length} loading at their next owners`
  if (count > 0) return [{ kind: "shards", name: `${count} of ${name}${progress}`, count }]
  const hasCopies = own.some((process) => (process.copies?.warm ?? 0) + (process.copies?.behind ?? 0) > 0)
  return hasCopies && !isSettled ? [{ kind: "standbys", name }] : []
}
