/** Takes the fresh reading from which each job is decided. */
import { monotonicMillis } from "@coterie/membership"
import { Data, Effect } from "effect"

import { type ClusterView, findObstacle } from "./core/clusterView.ts"
import type { Inspection } from "./core/jobLimits.ts"
import type { Cluster } from "./makeCluster.ts"
import { explainError } from "./observe.ts"

/** No job may start now. */
export class Obstructed extends Data.TaggedError("Obstructed")<{
  readonly message: string
  /** Whether it lasts until an operator changes the servers. Otherwise it passes, as a failover does. */
  readonly isLasting: boolean
  /** Undefined when no server answered. */
  readonly view?: ClusterView
}> {}

/** The processor's load is measured over a span within these bounds. */
const cpuSpanMillis = { least: 250, most: 5000 }

interface Sample {
  readonly atMillis: number
  readonly view: ClusterView
}

/** `onView` hears what the servers say before each job. */
export const makeInspector = (
  cluster: Cluster,
  onView: (view: ClusterView) => Effect.Effect<void>
): Effect.Effect<Inspection, Obstructed> => {
  let samples: ReadonlyArray<Sample> = []
  const sample = Effect.gen(function* () {
    const now = { view: yield* cluster.observe, atMillis: yield* monotonicMillis }
    samples = [...samples.filter(({ atMillis }) => now.atMillis - atMillis <= cpuSpanMillis.most), now]
    const before = samples.findLast(({ atMillis }) => now.atMillis - atMillis >= cpuSpanMillis.least)
    return { view: now.view, cpu: before && cpuBetween(before, now) }
  })
  return Effect.gen(function* () {
    const first = yield* sample
    const { cpu = new Map<string, number>(), view } =
      first.cpu === undefined ? yield* Effect.delay(sample, cpuSpanMillis.least) : first
    yield* onView(view)
    const refusal = yield* cluster.refusal(view)
    const message = refusal ?? findObstacle(view)
    if (message !== undefined) return yield* new Obstructed({ message, isLasting: refusal !== undefined, view })
    const { waits } = yield* cluster.readiness(view)
    return { view, cpu, waits, reading: yield* cluster.readCounters(view) }
  }).pipe(
    Effect.mapError((error) =>
      error._tag === "Obstructed" ? error : new Obstructed({ message: explainError(error), isLasting: false })
    )
  )
}

const cpuBetween = (before: Sample, now: Sample): ReadonlyMap<string, number> => {
  const earlier = new Map(before.view.primaries.map(({ id, usage }) => [id, usage.busySeconds]))
  const seconds = (now.atMillis - before.atMillis) / 1000
  return new Map(
    now.view.primaries.flatMap(({ id, usage }) => {
      const busySeconds = earlier.get(id)
      return busySeconds === undefined ? [] : [[id, Math.min(1, (usage.busySeconds - busySeconds) / seconds)]]
    })
  )
}
