/** The metrics of shards that nobody runs and of those without a warm standby, as the coordinator knows them. */
import { type Context, Effect, Metric } from "effect"

import type { CoordinatorState } from "./core/coordinatorState.ts"
import type { KindState } from "./core/kindState.ts"

const withoutOwner = Metric.gauge("shards_without_owner", {
  description: "Shards that no process owns; reported by the coordinator."
})
const withoutWarmStandby = Metric.gauge("shards_without_warm_standby", {
  description: "Shards that should have a standby and have no warm one; reported by the coordinator."
})

/**
 * Makes what to pass the result of every change through: it then reports the figures that are new. Without a state, as
 * another node leads, it takes them back.
 */
export const reportOwners = (state: () => CoordinatorState | undefined): Effect.Effect<<A>(result: A) => A> =>
  Effect.contextWith((context: Context.Context<never>) =>
    Effect.sync(() => {
      const reportUnowned = reporter(withoutOwner, ({ unowned }) => unowned, context)
      const reportExposed = reporter(withoutWarmStandby, ({ copies }) => copies?.withoutWarmStandby, context)
      return (result) => {
        const kinds = state()?.kinds
        reportUnowned(kinds)
        reportExposed(kinds)
        return result
      }
    })
  )

const reporter = (
  gauge: Metric.Gauge<number>,
  figureOf: (kind: KindState) => number | undefined,
  context: Context.Context<never>
) => {
  const reported = new Map<string, number>()
  return (kinds: ReadonlyMap<string, KindState> | undefined): void => {
    for (const [name, kind] of kinds ?? []) {
      const figure = kind.isRemoved ? undefined : figureOf(kind)
      if (figure === undefined || reported.get(name) === figure) continue
      reported.set(name, figure)
      Metric.withAttributes(gauge, { space: name }).updateUnsafe(figure, context)
    }
    for (const name of reported.keys()) {
      if (kinds?.get(name)?.isRemoved === false) continue
      reported.delete(name)
      Metric.removeUnsafe(Metric.withAttributes(gauge, { space: name }), context)
    }
  }
}
