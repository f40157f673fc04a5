/** Slots that cannot be counted now. */
import type { Holding } from "../../drain/responses.ts"

/** A workload without a count, so that nobody takes the node for empty. `stays` says why. */
export const unknownSlots = (stays: string): ReadonlyArray<Holding> => [
  { kind: "slots", name: "an unknown number of", stays }
]
