/**
 * Makes an election of nodes from that of the lease's holders, and joins the holder that this process sees renewing in
 * its own store.
 */
import { Election, type Leadership } from "@coterie/election"
import { holderAddress, nameTaken } from "@coterie/election/internal/holderAddress"
import { Membership, monotonicMillis, type NodeId } from "@coterie/membership"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { Duration, Effect, Fiber, Option, Schedule, Stream } from "effect"

import type { StoreSecret } from "./storeSecret.ts"

/** Who follows the holder of which lease. */
export interface Follower {
  readonly self: NodeId
  readonly name: string
  readonly lease: Duration.Duration
  readonly secret: StoreSecret
  /** Asks the process at this address to renew its lease now. */
  readonly knock: (address: string) => void
}

/** How soon a process tries again to read the secret, or to join the leader. */
const retryAfter = "200 millis"

/** How long the start waits for a store that does not answer. */
export const firstAnswerTimeout = "1 second"

/** Follows until the scope closes. Fails with `OptionInvalid` when `lead` holds the lease. */
export const followHolder = Effect.fnUntraced(function* (follower: Follower) {
  const { lease, name, secret, self } = follower
  const holders = yield* Election
  const confirmed = holders.confirmedChanges ?? holders.changes
  // The election reports problems with the store.
  const refresh = Effect.retry(secret.refresh, Schedule.spaced(retryAfter))

  let lastHolder: string | undefined
  const follow = (holder: string | undefined) => {
    const isBack = holder === lastHolder
    lastHolder = holder ?? lastHolder
    return holder === undefined || holder === holders.self ? Effect.void : stayWith(holder, isBack, follower)
  }

  yield* confirmed.pipe(
    Stream.switchMap(({ leader }) =>
      Stream.fromEffect(
        Effect.all([Effect.repeat(refresh, Schedule.spaced(lease)), follow(leader)], { concurrency: 2 })
      )
    ),
    Stream.runDrain,
    keepRunning("shards"),
    Effect.forkScoped
  )
  // A later holder is confirmed by its takeover.
  const seen = yield* firstLeader(holders.changes).pipe(
    Effect.tap((holder) => Effect.sync(() => knockAt(Option.getOrUndefined(holder), follower))),
    Effect.forkScoped
  )
  const first = Option.flatten(yield* Effect.timeoutOption(Fiber.join(seen), firstAnswerTimeout))
  if (Option.exists(first, isOfLead)) {
    // Its process may have died long ago.
    const living = yield* firstLeader(confirmed)
    if (Option.isSome(living) && isOfLead(living.value)) return yield* nameTaken("runShards", name, living.value)
  }
  return Election.of({
    ...holders,
    self,
    leadership: Effect.map(holders.leadership, nameNode),
    changes: Stream.map(holders.changes, nameNode),
    confirmedChanges: Stream.map(confirmed, nameNode)
  })
})

const knockAt = (holder: string | undefined, { knock, self }: Follower): void => {
  const leader = holder === undefined ? undefined : holderAddress(holder)
  if (leader !== undefined && leader.node !== self) knock(leader.address)
}

/**
 * Joins the holder whenever it is not a living member. Warns once when that fails for longer than a lease. A holder
 * that `isBack` for a new term may have restarted, and then knows no member, although its predecessor still counts as
 * alive.
 */
const stayWith = Effect.fnUntraced(function* (
  holder: string,
  isBack: boolean,
  { lease, name, secret, self }: Follower
) {
  const membership = yield* Membership
  const leader = holderAddress(holder)
  if (leader === undefined) return yield* Effect.logError(nameTaken("runShards", name, holder).message)
  const { address, node } = leader
  // Membership would not notice, because this process would never try to join.
  if (node === self) return yield* Effect.logError(sameName, { name, self, other: address })
  // Without the secret, the holder would refuse this process as a stranger, and both would warn.
  yield* secret.known
  const nextWarning = Effect.map(monotonicMillis, (now) => now + Duration.toMillis(lease))
  let warnAtMillis = yield* nextWarning
  const join = Effect.gen(function* () {
    const member = (yield* membership.members).find(({ id }) => id === node)
    // One that has left keeps the lease for another moment.
    if (member?.address === address && (member.state === "alive" || member.state === "left"))
      warnAtMillis = yield* nextWarning
    else yield* membership.join([address])
  })
  const warn = Effect.fnUntraced(function* ({ detail }: { readonly detail: string }) {
    if ((yield* monotonicMillis) < warnAtMillis) return
    warnAtMillis = Infinity
    yield* Effect.logWarning(cannotJoin, { name, coordinator: node, address, reason: detail })
  })
  if (isBack) yield* Effect.ignore(membership.join([address]))
  return yield* join.pipe(Effect.catch(warn), Effect.repeat(Schedule.spaced(retryAfter)))
})

const sameName = "another process uses this process's name, so this one gets no shards. Give each process its own self"

const cannotJoin =
  "this process gets no shards, because it cannot join their coordinator. Its address must be reachable over UDP and TCP"

const firstLeader = (changes: Stream.Stream<Leadership>) =>
  changes.pipe(
    Stream.map(({ leader }) => leader),
    Stream.filter((leader) => leader !== undefined),
    Stream.runHead
  )

const isOfLead = (holder: string): boolean => holderAddress(holder) === undefined

const nameNode = ({ leader, term }: Leadership): Leadership => ({
  leader: leader === undefined ? undefined : holderAddress(leader)?.node,
  term
})
