/** Which groups the local server has, as of now and as of the last reading. */
import { Duration, Effect } from "effect"

import type { SkippedRecord } from "../../ConsensusGroups.ts"
import { makeCachedListing } from "./cachedListing.ts"
import type { Driver } from "./driver.ts"
import { listGroups, type Listing } from "./listGroups.ts"
import { makeReadStatuses } from "./readStatuses.ts"

/**
 * How long a list may take when there is an old one, and how long the server may take to show that it is awake:
 * together less than 3 s, after which `combineGroups` gives an engine up.
 */
const listPatience = Duration.seconds(2)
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
    // The names change seldom, but the leaders may have.
    aged: (old: Listing): Listing => ({
      ...old,
      groups: new Map(Array.from(old.groups.keys(), (name) => [name, undefined]))
    }),
    isAwake: Effect.isSuccess(driver.client.ping(driver.options.url, awakeTimeout)),
    patience: listPatience
  })
  return {
    list: Effect.map(listing, ({ groups }) => [...groups.keys()]),
    statuses: Effect.map(Effect.tap(makeReadStatuses(driver, listing), remember), ({ groups }) => groups),
    skipped: Effect.sync(() => skipped)
  }
})
