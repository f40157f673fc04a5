/**
 * The status of all groups of the local server, from a few requests. With the system account, the server reports its
 * own replicas in one response. Otherwise the account's listings tell, which ask the leader of every stream, and cost a
 * request for each stream with consumers.
 */
import type { SkippedRecord } from "@coterie/election"
import type { Reason } from "@coterie/election/driver"
import { monotonicMillis } from "@coterie/membership"
import { Effect } from "effect"

import { groupName, isAssetName } from "./core/natsGroups.ts"
import { accountOf, askFor, assetStatus, type Driver, reasoned } from "./driver.ts"
import type { ServerInfo } from "./greeting.ts"
import { type ListedGroup, type Listing, skipMalformed, withinLimit } from "./listGroups.ts"
import { type AssetReading, decodeReplicas, decodeTerms } from "./replies.ts"

/** The server logs each request that it denies, so a denied one is repeated only after this time. */
const deniedMillis = 600_000

/** Makes the reading. `list` is the account's listing. */
export const makeReadStatuses = (driver: Driver, list: Effect.Effect<Listing, Reason>) => {
  let deniedUntilMillis = -Infinity
  const report = Effect.fnUntraced(function* (local: ServerInfo, account: string) {
    const nowMillis = yield* monotonicMillis
    if (nowMillis < deniedUntilMillis) return undefined
    return yield* readReport(driver, local, account).pipe(
      Effect.tapErrorTag("Unauthorized", () => Effect.sync(() => (deniedUntilMillis = nowMillis + deniedMillis))),
      Effect.orElseSucceed(() => undefined)
    )
  })
  return Effect.gen(function* () {
    const local = yield* reasoned(driver.client.local)
    const account = driver.options.system === undefined ? undefined : yield* accountOf(driver, local)
    const reported = account === undefined ? undefined : yield* report(local, account)
    const { groups, skipped } = reported ?? (yield* list)
    const terms = account === undefined ? noTerms : yield* readTerms(driver, local, account)
    // Where the terms cannot be read, `status` says why.
    const statusOf = (name: string, asset: AssetReading | undefined) =>
      asset &&
      terms &&
      assetStatus(
        name,
        local,
        { ...asset.cluster, lastSequence: asset.lastSequence },
        terms.get(asset.cluster.raftGroup ?? "")
      )
    return { groups: new Map(Array.from(groups, ([name, asset]) => [name, statusOf(name, asset)])), skipped }
  })
}

const noTerms: ReadonlyMap<string, number> = new Map()

const readTerms = (driver: Driver, { server_id: serverId }: ServerInfo, account: string) =>
  askFor(driver, { _tag: "RaftState", serverId, account, raftGroup: undefined }, decodeTerms).pipe(
    Effect.orElseSucceed(() => undefined)
  )

/**
 * Undefined if the server has no meta leader, and so may not know its groups, or if a leaf node of the same name has
 * responded.
 */
const readReport = Effect.fnUntraced(function* (driver: Driver, local: ServerInfo, account: string) {
  const { server_id, server_name: self } = local
  const request = { _tag: "Replicas", server: self, account, consumers: driver.options.consumers } as const
  const { hasMetaLeader, serverId, streams } = yield* askFor(driver, request, decodeReplicas)
  if (!hasMetaLeader || serverId !== server_id) return undefined
  const found: Array<ListedGroup> = [[groupName({ _tag: "Meta" }), undefined]]
  const skipped: Array<SkippedRecord> = []
  const add = Effect.fnUntraced(function* (group: string, asset: AssetReading) {
    if (isAssetName(asset.name)) found.push([group, withSelf(asset, self)])
    else skipped.push(yield* skipMalformed(asset.name))
  })
  for (const { stream } of streams)
    if (isGroup(stream)) yield* add(groupName({ _tag: "Stream", stream: stream.name }), stream)
  for (const { consumers, stream } of streams)
    for (const consumer of consumers.filter(isGroup))
      yield* add(groupName({ _tag: "Consumer", stream: stream.name, consumer: consumer.name }), consumer)
  // A report has no order of its own, and the limit must leave the same groups out each time.
  return yield* withinLimit(driver, found.toSorted(inListOrder), skipped)
})

const isGroup = ({ cluster }: AssetReading): boolean => cluster.replicas.size > 0

/** The meta group, then streams, then consumers. */
const inListOrder = ([a]: ListedGroup, [b]: ListedGroup): number =>
  "msc".indexOf(a.charAt(0)) - "msc".indexOf(b.charAt(0)) || (a < b ? -1 : 1)

/** A follower lists the leader among its peers, and leaves itself out. */
const withSelf = (asset: AssetReading, self: string): AssetReading => {
  const replicas = new Map(asset.cluster.replicas).set(self, {
    isCurrent: true,
    isOffline: false,
    sinceContactMillis: 0
  })
  replicas.delete(asset.cluster.leader ?? "")
  return { ...asset, cluster: { ...asset.cluster, replicas } }
}
