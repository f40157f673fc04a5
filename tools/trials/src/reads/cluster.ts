/** The cluster of the trials of reads: two nodes near each other, and one far from both. */
import { openReads, type ReadsOptionsInput } from "@coterie/locality"
import type { EngineNode } from "@coterie/tools-engines"
import { startWan } from "@coterie/tools-wan"
import { Effect, Schedule } from "effect"

import type { ReadsEngine } from "./engines.ts"
import { useReno } from "./faults.ts"

const rttMillis = [
  [0, 20, 256],
  [20, 0, 256],
  [256, 256, 0]
]

/** Starts the network and the nodes; they end with the scope. */
export const startCluster = Effect.fnUntraced(function* (engine: ReadsEngine) {
  const wan = yield* startWan({ nodes: 3, rttMillis })
  useReno(wan)
  const { nodes } = yield* engine.start(wan)
  const [near, , farNode] = nodes
  if (near === undefined || farNode === undefined) return yield* Effect.die("the trial needs three nodes")
  return { wan, nodes, near, farNode }
})

/** Reads that close with the scope. */
export const scopedReads = (options: ReadsOptionsInput) =>
  Effect.acquireRelease(
    Effect.promise(() => openReads(options)),
    ({ close }) => Effect.promise(close)
  )

/** Retries for up to two minutes. */
export const patiently = <A, E>(attempt: Effect.Effect<A, E>) =>
  attempt.pipe(Effect.retry(Schedule.spaced("200 millis")), Effect.timeout("2 minutes"), Effect.orDie)

/** Returns once the node leads. */
export const untilLeads = (engine: ReadsEngine, node: EngineNode, nodes: ReadonlyArray<EngineNode>) =>
  patiently(
    Effect.filterOrFail(
      Effect.tryPromise(() => engine.lead(node, nodes)),
      (leads) => leads
    )
  )
