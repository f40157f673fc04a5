/** Recognizes a plan that drains a node. */
import type { Layout } from "./layout.ts"

/** Whether a shard has left a node that must be emptied. */
export const isEmptying = ({ closing, home, start }: Layout): boolean =>
  start.some((node, row) => closing[node] === 1 && home[row] !== node)
