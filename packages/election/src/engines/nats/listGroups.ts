/** Which groups the local server is a replica of: all of an account's streams and consumers that have more than one, and the meta group. */
import { Duration, Effect, Metric } from "effect"

import type { Reason } from "../transferLeadership.ts"
import {
  encodeRequest,
  groupName,
  isAssetName,
  type NatsGroup,
  type NatsRequest,
  parseGroup
} from "./core/natsGroups.ts"
import { answerReason, type Driver, readCluster, reasoned } from "./driver.ts"
import { type AssetPage, decodePage } from "./replies.ts"

const skipped = Metric.counter("nats_discovery_skipped_total", {
  description:
    "Streams and consumers that are left out of the list of groups, by reason, counted at each listing",
  incremental: true
})

/** Streams whose consumers are asked for at a time. */
const concurrency = 8

/** How long JetStream itself waits for streams or consumers that say nothing, before it lists the others. */
const serverWait = Duration.seconds(4)

/** How long to wait for what a replica says of a group that has said nothing to JetStream. */
const silentWait = Duration.seconds(1)

/** Silent groups asked for at a time. */
const silentConcurrency = 32

/**
 * Lists the groups as they are now. One that says nothing in time, for want of a leader perhaps, stays in the list if it was in the last one; else
 * its replicas are asked, of which any answers while there is no leader.
 */
export const listGroups = (driver: Omit<Driver, "readings">): Effect.Effect<ReadonlyArray<string>, Reason> =>
  Effect.gen(function* () {
    const { client, options } = driver
    const { server_name: self } = yield* reasoned(client.local)
    const streams = yield* readPages(driver, (offset) => ({ _tag: "StreamList", offset }))
    const hosted = streams.assets.filter((stream) => hosts(stream, self))
    const consumers = yield* Effect.forEach(
      hosted.filter(({ consumerCount }) => options.consumers && consumerCount > 0),
      ({ name }) => listConsumers(driver, name, self),
      { concurrency }
    )
    const found = [
      ...(options.system === undefined ? [] : [groupName({ _tag: "Meta" })]),
      ...hosted.map(({ name }) => groupName({ _tag: "Stream", stream: name })),
      ...(yield* silent(
        driver,
        self,
        [...streams.missing].map((stream) => ({ _tag: "Stream", stream }))
      )),
      ...consumers.flat(),
      ...knownConsumers(driver, ({ stream }) => streams.missing.has(stream))
    ]
    const surplus = found.length - options.groupsMax
    if (surplus > 0) yield* skip("over_limit", `${surplus} groups beyond ${options.groupsMax}`, surplus)
    return found.slice(0, options.groupsMax)
  })

type Asset = AssetPage["assets"][number]

/** Whether the local server is one of several replicas. */
const hosts = ({ cluster: { leader, replicas } }: Pick<Asset, "cluster">, self: string): boolean =>
  replicas.size > 0 && (leader === self || replicas.has(self))

type AssetGroup = Exclude<NatsGroup, { readonly _tag: "Meta" }>
type ConsumerGroup = Extract<NatsGroup, { readonly _tag: "Consumer" }>

/** Those of the silent groups that the local server is known, or said, to be a replica of. */
const silent = (
  driver: Omit<Driver, "readings">,
  self: string,
  groups: ReadonlyArray<AssetGroup>
): Effect.Effect<ReadonlyArray<string>> => {
  const listed = new Set(driver.known())
  const isHosted = (group: AssetGroup) =>
    readCluster(driver, group).pipe(
      Effect.map((cluster) => hosts({ cluster }, self)),
      Effect.timeout(silentWait),
      Effect.orElseSucceed(() => false)
    )
  return Effect.filter(
    groups,
    (group) => (listed.has(groupName(group)) ? Effect.succeed(true) : isHosted(group)),
    { concurrency: silentConcurrency }
  ).pipe(Effect.map((found) => found.map(groupName)))
}

/** Consumers of the last list. */
const knownConsumers = (
  driver: Omit<Driver, "readings">,
  isWanted: (group: ConsumerGroup) => boolean
): ReadonlyArray<string> =>
  driver.known().filter((name) => {
    const group = parseGroup(name)
    return group?._tag === "Consumer" && isWanted(group)
  })

/** The groups of a stream's consumers. When they cannot be read those of the last list stay: the other streams are not to suffer. */
const listConsumers = (
  driver: Omit<Driver, "readings">,
  stream: string,
  self: string
): Effect.Effect<ReadonlyArray<string>, Reason> => {
  const groupOf = (consumer: string) => ({ _tag: "Consumer", stream, consumer }) as const
  return Effect.gen(function* () {
    const { assets, missing } = yield* readPages(driver, (offset) => ({
      _tag: "ConsumerList",
      stream,
      offset
    }))
    return [
      ...assets.filter((asset) => hosts(asset, self)).map(({ name }) => groupName(groupOf(name))),
      ...(yield* silent(driver, self, [...missing].map(groupOf)))
    ]
  }).pipe(
    Effect.catchIf(
      (reason) => reason._tag !== "Unauthorized",
      (reason) =>
        Effect.as(
          skip("unread", `the consumers of ${stream}: ${reason.message}`, 1),
          knownConsumers(driver, (group) => group.stream === stream)
        )
    )
  )
}

/** Reads page after page, until all are read or there are more than enough. */
const readPages = Effect.fnUntraced(function* (
  driver: Omit<Driver, "readings">,
  request: (offset: number) => Extract<NatsRequest, { readonly offset: number }>
) {
  const assets: Array<Asset> = []
  const missing = new Set<string>()
  let offset = 0
  for (;;) {
    const page = yield* readPage(driver, request(offset))
    // A page is so many names long, whether they answered, are missing, or both.
    const names = new Set([...page.assets.map(({ name }) => name), ...page.missing])
    offset += names.size
    for (const name of page.missing.filter(isAssetName)) missing.add(name)
    const usable = page.assets.filter(({ name }) => isAssetName(name))
    const strange = page.assets.length - usable.length
    if (strange > 0) yield* skip("malformed", `${strange} names that no subject can carry`, strange)
    assets.push(...usable)
    const isLast = names.size === 0 || offset >= page.total
    if (isLast || assets.length > driver.options.groupsMax) return { assets, missing }
  }
})

const readPage = Effect.fnUntraced(function* (
  driver: Omit<Driver, "readings">,
  request: Extract<NatsRequest, { readonly offset: number }>
) {
  const { subject } = encodeRequest(request)
  const text = yield* reasoned(
    driver.client.ask(request, Duration.sum(driver.options.statusTimeout, serverWait))
  )
  const page = yield* decodePage(subject, text)
  return page.error === undefined ? page : yield* answerReason(driver, subject, page.error)
})

const skip = (reason: string, detail: string, amount: number): Effect.Effect<void> =>
  Effect.andThen(
    Metric.update(Metric.withAttributes(skipped, { reason }), amount),
    Effect.logDebug("groups left out", { reason, detail })
  )
