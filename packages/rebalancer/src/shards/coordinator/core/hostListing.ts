/**
 * The shards that are leased to one process, sent as differences. Whatever the host has not yet confirmed is repeated
 * in every response.
 */

/** Changes in the shards of a run. Changed in place. */
export interface HostListing {
  /** Number of the newest change. */
  version: number
  /** Versions before this one are of an earlier listing, which this one does not continue. */
  beginning: number
  /** The newest version that the host has taken in; 0 while it has to be told everything. */
  confirmed: number
  /** Shards that changed since, by the version of their last change, oldest first. */
  readonly news: Map<number, number>
}

/** An empty listing, for a host that may know versions up to this one of an earlier listing. */
export const emptyListing = (known: number): HostListing => ({
  version: known + 1,
  beginning: known + 1,
  confirmed: 0,
  news: new Map()
})

/** Notes that the run was given the shard, or is to stop it. */
export const noteListed = (listing: HostListing, shard: number): void => {
  listing.version++
  listing.news.delete(shard)
  listing.news.set(shard, listing.version)
}

/** The host has taken in the listing of this version. */
export const confirmListing = (listing: HostListing, version: number): void => {
  if (version < listing.beginning || version <= listing.confirmed) return
  listing.confirmed = version
  for (const [shard, changedAt] of listing.news) {
    if (changedAt > version) return
    listing.news.delete(shard)
  }
}

/** Begins again with these shards: the host is leased them and nothing else, whatever it was told before. */
export const restartListing = (listing: HostListing, shards: Iterable<number>): void => {
  listing.version++
  listing.beginning = listing.version
  listing.confirmed = 0
  listing.news.clear()
  for (const shard of shards) noteListed(listing, shard)
}
