/** Entities with a stored state, whose handlers are whatever a test passes. */
// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off
import { Context, Effect, Exit, Layer, Schema, Scope } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

import { EntityState, ShardKind } from "../../src/index.ts"

export const Counter = Schema.Struct({ count: Schema.Int, at: Schema.optional(Schema.Finite) })
export const add = (amount: number) => (state) => ({ ...state, count: state.count + amount })

const rpcs = RpcGroup.make(Rpc.make("Run", { payload: { id: Schema.Int } }))

/** Starts a process that owns all shards. `members` gives an entity its alarm. */
export const startEntities = Effect.fnUntraced(function* ({
  initial = { count: 0 },
  members = () => Effect.succeed({}),
  name = "counters",
  schema = Counter,
  shards = 2
} = {}) {
  const Kind = ShardKind.make({ name, shards, rpcs })
  const scripts = []
  const builds: Array<string> = []
  const entity = Effect.fnUntraced(function* (key: string) {
    builds.push(key)
    const state = yield* EntityState.open(schema, initial)
    return Kind.of({ Run: ({ id }) => scripts[id](state), ...(yield* members(state, key)) })
  })
  const scope = yield* Scope.fork(yield* Effect.scope)
  const layer = Kind.layerLocal({ run: () => Kind.entities(entity, { concurrent: ["Run"] }) })
  const { client } = Context.get(yield* Layer.buildWithScope(layer, scope), Kind)
  /** Returns the script's result, and fails as the call does. */
  const run = (key: string, script) =>
    Effect.suspend(() => {
      let result
      const id = scripts.push((state) => Effect.map(Effect.orDie(script(state)), (value) => void (result = value))) - 1
      return Effect.map(client(key, { timeout: "2 minutes" }).Run({ id }), () => result)
    })
  return {
    builds,
    run,
    countOf: (key: string) => run(key, (state) => Effect.sync(() => state.current.count)),
    stop: Scope.close(scope, Exit.void)
  }
})
