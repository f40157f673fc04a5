/**
 * Agents that run in one process, so that 50 of them fit on a small machine; each is a whole one. The argument has
 * their configurations.
 */
import { makeAgent } from "@coterie/node-agent/compose"
import { builtInFeatures } from "@coterie/node-agent/features"
import { NodeRuntime } from "@effect/platform-node"
import { Effect, Layer, References } from "effect"

const agent = makeAgent(builtInFeatures)
const settings = JSON.parse(process.argv[2] ?? "[]") as ReadonlyArray<Parameters<typeof agent.configFrom>[0]>

/** An agent that starts greets all others. Two cores cannot carry that for 50 agents at once. */
const startPause = "2 seconds"

const start = Effect.fnUntraced(function* (one: (typeof settings)[number]) {
  yield* Layer.build(Layer.fresh(agent.layer(yield* agent.configFrom(one))))
  yield* Effect.sleep(startPause)
})

Effect.forEach(settings, start, { discard: true }).pipe(
  Effect.andThen(Effect.never),
  Effect.scoped,
  Effect.provideService(References.MinimumLogLevel, "None"),
  NodeRuntime.runMain
)
