/**
 * Agents that run in one process, so that 50 of them fit on a small machine; each is a whole one. The argument has
 * their configurations.
 */
import { Agent, configFrom } from "@coterie/node-agent"
import { NodeRuntime } from "@effect/platform-node"
import { Effect, Layer, References } from "effect"

const settings = JSON.parse(process.argv[2] ?? "[]") as ReadonlyArray<Parameters<typeof configFrom>[0]>

/** An agent that starts greets all others. Two cores cannot carry that for 50 agents at once. */
const startPause = "2 seconds"

const start = Effect.fnUntraced(function* (one: (typeof settings)[number]) {
  yield* Layer.build(Layer.fresh(Agent.layer(yield* configFrom(one))))
  yield* Effect.sleep(startPause)
})

Effect.forEach(settings, start, { discard: true }).pipe(
  Effect.andThen(Effect.never),
  Effect.scoped,
  Effect.provideService(References.MinimumLogLevel, "None"),
  NodeRuntime.runMain
)
