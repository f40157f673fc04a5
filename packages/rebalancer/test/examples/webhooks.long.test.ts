import { TestCluster } from "@coterie/election/testing"
import { EntityFaults, EntityStore } from "@coterie/rebalancer"
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { HttpClient, HttpClientResponse } from "effect/http"

import { Endpoints, worker } from "../../../../examples/webhooks/service.ts"

const endpoint = Endpoints.client("https://example.com/hook", { timeout: "30 seconds" })

/** The store, and a receiver that responds with this status. */
const world = (status: () => number) => {
  const receiver = HttpClient.make((request) =>
    Effect.sync(() => HttpClientResponse.fromWeb(request, new Response(null, { status: status() })))
  )
  return Layer.merge(EntityStore.layerMemory, Layer.succeed(HttpClient.HttpClient, receiver))
}

it.effect("a webhook is retried without a call, after every node has crashed", () => {
  let status = 503
  return Effect.gen(function* () {
    const cluster = yield* TestCluster.make({ layer: () => worker }) // nodes a, b and c
    yield* cluster.run("a", endpoint.Send({ body: "paid" }))
    yield* Effect.forEach(["a", "b", "c"], cluster.crash)
    yield* Effect.forEach(["a", "b", "c"], cluster.start)

    status = 200
    yield* cluster.advance("1 minute")
    assert.strictEqual(yield* cluster.run("b", endpoint.Pending()), 0)
  }).pipe(Effect.provide(world(() => status)))
})

it.effect("a write that arrives late is refused", () =>
  Effect.gen(function* () {
    const cluster = yield* TestCluster.make({ layer: () => worker })
    yield* (yield* EntityFaults).nextWrite({ delay: "20 seconds" })
    yield* cluster.run("a", Effect.flip(endpoint.Send({ body: "late" }))) // fails after 10 s
    assert.strictEqual(yield* cluster.run("a", endpoint.Pending()), 0)

    yield* cluster.advance("2 minutes") // the write arrives, and the idle entity closes
    assert.strictEqual(yield* cluster.run("a", endpoint.Pending()), 0)
  }).pipe(Effect.provide(world(() => 503)))
)
