/** One run of an agent in a test cluster. It starts from a file, reloads it, and drains as the daemon does. */
import { Election } from "@coterie/election"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Clock, Context, Duration, Effect, Layer } from "effect"
import type { HttpServer } from "effect/http"

import type { Feature } from "../Feature.ts"
import { Health } from "../Health.ts"
import type { Transports } from "../runtime/cluster/startCluster.ts"
import { drain } from "../runtime/drain.ts"
import { AgentElection } from "../runtime/election/AgentElection.ts"
import { makeReloader } from "../runtime/reload/makeReloader.ts"
import { Reloader } from "../runtime/reload/Reloader.ts"
import { agentLayer } from "../runtime/startAgent.ts"

interface TestAgent {
  readonly features: ReadonlyArray<Feature>
  readonly file: string
  readonly parts: Transports
  readonly apiServer: Layer.Layer<HttpServer.HttpServer>
  /** False at the end of the test, when no node remains to take the work over. */
  readonly shouldDrain: () => boolean
}

/** A real time of day has no fractions, and schemas rely on that. */
const wholeMillis = Layer.effect(
  Clock.Clock,
  Clock.clockWith((clock) =>
    Effect.succeed<Clock.Clock>({
      // oxlint-disable-next-line typescript/no-misused-spread -- a TestClock has its methods as own properties
      ...clock,
      sleep: (duration) => clock.sleep(Duration.millis(Math.ceil(Duration.toMillis(duration))))
    })
  )
)

export const testAgent = ({ apiServer, features, file, parts, shouldDrain }: TestAgent) =>
  Layer.effectContext(
    Effect.gen(function* () {
      const { config, reloader } = yield* Effect.provide(
        makeReloader(features, { file, environment: {} }),
        NodeFileSystem.layer
      )
      const agent = yield* Layer.build(agentLayer(features, config, parts, apiServer)).pipe(
        Effect.provideService(Reloader, reloader)
      )
      const withdraw = Effect.timeoutOption(Effect.provide(drain, agent), config.drain.deadline)
      yield* Effect.addFinalizer(() =>
        Effect.andThen(shouldDrain() ? withdraw : Effect.void, Context.get(agent, Health).stop)
      )
      const { election } = Context.get(agent, AgentElection)
      // As for a feature, whether there is an `Election` shows only at run time.
      const elected =
        election === undefined ? Context.makeUnsafe<Election>(new Map()) : Context.make(Election, election)
      return Context.merge(elected, agent)
    })
  ).pipe(Layer.provideMerge(wholeMillis))
