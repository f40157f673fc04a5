/** Delivers webhooks in order, and retries them. docs/developers/entities.md explains this program. */
import { EntityState, ShardKind } from "@coterie/rebalancer"
import { Clock, Effect, Schema } from "effect"
import { HttpBody, HttpClient } from "effect/http"
import { Rpc, RpcGroup } from "effect/rpc"

export const Endpoints = ShardKind.make({
  name: "endpoints",
  shards: 30,
  rpcs: RpcGroup.make(
    Rpc.make("Send", { payload: { body: Schema.String } }),
    Rpc.make("Pending", { success: Schema.Int })
  )
})

const Outbox = Schema.Struct({
  bodies: Schema.Array(Schema.String),
  failures: Schema.Int,
  nextAt: Schema.Finite // in ms since 1970
})

// Runs at the first call for a URL, in the process that owns its shard.
const endpoint = Effect.fn(function* (url: string) {
  const http = HttpClient.filterStatusOk(yield* HttpClient.HttpClient)
  const state = yield* EntityState.open(Outbox, { bodies: [], failures: 0, nextAt: 0 })
  return Endpoints.of({
    Send: ({ body }) => state.update((outbox) => ({ ...outbox, bodies: [...outbox.bodies, body] })),
    Pending: () => Effect.map(state.get, ({ bodies }) => bodies.length),

    alarmAt: () => (state.current.bodies.length > 0 ? state.current.nextAt : undefined),
    alarm: Effect.fn(function* () {
      const post = http.post(url, { body: HttpBody.text(state.current.bodies[0] ?? "") })
      const isDelivered = yield* Effect.isSuccess(Effect.timeout(post, "10 seconds"))
      const now = yield* Clock.currentTimeMillis
      // The deadline must change, even if no time has passed.
      yield* state.update(({ bodies, failures, nextAt }) =>
        isDelivered
          ? { bodies: bodies.slice(1), failures: 0, nextAt: Math.max(now, nextAt + 1) }
          : { bodies, failures: failures + 1, nextAt: now + 1000 * 2 ** Math.min(failures, 12) }
      )
    })
  })
})

export const worker = Endpoints.layer({
  run: () => Endpoints.entities(endpoint, { concurrent: ["Send", "Pending"] })
})
