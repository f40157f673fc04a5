/** Primaries that get no slots, and why. */
import type { Readiness } from "../../../engines/valkey/driver/valkey.ts"
import type { Shard } from "../../../engines/valkey/health/core/topology.ts"

/**
 * One thing that a primary is waiting for, or that could not be checked. Agents exchange these: add only optional
 * fields.
 */
export interface Wait {
  /** The address of the primary; absent for what could not be checked. */
  readonly primary?: string | undefined
  /** Tells the waits of one primary apart. */
  readonly subject: string
  readonly isProblem: boolean
  readonly sentence: string
}

/**
 * An empty primary that cannot serve is a problem. The other waits are part of adding a replica or of a rolling
 * upgrade, so they are notes. A shard that is being drained waits for nothing.
 */
export const waitsIn = (
  { unchecked, waits }: Readiness,
  shards: ReadonlyArray<Shard>,
  draining: ReadonlySet<string>
): ReadonlyArray<Wait> => [
  ...waits
    .filter(({ shard }) => !draining.has(shard))
    .map(({ isEmpty, lacks, sentence, shard }) => ({
      primary: shards.find(({ id }) => id === shard)?.primary ?? shard,
      subject: lacks,
      isProblem: isEmpty && lacks !== "replica",
      sentence
    })),
  ...unchecked.map((sentence) => ({ subject: "unchecked", isProblem: false, sentence }))
]

/** The sentences of the problems, and those of the notes. */
export const waitSentences = (waits: ReadonlyArray<Wait>): Record<"notes" | "problems", ReadonlyArray<string>> => ({
  problems: waits.filter(({ isProblem }) => isProblem).map(({ sentence }) => sentence),
  notes: waits.filter(({ isProblem }) => !isProblem).map(({ sentence }) => sentence)
})
