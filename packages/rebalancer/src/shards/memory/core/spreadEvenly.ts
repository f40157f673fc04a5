/** The placement of `testShards`. */

/**
 * Gives each shard a host so that counts differ by at most one, and moves as few shards as that allows. Without hosts
 * no shard has one.
 */
export const spreadEvenly = <Host>(
  before: ReadonlyArray<Host | undefined>,
  hosts: ReadonlyArray<Host>
): Array<Host | undefined> => {
  const countOf = (host: Host): number => before.filter((owner) => owner === host).length
  // The hosts that have most keep the remainder.
  const room = new Map(
    hosts
      .toSorted((one, other) => countOf(other) - countOf(one))
      .map((host, rank) => [host, Math.ceil((before.length - rank) / hosts.length)])
  )
  const take = (host: Host | undefined): Host | undefined => {
    const left = host === undefined ? 0 : (room.get(host) ?? 0)
    if (host === undefined || left <= 0) return undefined
    room.set(host, left - 1)
    return host
  }
  const withRoom = (): Host | undefined => hosts.find((host) => (room.get(host) ?? 0) > 0)
  return before.map(take).map((kept) => kept ?? take(withRoom()))
}
