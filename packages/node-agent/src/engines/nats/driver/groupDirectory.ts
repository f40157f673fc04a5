/**
 * Lists the groups of the local server, and responds in time even if JetStream is slow.
 *
 * JetStream waits 4 s for a stream that does not respond before it lists the others. It does so for as long as that
 * stream has no leader, which may be hours. Callers time out sooner, and the list of groups rarely changes, so they get
 * the previous list instead.
 */
import type { SkippedRecord } from "@coterie/election"
import type { Reason } from "@coterie/election/driver"
import { Duration, Effect, Fiber } from "effect"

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
  const scope = yield* Effect.scope
  let last: Listing | undefined
  let running: Fiber.Fiber<Listing, Reason> | undefined
  const list = Effect.tap(listGroups(driver), (found) => remember((last = found)))
  // One listing runs at a time. Concurrent callers share it, and it continues if they give up.
  const joined = Effect.suspend(() =>
    running !== undefined && running.pollUnsafe() === undefined
      ? Effect.succeed(running)
      : Effect.tap(Effect.forkIn(list, scope), (fiber) => Effect.sync(() => (running = fiber)))
  )
  const old = Effect.sleep(listTimeout).pipe(
    // If the server does not respond at all, an old list would hide the outage.
    Effect.andThen(Effect.isSuccess(driver.client.ping(driver.options.url, awakeTimeout))),
    Effect.flatMap((isAwake) => (isAwake && last !== undefined ? Effect.succeed(namesOnly(last)) : Effect.never))
  )
  const listing = Effect.flatMap(joined, (fiber) => Effect.raceFirst(Fiber.join(fiber), old))
  return {
    list: Effect.map(listing, ({ groups }) => [...groups.keys()]),
    statuses: Effect.map(Effect.tap(makeReadStatuses(driver, listing), remember), ({ groups }) => groups),
    skipped: Effect.sync(() => skipped)
  }
})

/** Names rarely change, but the old list's leaders may be outdated. */
const namesOnly = (old: Listing): Listing => ({
  ...old,
  groups: new Map(Array.from(old.groups.keys(), (name) => [name, undefined]))
})
