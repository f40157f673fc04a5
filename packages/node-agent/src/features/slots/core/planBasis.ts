/** When a plan for the slots is out of date. */
import type { Decided } from "@coterie/rebalancer/internal/core/decided"

import type { Shard } from "../../../engines/valkey/health/core/topology.ts"

/** A text that changes when a slot moves, a shard gets another primary, or operators change a drain or a pin. */
export const planBasis = (shards: ReadonlyArray<Shard>, { drained, pins }: Pick<Decided, "drained" | "pins">): string =>
  JSON.stringify([
    // Each server lists the shards in an order of its own.
    shards.map(({ primary, ranges }) => JSON.stringify([primary, ranges])).toSorted(),
    drained,
    pins.map(({ node, shard, space }) => [space, shard, node])
  ])
