/**
 * Tells whether two responses of rqlite's `/debug/vars` came from the same process, with the same database.
 *
 * That route has no start time. But Go's runtime lists when each of its last 256 garbage collections ended, in ns, and
 * a new process begins with an empty list. So a collection that is still listed identifies the process as well as its
 * start time does.
 */

/** What `/debug/vars` says about the process. */
export interface ProcessVars {
  readonly memstats: {
    readonly NumGC: number
    /** A ring: collection number n is at index (n - 1) modulo the length. */
    readonly PauseEnd: ReadonlyArray<number>
  }
  /** How often a snapshot has replaced the database. */
  readonly store: { readonly num_restores: number }
}

/** False also when the answers cannot show it: before the first collection, or 256 collections apart. */
export const isSameProcess = (earlier: ProcessVars, later: ProcessVars): boolean => {
  const { NumGC: collections, PauseEnd: ends } = earlier.memstats
  const index = (collections - 1) % ends.length
  const end = ends[index] ?? 0
  return end > 0 && later.memstats.PauseEnd[index] === end && later.store.num_restores === earlier.store.num_restores
}
