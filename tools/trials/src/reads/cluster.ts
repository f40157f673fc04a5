/** The cluster of the trials of reads: two nodes near each other, and one far from both. */
import { openReads, type ReadsOptionsInput } from "@coterie/locality"
import { startWan } from "@coterie/tools-wan"
import { Effect } from "effect"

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
