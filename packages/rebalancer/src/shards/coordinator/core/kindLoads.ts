/** How busy the shards of a kind are, as their hosts measured it. Until the first measurement every shard counts 1. */
import type { ShardLoads } from "../../core/messages.ts"

/** The newest loads. Changed in place. */
export interface KindLoads {
  dimensions: ReadonlyArray<string>
  /** `amounts[shard * dimensions.length + d]`; not a number for a shard that nobody has measured. */
  amounts: Float64Array
  /** Whether something was measured since the last plan. */
  isNew: boolean
}

/** Loads before any was measured. */
export const emptyLoads = (shards: number): KindLoads => ({
  dimensions: ["shards"],
  amounts: new Float64Array(shards).fill(1),
  isNew: false
})

/** Takes in what a host measured. Other kinds of load than before begin again. */
export const takeLoads = (loads: KindLoads, shards: number, { amounts, dimensions }: ShardLoads): void => {
  const width = dimensions.length
  if (width === 0) return
  if (dimensions.join("\n") !== loads.dimensions.join("\n")) {
    loads.dimensions = dimensions
    loads.amounts = new Float64Array(shards * width).fill(Number.NaN)
  }
  for (let at = 0; at + width < amounts.length; at += width + 1) {
    const shard = amounts[at]!
    if (shard < 0 || shard >= shards) continue
    for (let d = 0; d < width; d++) loads.amounts[shard * width + d] = amounts[at + 1 + d]!
  }
  loads.isNew = true
}

/** The loads for a plan: a shard that nobody has measured counts as much as the others do on average. */
export const loadsForPlan = ({ amounts, dimensions }: KindLoads): Float64Array => {
  const width = dimensions.length
  const means = dimensions.map((_, d) => {
    let sum = 0
    let count = 0
    for (let at = d; at < amounts.length; at += width) {
      if (Number.isNaN(amounts[at]!)) continue
      sum += amounts[at]!
      count++
    }
    return count === 0 ? 1 : sum / count
  })
  return amounts.map((amount, at) => (Number.isNaN(amount) ? means[at % width]! : amount))
}
