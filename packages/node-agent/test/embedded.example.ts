/** A program that embeds an agent and asks its API, as another process would. */
import { AgentApi } from "@coterie/node-agent"
import { ApiServer, makeAgent } from "@coterie/node-agent/compose"
import { builtInFeatures } from "@coterie/node-agent/features"
import { Console, Effect, References } from "effect"
import { FetchHttpClient, HttpClient, HttpClientRequest } from "effect/http"
import { HttpApiClient } from "effect/http-api"

const program = Effect.gen(function* () {
  const { url } = yield* ApiServer
  const api = yield* HttpApiClient.make(AgentApi, {
    transformClient: HttpClient.mapRequest(HttpClientRequest.prependUrl(url))
  })
  const { cluster, node } = yield* api.state.status()
  yield* Console.log(`${node} of ${cluster} answers at ${url}`)
})

const agent = makeAgent(builtInFeatures)
const config = await Effect.runPromise(
  agent.configFrom({
    cluster: "demo",
    node: { id: "n1" },
    api: { ops: "127.0.0.1:0" },
    peer: { listen: "127.0.0.1:0" },
    election: { strategy: "none" }
  })
)
await Effect.runPromise(
  program.pipe(
    Effect.timeout("10 seconds"),
    Effect.provide([agent.layer(config), FetchHttpClient.layer]),
    Effect.provideService(References.MinimumLogLevel, "Warn")
  )
)
