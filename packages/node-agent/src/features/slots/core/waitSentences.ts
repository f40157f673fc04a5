/** What an operator reads about primaries that get no slots. */
import type { Readiness, SlotWait } from "@coterie/rebalancer/engine/valkey"

/** One sentence each. */
export interface Waits {
  readonly problems: ReadonlyArray<string>
  readonly notes: ReadonlyArray<string>
}

/** Nothing waits. */
export const noWaits: Waits = { problems: [], notes: [] }

/**
 * An empty primary that cannot serve is a problem. The other waits are part of adding a replica or of a rolling upgrade, so they are notes.
 * A shard that is being drained waits for nothing.
 */
export const waitSentences = ({ unchecked, waits }: Readiness, draining: ReadonlySet<string>): Waits => {
  const shown = waits.filter(({ shard }) => !draining.has(shard))
  return {
    problems: shown.filter(isProblem).map(({ sentence }) => sentence),
    notes: [...shown.filter((wait) => !isProblem(wait)).map(({ sentence }) => sentence), ...unchecked]
  }
}

const isProblem = ({ isEmpty, lacks }: SlotWait): boolean => isEmpty && lacks !== "replica"
