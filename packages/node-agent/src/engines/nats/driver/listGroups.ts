/**
 * Which groups the local server is a replica of: all of an account's streams and consumers that have more than one, and
 * the meta group.
 */
import type { SkippedRecord } from "@coterie/election"
import type { Reason } from "@coterie/election/driver"
import { Duration, Effect, Metric } from "effect"

import {
  type AssetGroup,
  groupName,
  isAssetName,
  type NatsGroup,
  type NatsRequest,
  parseGroup
} from "./core/natsGroups.ts"
import { answerReason, askFor, type Driver, readCluster, reasoned } from "./driver.ts"
import { type AssetReading, decodePage } from "./replies.ts"

const skippedTotal = Metric.counter("nats_discovery_skipped_total", {
  description: "Streams and consumers that are left out of the list of groups, by reason, counted at each listing",
  incremental: true
})

/** Streams whose consumers are asked for at a time. */
const concurrency = 8

/** How long JetStream itself waits for streams or consumers that say nothing, before it lists the others. */
const serverWait = Duration.seconds(4)

/** How long to wait for what a replica says of a group that has said nothing to JetStream. */
const replicaTimeout = Duration.seconds(1)

/** How many unresponsive groups are asked about at a time. */
const replicaConcurrency = 32

/** The groups of the local server. */
export interface Listing {
  /** Each with what the response said about it, if anything. */
  readonly groups: ReadonlyMap<string, AssetReading | undefined>
  readonly skipped: ReadonlyArray<SkippedRecord>
}

/** A group, and what the response said about it. */
export type ListedGroup = readonly [string, AssetReading | undefined]

const unread = (group: string): ListedGroup => [group, undefined]

/**
 * Lists the groups as they are now. One that says nothing in time, for want of a leader perhaps, stays in the list if
 * it was in the last one; else its replicas are asked, of which any answers while there is no leader.
 */
export const listGroups = Effect.fnUntraced(function* (driver: Driver): Effect.fn.Return<Listing, Reason> {
  const { client, options } = driver
  const { server_name: self } = yield* reasoned(client.local)
  const streams = yield* readPages(driver, (offset) => ({ _tag: "StreamList", offset }))
  const hosted = streams.assets.filter((stream) => hosts(stream, self))
  const listed = new Set(driver.known())
  const consumers = yield* Effect.forEach(
    hosted.filter(({ consumerCount }) => options.consumers && consumerCount > 0),
    ({ name }) => listConsumers(driver, name, { self, listed }),
    { concurrency }
  )
  const unresponsiveStreams = [...streams.missing].map((stream) => ({ _tag: "Stream", stream }) as const)
  return yield* withinLimit(
    driver,
    [
      ...(options.system === undefined ? [] : [unread(groupName({ _tag: "Meta" }))]),
      ...hosted.map((asset): ListedGroup => [groupName({ _tag: "Stream", stream: asset.name }), asset]),
      ...(yield* hostedAmong(driver, { self, listed }, unresponsiveStreams)),
      ...consumers.flatMap(({ found }) => found),
      ...knownConsumers(driver, ({ stream }) => streams.missing.has(stream))
    ],
    [...streams.skipped, ...consumers.flatMap(({ skipped }) => skipped)]
  )
})

/** The first `groupsMax` groups. Further ones are reported as skipped. */
export const withinLimit = Effect.fnUntraced(function* (
  { options: { groupsMax } }: Driver,
  found: ReadonlyArray<ListedGroup>,
  skipped: ReadonlyArray<SkippedRecord>
): Effect.fn.Return<Listing> {
  const surplus = found.length - groupsMax
  if (surplus <= 0) return { groups: new Map(found), skipped }
  const record = yield* skip("over_limit", `${surplus} of ${found.length} groups`, `the limit is ${groupsMax}`, surplus)
  return { groups: new Map(found.slice(0, groupsMax)), skipped: [record, ...skipped] }
})

/** Whether the local server is one of several replicas. */
const hosts = ({ cluster: { leader, replicas } }: Pick<AssetReading, "cluster">, self: string): boolean =>
  replicas.size > 0 && (leader === self || replicas.has(self))

type ConsumerGroup = Extract<NatsGroup, { readonly _tag: "Consumer" }>

/** The local server, and the groups of the last list. */
interface Known {
  readonly self: string
  readonly listed: ReadonlySet<string>
}

/** Those of the unresponsive groups that the local server is known, or said, to be a replica of. */
const hostedAmong = (
  driver: Driver,
  { listed, self }: Known,
  groups: ReadonlyArray<AssetGroup>
): Effect.Effect<ReadonlyArray<ListedGroup>> => {
  const isHosted = (group: AssetGroup) =>
    readCluster(driver, group).pipe(
      Effect.map((cluster) => hosts({ cluster }, self)),
      Effect.timeout(replicaTimeout),
      Effect.orElseSucceed(() => false)
    )
  return Effect.filter(groups, (group) => (listed.has(groupName(group)) ? Effect.succeed(true) : isHosted(group)), {
    concurrency: replicaConcurrency
  }).pipe(Effect.map((found) => found.map(groupName).map(unread)))
}

/** Consumers of the last list. */
const knownConsumers = (driver: Driver, isWanted: (group: ConsumerGroup) => boolean): ReadonlyArray<ListedGroup> =>
  driver
    .known()
    .filter((name) => {
      const group = parseGroup(name)
      return group?._tag === "Consumer" && isWanted(group)
    })
    .map(unread)

/**
 * The groups of a stream's consumers. When they cannot be read those of the last list stay: the other streams are not
 * to suffer.
 */
const listConsumers = (driver: Driver, stream: string, known: Known) => {
  const groupOf = (consumer: string) => ({ _tag: "Consumer", stream, consumer }) as const
  return Effect.gen(function* () {
    const { assets, missing, skipped } = yield* readPages(driver, (offset) => ({
      _tag: "ConsumerList",
      stream,
      offset
    }))
    const found = [
      ...assets
        .filter((asset) => hosts(asset, known.self))
        .map((asset): ListedGroup => [groupName(groupOf(asset.name)), asset]),
      ...(yield* hostedAmong(driver, known, [...missing].map(groupOf)))
    ]
    return { found, skipped }
  }).pipe(
    Effect.catchIf(
      (reason) => reason._tag !== "Unauthorized",
      (reason) =>
        Effect.map(skip("unread", `the consumers of stream ${stream}`, reason.message, 1), (record) => ({
          found: knownConsumers(driver, (group) => group.stream === stream),
          // A stream that was deleted meanwhile hides nothing.
          skipped: reason._tag === "UnknownGroup" ? [] : [record]
        }))
    )
  )
}

/** Reads all pages: only its entry shows whether a stream or consumer is a group of the local server. */
const readPages = Effect.fnUntraced(function* (
  driver: Driver,
  request: (offset: number) => Extract<NatsRequest, { readonly offset: number }>
) {
  const assets: Array<AssetReading> = []
  const missing = new Set<string>()
  const skipped: Array<SkippedRecord> = []
  let offset = 0
  for (;;) {
    const asked = request(offset)
    const page = yield* askFor(driver, asked, decodePage, Duration.sum(driver.options.statusTimeout, serverWait))
    if (page.error !== undefined) return yield* answerReason(driver, asked, page.error)
    // A page is so many names long, whether they answered, are missing, or both.
    const names = new Set([...page.assets.map(({ name }) => name), ...page.missing])
    offset += names.size
    for (const name of page.missing.filter(isAssetName)) missing.add(name)
    for (const asset of page.assets) {
      if (isAssetName(asset.name)) assets.push(asset)
      // A consumer whose servers are all down is listed without a name.
      else if (asset.name !== "") skipped.push(yield* skipMalformed(asset.name))
    }
    if (names.size === 0 || offset >= page.total) return { assets, missing, skipped }
  }
})

/** Reports a stream or consumer that cannot be asked about. */
export const skipMalformed = (name: string): Effect.Effect<SkippedRecord> =>
  skip("malformed", JSON.stringify(name), "no subject can carry that name", 1)

const skip = (reason: string, path: string, detail: string, amount: number): Effect.Effect<SkippedRecord> =>
  Metric.update(Metric.withAttributes(skippedTotal, { reason }), amount).pipe(
    Effect.andThen(Effect.logDebug("groups left out", { reason, path, detail })),
    Effect.as({ path, detail, isFault: true, hidesGroups: true })
  )
