/**
 * Makes a lease safe in Redis, which may lose it in a failover, a restart, `FLUSHALL` or an eviction.
 *
 * A holder does not notice that the server has lost its lease, and leads until the TTL ends. So wherever a write may be
 * missing, a process waits for that TTL. A replaced primary does not notice either, nor do the replicas that are cut
 * off with it. So a write counts only if a majority of the witnesses still names the server as the primary. The
 * witnesses are the Sentinels, or the primaries of a Cluster.
 */
import type { Lease } from "../../LeaseStore.ts"

/** What a server said of one lease. */
export interface RedisReading {
  readonly lease: Lease | undefined
  /** Identifies the server's time as a primary. It changes with every restart and every failover. */
  readonly server: string
  /** The `server` under which the lease was last taken or renewed. */
  readonly writtenAt: string | undefined
}

/** What one process remembers of one lease. */
export interface RedisMemory {
  readonly reading: RedisReading
  /** Since when the same reading may have lacked a write, on this process's clock; undefined if it lacks none. */
  readonly doubtedSinceMillis: number | undefined
  /** The lease with the highest epoch that was ever read. */
  readonly latest: Lease | undefined
}

/** Adds a reading to the memory. */
export const remember = (memory: RedisMemory | undefined, reading: RedisReading, nowMillis: number): RedisMemory => {
  const { lease, server, writtenAt } = reading
  const looksSame = memory !== undefined && isSame(lease, memory.reading.lease)
  if (looksSame && server === memory.reading.server) return memory
  const latest = epochOf(lease) >= epochOf(memory?.latest) ? lease : memory?.latest
  // At another server, a renewal can repeat the `seq` of one that was lost, and the lease then looks unchanged.
  const isInherited = lease !== undefined && (writtenAt !== server || looksSame)
  return { reading, latest, doubtedSinceMillis: isInherited || latest !== lease ? nowMillis : undefined }
}

const isSame = (one: Lease | undefined, other: Lease | undefined): boolean =>
  one?.epoch === other?.epoch && one?.seq === other?.seq

const epochOf = (lease: Lease | undefined): number => lease?.epoch ?? 0

/** The largest `drift` that an election may have. */
const driftMax = 0.1

/**
 * How much longer a forgotten holder may lead, in ms; 0 if the server has forgotten none. A holder that this process
 * never saw is taken to have `ttlMillis`, the process's own time to live. A `cover` replaces that length for a loss
 * that was noticed before its end.
 */
export const forgottenLeadsMillis = (
  { doubtedSinceMillis = -Infinity, latest }: RedisMemory,
  ttlMillis: number,
  nowMillis: number,
  cover?: { readonly untilMillis: number; readonly ttlMillis: number }
): number => {
  const isCovered = cover !== undefined && doubtedSinceMillis < cover.untilMillis
  const leadsMillis = isCovered ? cover.ttlMillis : Math.max(ttlMillis, latest?.ttlMillis ?? 0)
  return Math.max(0, doubtedSinceMillis + leadsMillis * (1 + driftMax) - nowMillis)
}

/** The vote that more than half of `witnessCount` witnesses have given, if there is one. */
export const majorityOf = (votes: ReadonlyArray<string>, witnessCount: number): string | undefined =>
  votes.find((vote) => votes.filter((other) => other === vote).length > witnessCount / 2)

/**
 * The witnesses of which a majority must name a server before the lease is first used there. Later, a primary of a
 * Cluster also votes for itself. But the old primary does so too, and among three primaries, each of the two would have
 * a majority with one other vote.
 */
export const witnessesOfNewServer = (witnesses: ReadonlyArray<string>, address: string): ReadonlyArray<string> =>
  witnesses.length === 1 ? witnesses : witnesses.filter((witness) => witness !== address)
