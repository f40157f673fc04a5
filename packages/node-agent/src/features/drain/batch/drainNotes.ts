/**
 * The warnings about the drains and undrains of a stored batch. They are those of `coterie drain` and `coterie
 * undrain`.
 */
import type { Decided, Decision } from "@coterie/rebalancer"
import { Effect } from "effect"

import { outlookOf, undrainNotesOf } from "../orderDrain.ts"
import { reasonsIn } from "../responses.ts"
import { Workloads } from "../Workloads.ts"

/** The batch is stored, so an engine that hangs must not make its caller time out. */
const patience = "10 seconds"

/** Where the batch names several nodes, each sentence begins with its node. */
export const drainNotes = Effect.fnUntraced(function* (decisions: ReadonlyArray<Decision>, decided: Decided) {
  const changes = decisions.filter((decision) => decision._tag === "drain" || decision._tag === "undrain")
  const notes = yield* Effect.forEach(
    changes,
    ({ _tag, node }) =>
      (_tag === "drain" ? afterDrain(node, decided) : undrainNotesOf(node, decided)).pipe(
        Effect.timeoutOrElse({
          duration: patience,
          orElse: () =>
            Effect.succeed([`the engine did not answer in time; coterie drain ${node} --dry-run shows what is there`])
        }),
        Effect.map((sentences = []) => sentences.map((text) => (changes.length > 1 ? `${node}: ${text}` : text)))
      ),
    { concurrency: "unbounded" }
  )
  return notes.flat()
})

const afterDrain = Effect.fnUntraced(function* (node: string, decided: Decided) {
  const holds = yield* (yield* Workloads).on(node, decided)
  const { notes = [] } = yield* outlookOf(node, decided)
  return [...reasonsIn(holds), ...notes]
})
