/** Waits until a drained node is empty, and says how far it is. */
import { fewOf } from "@coterie/election/rules"
import { monotonicMillis } from "@coterie/membership"
import { Effect } from "effect"

import { makeProgressLine, toGo } from "../../../cli/print/progressLine.ts"
import { groupPhrase } from "../../../core/groupPhrase.ts"
import type { Workload, NodeDrainReport } from "../responses.ts"

/** A poll reads every group. With many groups, frequent polls would take the processor time that the handovers need. */
const pauseMillis = (pollMillis: number): number => Math.min(5000, Math.max(500, 4 * pollMillis))

/** An obstacle that lasts this long without any progress is unlikely to pass by itself; a failover takes less. */
const stallTimeoutMillis = 20_000

/**
 * Polls until the node is empty, everything that is left needs an operator, or `read` fails. Says what it waits for,
 * and how long.
 */
export const awaitEmpty = Effect.fnUntraced(function* <E, R>(read: Effect.Effect<NodeDrainReport, E, R>) {
  const line = makeProgressLine()
  let blocked = { holds: "", sinceMillis: 0 }
  for (;;) {
    const askedMillis = yield* monotonicMillis
    const report = yield* Effect.tapError(read, () => line.end)
    const { draining, etaMs, holds, member } = report
    const nowMillis = yield* monotonicMillis
    if (JSON.stringify(holds) !== blocked.holds) blocked = { holds: JSON.stringify(holds), sinceMillis: nowMillis }
    const isOverdue = nowMillis - blocked.sinceMillis >= stallTimeoutMillis
    if (
      draining &&
      holds.every(({ stays, waitsFor }) => stays !== undefined || (isOverdue && waitsFor !== undefined))
    ) {
      yield* line.end
      return report
    }
    // Only its first clause: if the obstacle lasts, the command ends with the details and the remedy.
    const obstacle = holds.find(({ waitsFor }) => waitsFor !== undefined)?.waitsFor?.split(/; | \(/)[0]
    yield* line.show(
      holds.length === 0
        ? `waiting for ${member} to learn of the drain`
        : `waiting for ${describeWorkloads(holds)} to leave ${member}${obstacle === undefined ? toGo(etaMs) : `: ${obstacle}`}`
    )
    yield* Effect.sleep(pauseMillis(nowMillis - askedMillis))
  }
})

/** Such as "the agents' leadership, group orders and 5461 slots". */
export const describeWorkloads = (holds: ReadonlyArray<Workload>): string =>
  fewOf(
    holds.map(({ kind, name }) => {
      switch (kind) {
        case "leadership":
          return "the agents' leadership"
        case "group":
          return groupPhrase(name, "the engine's leader")
        case "replicas":
          return name
        case "shards":
          return `shards (${name})`
        default:
          return `${name} ${kind}`
      }
    })
  )
