/** Slots that cannot be counted now. */
import type { Workload } from "../../drain/responses.ts"

/** A workload without a count, so that the node is not considered empty. `stays` says why. */
export const unknownSlots = (stays: string): ReadonlyArray<Workload> => [
  { kind: "slots", name: "an unknown number of", stays }
]
