/** Slots that balancing leaves alone, because a very large key hides among them. */
import type { Shard } from "../../../engines/valkey/health/core/topology.ts"
import { shortenSlots } from "../../rebalancer/core/shortenSlots.ts"

/** One sentence if there are such slots; with `slot`, only if that slot is among them. */
export const largeKeyNotes = (ranges: NonNullable<Shard["ranges"]>, slot?: number): ReadonlyArray<string> => {
  if (!ranges.some(({ first, last }) => slot === undefined || (first <= slot && slot <= last))) return []
  const slots = ranges.map(({ first, last }) => (first === last ? `${first}` : `${first}-${last}`)).join(", ")
  return [
    `a very large key is among slots ${shortenSlots(slots)}, so balancing leaves them where they are; find it with --memkeys of the server's client, and split it`
  ]
}
