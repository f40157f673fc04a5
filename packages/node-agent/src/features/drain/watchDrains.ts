/** Metrics on the progress of drains. The agents' leader reports them for the whole cluster. */
import { Duration, Effect, Metric, Stream } from "effect"

import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { Overrides } from "./Overrides.ts"
import { Workloads } from "./Workloads.ts"

const remaining = Metric.gauge("drain_remaining", {
  description:
    "Workloads left on a drained node, by kind: leadership, group, slots or shards; reported by the agents' leader"
})

const eta = Metric.gauge("drain_eta_seconds", {
  description: "Estimated time until a drained node is empty, at the rate so far; reported by the agents' leader"
})

/** The least time between two reports while a drained node still has work, and the time once all are empty. */
const busyInterval = Duration.seconds(2)
const restInterval = Duration.seconds(30)

/** A report reads every group. With many groups, frequent reports would take the processor time that the handovers need. */
const busyPause = (took: Duration.Duration) =>
  Duration.clamp(Duration.times(took, 8), { minimum: busyInterval, maximum: restInterval })

const follow = (nodes: ReadonlyArray<string>) =>
  Effect.gen(function* () {
    const isLeader = yield* (yield* AgentElection).election?.isLeader ?? Effect.succeed(false)
    const [took, left] = yield* Effect.timed(
      Effect.forEach(nodes, (node) => (isLeader ? reportDrain(node) : Effect.as(forgetDrain(node), 0)))
    )
    // A follower checks as often as a busy leader, because it may be elected at any time.
    yield* Effect.sleep(!isLeader || left.some((count) => count > 0) ? busyPause(took) : restInterval)
  }).pipe(Effect.forever, Effect.ensuring(Effect.forEach(nodes, forgetDrain)))

export const watchDrains = Overrides.use(({ changes }) =>
  changes.pipe(
    Stream.changesWith((one, other) => one.version === other.version),
    Stream.switchMap(({ drained }) => Stream.fromEffect(drained.length === 0 ? Effect.void : follow(drained))),
    Stream.runDrain,
    Effect.forkScoped
  )
)

/** Returns how many workloads are left. */
const reportDrain = Effect.fnUntraced(function* (node: string) {
  const workloads = yield* Workloads
  const left = yield* workloads.on(node, yield* (yield* Overrides).current)
  const counts = workloads.count(left)
  // What cannot be counted now must not read as zero, so the gauges keep their values.
  if (counts === undefined) return left.length
  for (const { kind } of yield* workloads.sources)
    yield* Metric.update(Metric.withAttributes(remaining, { node, kind }), counts.get(kind) ?? 0)
  const millis = yield* workloads.eta(node, left)
  const etaOfNode = Metric.withAttributes(eta, { node })
  yield* millis === undefined ? Metric.remove(etaOfNode) : Metric.update(etaOfNode, millis / 1000)
  return left.length
})

const forgetDrain = Effect.fnUntraced(function* (node: string) {
  yield* Metric.remove(Metric.withAttributes(eta, { node }))
  for (const { kind } of yield* (yield* Workloads).sources)
    yield* Metric.remove(Metric.withAttributes(remaining, { node, kind }))
})
