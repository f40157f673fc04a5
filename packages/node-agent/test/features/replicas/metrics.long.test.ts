import { it } from "@effect/vitest"
import { Effect, Metric } from "effect"

import { oneGroup, quickly, until } from "./fleet.ts"

const unhealthy = Effect.map(Metric.snapshot, (all) =>
  all
    .filter(({ id }) => id === "replicas_unhealthy_group")
    .map(({ attributes, state }) => `${attributes.group} ${attributes.state} ${state.value}`)
    .join()
)

it.effect("a metric names each unhealthy group with its state, until the group is well again", () =>
  Effect.gen(function* () {
    const { state } = yield* oneGroup("learner", { replaceAfter: "1h" })
    state.down.add("n3")
    yield* until(unhealthy, (said) => said === "t1 degraded 1")
    state.down.add("n2")
    yield* until(unhealthy, (said) => said === "t1 unavailable 1")
    state.down.clear()
    yield* until(unhealthy, (said) => said === "")
  }).pipe(Effect.provideService(Metric.MetricRegistry, new Map()), quickly)
)
