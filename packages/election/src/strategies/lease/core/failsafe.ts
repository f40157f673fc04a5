/**
 * Failsafe mode: a leader continues while the store is down, for as long as its followers confirm it.
 *
 * The stored lease lasts `outageMillis`, and any process may take it over after that time, whatever its release. Only a
 * listed follower may take it sooner. A follower asks the leader several times per `ttl`, and each reply does two
 * things:
 *
 * - It lists the follower. The listing covers the states of the lease that the follower reads within one `ttl` of its
 *   request.
 * - It binds the follower, which takes nothing over for one `ttl`. The next request confirms that, and the leader
 *   counts on it.
 *
 * So the list is never stored. The leader drops an unreachable follower only once the store has confirmed a renewal
 * that is newer than any state which the listing covers: a takeover compares that state, and fails. `cover.ts` has the
 * rules for a store that can lose the lease.
 */

/** What the rules need of a contender's timing. */
interface Timing {
  readonly ttlMillis: number
  readonly guardMillis: number
  readonly drift: number
}

/** One leadership, as the store names it. */
interface Term {
  readonly holder: string
  readonly epoch: number
}

/** A follower asks to be listed, and confirms the last reply. */
export interface FollowRequest extends Term {
  /** The follower's run. Another run of its node has promised nothing. */
  readonly follower: string
  /** The follower's clock. */
  readonly sentAtMillis: number
  /** `repliedAtMillis` of the last reply in this term. */
  readonly confirms?: number
  /** The follower's `ttl`. */
  readonly ttlMillis: number
}

/** The leader has listed the follower. */
export interface FollowReply extends Term {
  /** That of the request. */
  readonly sentAtMillis: number
  /** The leader's clock. */
  readonly repliedAtMillis: number
  /** The leader's `ttl`, which both sides count with. */
  readonly ttlMillis: number
  /** Whether the listing is also a cover. */
  readonly covers?: boolean
}

/** The leader's list, by run. Times are on its own clock. */
export type Followers = ReadonlyMap<string, { readonly repliedAtMillis: number; readonly confirmedAtMillis: number }>

/** What a listed follower knows. Times are on its own clock. */
export interface Following {
  readonly reply: FollowReply
  /** It takes nothing over before this moment. */
  readonly boundUntilMillis: number
  /** Its listing covers the states of the lease that it read before this moment. */
  readonly listedUntilMillis: number
}

/** How often a follower asks. A confirmation is one interval old when it arrives, and three in a row may be lost. */
export const followIntervalMillis = ({ ttlMillis }: Timing): number => ttlMillis / 6

/**
 * Lists a follower that is about to get a reply. A new follower can do nothing before a reply has bound it, so it
 * counts as confirmed.
 */
export const listFollower = (followers: Followers, request: FollowRequest, nowMillis: number): Followers => {
  const known = followers.get(request.follower)
  const confirmedAtMillis =
    known === undefined ? nowMillis : Math.max(known.confirmedAtMillis, request.confirms ?? -Infinity)
  return new Map(followers).set(request.follower, { repliedAtMillis: nowMillis, confirmedAtMillis })
}

/** The list after the store has confirmed a renewal that was sent at this moment. */
export const dropUnreachable = (followers: Followers, sentAtMillis: number, { ttlMillis }: Timing): Followers =>
  new Map([...followers].filter(([, { repliedAtMillis }]) => sentAtMillis < repliedAtMillis + ttlMillis))

/**
 * Until when no follower can take the lease over, and no other process either. The guard grows with the time, as drift
 * does.
 */
export const failsafeUntilMillis = (
  followers: Followers,
  renewedAtMillis: number,
  { guardMillis, outageMillis, ttlMillis }: Timing & { readonly outageMillis: number }
): number =>
  Math.min(
    renewedAtMillis + outageMillis * (1 - guardMillis / ttlMillis),
    ...[...followers.values()].map(({ confirmedAtMillis }) => confirmedAtMillis + ttlMillis - guardMillis)
  )

/** Whether both name one leadership. */
export const isSameTerm = (
  one: Term | undefined,
  other: { readonly holder: string | undefined; readonly epoch: number } | undefined
): boolean => one !== undefined && one.holder === other?.holder && one.epoch === other.epoch

/** What a follower knows after a reply. A reply that was overtaken by a later one changes nothing. */
export const takeReply = (
  following: Following | undefined,
  reply: FollowReply,
  nowMillis: number,
  { drift }: Timing
): Following =>
  following !== undefined && isSameTerm(following.reply, reply) && reply.sentAtMillis <= following.reply.sentAtMillis
    ? following
    : {
        reply,
        boundUntilMillis: nowMillis + reply.ttlMillis * (1 + drift),
        listedUntilMillis: reply.sentAtMillis + reply.ttlMillis * (1 - 2 * drift)
      }

/**
 * When a follower may take over a lease that it has read unchanged since `sinceMillis`; undefined if its listing does
 * not cover that.
 */
export const earlyExpiryMillis = (
  following: Following | undefined,
  lease: Parameters<typeof isSameTerm>[1],
  sinceMillis: number,
  { drift }: Timing
): number | undefined =>
  following !== undefined && isSameTerm(following.reply, lease) && sinceMillis < following.listedUntilMillis
    ? Math.max(sinceMillis + following.reply.ttlMillis * (1 + drift), following.boundUntilMillis)
    : undefined
