/** A service whose handlers make the calls of a tree, written with each API of shards. */
import { AsyncLocalStorage } from "node:async_hooks"

import type { Election } from "@coterie/election"
import type { Membership, PeerCalls } from "@coterie/membership"
import { type ShardCallFailed, ShardKind } from "@coterie/rebalancer"
import { makeClusterShards } from "@coterie/rebalancer/-/src/shards/node/clusterShards.ts"
import { asyncAdapter } from "@coterie/rebalancer/-/src/shards/promises/asyncAdapter.ts"
import { promiseCalls } from "@coterie/rebalancer/-/src/shards/promises/promiseApi.ts"
import { Context, Effect, Fiber, FiberSet, Layer, Schedule, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

import { type CallTree, fanOutAtOnce, kindCount, leafAt, type Scenario } from "./drawScenario.ts"

/** What the judge does on a node. */
export class TreeService extends Context.Service<
  TreeService,
  {
    readonly call: (tree: CallTree) => Effect.Effect<unknown, ShardCallFailed>
    readonly ready: Effect.Effect<unknown>
    readonly drain: Effect.Effect<unknown>
  }
>()("@coterie/tools-simulator/calls/services/TreeService") {}

interface NodeOptions {
  readonly scenario: Scenario
  /** The node that sends the trees owns no shards. */
  readonly ownsShards: boolean
  /** Is told when the call of a worker or a finalizer fails, which no tree would show. */
  readonly onFailure: (failure: ShardCallFailed) => void
}

type NodeLayer = (options: NodeOptions) => Layer.Layer<TreeService, never, Election | Membership | PeerCalls>

const shardsPerKind = 6

/** Only the root of a tree waits longer than the default. */
const patiently = { timeout: "60 seconds" } as const

const workerPauseMillis = 200

type Call = (tree: CallTree) => Effect.Effect<unknown, ShardCallFailed>

/** Starts the workers and finalizers of one shard, and returns its handler. */
const startShard = Effect.fnUntraced(function* (
  { onFailure, scenario }: NodeOptions,
  call: Call,
  { kind, shard }: { readonly kind: number; readonly shard: number }
) {
  const callLeaf = (at: number, key: string) =>
    call(leafAt(at, key)).pipe(Effect.catch((failure) => Effect.sync(() => onFailure(failure))))
  // Only to the next kind: two finalizers that call each other's shards would wait for each other.
  if (scenario.hasFinalizers && kind + 1 < kindCount) yield* Effect.addFinalizer(() => callLeaf(kind + 1, `${shard}`))
  if (scenario.hasWorkers) {
    let count = 0
    yield* Effect.suspend(() => callLeaf(count % kindCount, `${kind}-${shard}-${count++}`)).pipe(
      Effect.repeat(Schedule.spaced(workerPauseMillis)),
      Effect.forkScoped
    )
  }
  const runInWorker = yield* FiberSet.makeRuntime<never, null, ShardCallFailed>()
  return Effect.fnUntraced(function* (tree: CallTree) {
    yield* Effect.sleep(tree.workMillis)
    const calls = Effect.as(Effect.forEach(tree.calls, call, { concurrency: fanOutAtOnce }), null)
    return yield* tree.isByWorker ? Fiber.join(runInWorker(calls)) : calls
  })
})

const kinds = Array.from({ length: kindCount }, (_, index) =>
  ShardKind.make({ name: `kind-${index}`, shards: shardsPerKind, request: ShardKind.unchecked<CallTree>() })
)

const withKinds: NodeLayer = (options) => {
  const run = Effect.fnUntraced(function* (own: (typeof kinds)[number], kind: number, shard: number) {
    const all = yield* Effect.all(kinds)
    const call: Call = (tree) => all[tree.kind]?.call(tree.key, tree) ?? Effect.void
    const handle = yield* startShard(options, call, { kind, shard })
    yield* own.answer(({ question }) => handle(question), { oneAtATime: options.scenario.hasContendedKeys })
  })
  const layers = kinds.map((own, kind) =>
    options.ownsShards ? own.layer({ run: (shard) => run(own, kind, shard) }) : own.layer()
  )
  const service = Effect.map(Effect.all(kinds), (all) =>
    serviceOver(all, (tree) => all[tree.kind]?.call(tree.key, tree, patiently) ?? Effect.void)
  )
  return Layer.provide(Layer.effect(TreeService, service), ShardKind.merge(...layers))
}

const serviceOver = (all: ReadonlyArray<Omit<TreeService["Service"], "call">>, call: Call) =>
  TreeService.of({
    call,
    ready: Effect.all(all.map(({ ready }) => ready)),
    drain: Effect.forEach(all, ({ drain }) => drain, { concurrency: "unbounded" })
  })

const AnyTree = Schema.declare((value): value is CallTree => value !== undefined)
const rpcs = RpcGroup.make(Rpc.make("Handle", { payload: AnyTree, success: Schema.Null }))

const entityKinds = Array.from({ length: kindCount }, (_, index) =>
  ShardKind.make({ name: `kind-${index}`, shards: shardsPerKind, rpcs })
)

/** A build takes a moment, and entities close within a run, so calls also wait for both. */
const entityTimes = { build: "10 millis", idle: "2 seconds" } as const

/** A key's calls always run one at a time here. */
const withEntities: NodeLayer = (options) => {
  const run = Effect.fnUntraced(function* (own: (typeof entityKinds)[number], kind: number, shard: number) {
    const all = yield* Effect.all(entityKinds)
    const call: Call = (tree) => all[tree.kind]?.client(tree.key).Handle(tree) ?? Effect.void
    const handlers = own.of({ Handle: yield* startShard(options, call, { kind, shard }) })
    yield* own.entities(() => Effect.as(Effect.sleep(entityTimes.build), handlers), { idle: entityTimes.idle })
  })
  const layers = entityKinds.map((own, kind) =>
    options.ownsShards ? own.layer({ run: (shard) => run(own, kind, shard) }) : own.layer()
  )
  const service = Effect.map(Effect.all(entityKinds), (all) =>
    serviceOver(all, (tree) => all[tree.kind]?.client(tree.key, patiently).Handle(tree) ?? Effect.void)
  )
  return Layer.provide(Layer.effect(TreeService, service), ShardKind.merge(...layers))
}

const keyOf = ({ key, kind }: CallTree) => `${kind}-${key}`

/** Runs a function as the handler or the `run` that started the fiber. An async function needs no such help. */
const AsStarter = Context.Reference("@coterie/tools-simulator/calls/services/AsStarter", {
  defaultValue: () => AsyncLocalStorage.snapshot()
})

/**
 * The code of `runShards`, on the test cluster's membership and election. `run`'s own `call` reaches only shards of its
 * own name, so one name holds the keys of all kinds, and no finalizer calls.
 */
const withPromises: NodeLayer = (options) => {
  const scenario = { ...options.scenario, hasFinalizers: false }
  const shards = Effect.flatMap(Effect.context(), (context) => {
    const runPromise = <A, E>(effect: Effect.Effect<A, E>, options: Effect.RunOptions) =>
      Effect.runPromiseWith(Context.add(context, AsStarter, AsyncLocalStorage.snapshot()))(effect, options)
    const code = asyncAdapter<CallTree, null, never, never, never, never, CallTree, Error>(
      {
        run: async (shard, { answer, call, signal }) => {
          const callOwn: Call = (tree) =>
            AsStarter.use((asStarter) =>
              Effect.tryPromise({
                try: (signal) => asStarter(() => call(keyOf(tree), tree, { signal })),
                catch: asFailure
              })
            )
          const serve = Effect.map(startShard({ ...options, scenario }, callOwn, { kind: 0, shard }), (handle) =>
            answer(({ question, signal }) => runPromise(handle(question), { signal }), {
              oneAtATime: scenario.hasContendedKeys
            })
          )
          await runPromise(Effect.scoped(Effect.andThen(serve, Effect.never)), { signal }).catch(() => undefined)
        }
      },
      new Promise(() => undefined)
    )
    return makeClusterShards({ name: "all", shards: kindCount * shardsPerKind, ...(options.ownsShards && code) })
  })
  const service = Effect.map(shards, ({ caller, shards: { drain, ready } }) => {
    const { call } = promiseCalls<CallTree, null, Error, never>(caller)
    return TreeService.of({
      call: (tree) => Effect.tryPromise({ try: () => call(keyOf(tree), tree, patiently), catch: asFailure }),
      drain,
      ready
    })
  })
  return Layer.effect(TreeService, service)
}

/** A call rejects with nothing else. */
const asFailure = (thrown: unknown) => thrown as ShardCallFailed

/** A node's layer, by the API that it is written with. */
export const services = { kinds: withKinds, entities: withEntities, runShards: withPromises } as const satisfies Record<
  string,
  NodeLayer
>
