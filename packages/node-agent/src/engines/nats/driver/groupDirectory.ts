/**
 * Lists the groups of the local server, and responds in time even if JetStream is slow.
 *
 * JetStream waits 4 s for a stream that does not respond before it lists the others. It does so for as long as that
 * stream has no leader, which may be hours. Callers time out sooner, and the list of groups rarely changes, so they get
 * the previous list instead.
 */
import type { SkippedRecord } from "@coterie/election"
import { Duration, Effect, Fiber, type Scope } from "effect"

import type { Driver } from "./driver.ts"
import { listGroups, type Listing } from "./listGroups.ts"
import { makeReadStatuses } from "./readStatuses.ts"

/**
 * How long to wait for a new list if an old one exists, and then for the server to respond to a ping. Together they are
 * below the 3 s after which `combineGroups` gives up on an engine.
 */
const listTimeout = Duration.seconds(2)
const awakeTimeout = Duration.millis(500)

/** `onListed` gets the names after each reading. */
export const makeGroupDirectory = Effect.fnUntraced(function* (
  driver: Driver,
  onListed: (names: ReadonlyArray<string>) => void
) {
  let skipped: ReadonlyArray<SkippedRecord> = []
  const remember = (found: { readonly groups: ReadonlyMap<string, unknown>; readonly skipped: typeof skipped }) =>
    Effect.sync(() => {
      onListed([...found.groups.keys()])
      skipped = found.skipped
    })
  const listing = yield* makeCachedListing({
    list: Effect.tap(listGroups(driver), remember),
    // Names rarely change, but the old list's leaders may be outdated.
    aged: (old: Listing): Listing => ({
      ...old,
      groups: new Map(Array.from(old.groups.keys(), (name) => [name, undefined]))
    }),
    isAwake: Effect.isSuccess(driver.client.ping(driver.options.url, awakeTimeout)),
    timeout: listTimeout
  })
  return {
    list: Effect.map(listing, ({ groups }) => [...groups.keys()]),
    statuses: Effect.map(Effect.tap(makeReadStatuses(driver, listing), remember), ({ groups }) => groups),
    skipped: Effect.sync(() => skipped)
  }
})

interface SlowList<A, E> {
  /** Lists the current groups. It has its own timeouts. */
  readonly list: Effect.Effect<A, E>
  /** The part of an earlier list that can still be used. */
  readonly aged: (list: A) => A
  /** Whether the server responds at all. If it does not, an old list would hide the outage. */
  readonly isAwake: Effect.Effect<boolean>
  /** How long to wait for a new list when there is an old one. */
  readonly timeout: Duration.Input
}

/**
 * Runs one listing at a time, which concurrent callers share, and which continues if they give up. A caller that has
 * waited for `timeout` gets the previous list, if there is one.
 */
const makeCachedListing = <A, E>({
  aged,
  isAwake,
  list,
  timeout
}: SlowList<A, E>): Effect.Effect<Effect.Effect<A, E>, never, Scope.Scope> =>
  Effect.map(Effect.scope, (scope) => {
    let last: A | undefined
    let running: Fiber.Fiber<A, E> | undefined
    const listing = Effect.tap(list, (found) => Effect.sync(() => (last = found)))
    const joined = Effect.suspend(() =>
      running !== undefined && running.pollUnsafe() === undefined
        ? Effect.succeed(running)
        : Effect.tap(Effect.forkIn(listing, scope), (fiber) => Effect.sync(() => (running = fiber)))
    )
    const old = Effect.sleep(timeout).pipe(
      Effect.andThen(isAwake),
      Effect.flatMap((awake) => (awake && last !== undefined ? Effect.succeed(aged(last)) : Effect.never))
    )
    return Effect.flatMap(joined, (fiber) => Effect.raceFirst(Fiber.join(fiber), old))
  })
