/**
 * Asks JetStream, by way of one server, for everything that the user may see. No call fails: what is missing is part of
 * the answer.
 */
import { Duration, Effect, Result } from "effect"

import type { RequestFailure } from "../connections.ts"
import { hasUnreportedConsumers, isHeard } from "../core/assets.ts"
import { type AssetGroup, isAssetName, type NatsRequest } from "../core/natsGroups.ts"
import { isSameServer, metaLeaderIn, ownReports } from "../core/ownReports.ts"
import type { Driver } from "../driver.ts"
import type { ServerInfo } from "../greeting.ts"
import type { JetStreamAnswers, ListFailure, Listing, SystemReports } from "../NatsSurvey.ts"
import {
  AccountReport,
  Consumer,
  decoderOf,
  HealthReport,
  JetStreamReport,
  ListPage,
  ServerReport,
  Stream
} from "../reports.ts"

/** The server to ask, and until when. */
export interface Inquiry {
  readonly driver: Driver
  readonly address: string
  readonly server: ServerInfo
  /** The ids of the servers that have greeted us so far. */
  readonly routed: () => ReadonlyArray<string>
  /** The time that is left. */
  readonly left: Effect.Effect<Duration.Duration>
  /**
   * Gives undefined for a request that has no answer. One that was forbidden is not sent again for a while, since the
   * server logs each.
   */
  readonly optional: <A>(kind: string, request: Effect.Effect<A, RequestFailure>) => Effect.Effect<A | undefined>
}

/** JetStream's own page size. */
const pageSize = 256
/** A page with an unresponsive stream takes 4 s, so several are asked for at once. */
const pagesAtOnce = 4
const concurrency = 64
/** JetStream waits this long for unresponsive leaders, and then lists the rest. */
const listTimeout = Duration.seconds(4)
/** A server that runs answers a report sooner. */
const reportTimeout = Duration.seconds(2)

const decodePage = decoderOf(ListPage)
const decodeConsumer = decoderOf(Consumer)
const decodeStream = decoderOf(Stream)
const decodeAccount = decoderOf(AccountReport)
const decodeJetStream = decoderOf(JetStreamReport)
const decodeServer = decoderOf(ServerReport)
const decodeHealth = decoderOf(HealthReport)

/** `streamCount` is how many streams the last listing had. */
export const askJetStream = Effect.fnUntraced(function* (
  inquiry: Inquiry,
  streamCount: number | undefined
): Effect.fn.Return<JetStreamAnswers> {
  const { driver, optional, server } = inquiry
  const [streams, system, limits, account] = yield* Effect.all(
    [
      listStreams(inquiry, streamCount === undefined ? pagesAtOnce : Math.ceil((streamCount + 1) / pageSize)),
      driver.options.system === undefined ? Effect.undefined : askServers(inquiry),
      optional("INFO", ask(inquiry, { _tag: "Account" })),
      server.remote_account !== undefined
        ? Effect.succeed(server.remote_account)
        : Effect.flatMap(inquiry.left, (duration) =>
            Effect.timeoutOrElse(driver.account, { duration, orElse: () => Effect.undefined })
          )
    ],
    { concurrency: "unbounded" }
  )
  const listed = driver.options.consumers && "found" in streams ? streams.found : []
  const consumed = system === undefined ? listed : withUnreportedConsumers(listed, system, account, server)
  const listings = yield* listConsumers(inquiry, consumed)
  return {
    streams,
    // The reports say enough where a listing has failed.
    consumers: new Map(listings.filter(([, listing]) => system === undefined || "found" in listing)),
    system,
    account,
    limits: limits === undefined ? undefined : decodeAccount(limits)
  }
})

const withUnreportedConsumers = (
  streams: ReadonlyArray<Stream>,
  { jetStream }: SystemReports,
  account: string | undefined,
  server: ServerInfo
): ReadonlyArray<Stream> => {
  if (haveAllAnswered(jetStream, server)) return []
  const replicas = jetStream
    .flatMap(({ data }) => data.account_details ?? [])
    .flatMap(({ id, stream_detail }) => (id === (account ?? id) ? (stream_detail ?? []) : []))
  const byStream = Map.groupBy(replicas, ({ config }) => config.name)
  return streams.filter((stream) => hasUnreportedConsumers(stream, byStream.get(stream.config.name) ?? []))
}

const ask = ({ address, driver, left }: Inquiry, request: NatsRequest, timeoutMax = Duration.infinity) =>
  Effect.flatMap(left, (timeout) => driver.client.ask(request, Duration.min(timeout, timeoutMax), address))

const readPages = Effect.fnUntraced(function* (
  inquiry: Inquiry,
  request: (offset: number) => NatsRequest,
  firstCount: number
) {
  const read = (from: number, to: number) =>
    Effect.forEach(
      Array.from({ length: Math.max(0, to - from) }, (_, index) => (from + index) * pageSize),
      (offset) => readPage(inquiry, request(offset)),
      { concurrency: 16 }
    )
  const first = yield* read(0, firstCount)
  return [...first, ...(yield* read(firstCount, Math.ceil((first[0]?.total ?? 0) / pageSize)))]
})

const listFailures: Readonly<Partial<Record<RequestFailure["_tag"], ListFailure["failure"]>>> = {
  Unauthorized: "forbidden",
  NoResponders: "noJetStream"
}
const errorFailures: Readonly<Record<number, ListFailure["failure"]>> = {
  10_008: "noMetaLeader",
  10_014: "deleted",
  10_039: "noJetStream",
  10_059: "deleted",
  10_076: "noJetStream"
}

const readPage = (inquiry: Inquiry, request: NatsRequest): Effect.Effect<ListPage, ListFailure> =>
  ask(inquiry, request).pipe(
    Effect.mapError((error): ListFailure => ({
      failure: listFailures[error._tag] ?? "noAnswer",
      detail: error._tag === "NoResponders" ? "no server answers its API" : error.message
    })),
    Effect.flatMap((text) => {
      const page = decodePage(text)
      if (page !== undefined && page.error === undefined) return Effect.succeed(page)
      const failure = errorFailures[page?.error?.err_code ?? 0] ?? "noAnswer"
      return Effect.fail({ failure, detail: page?.error?.description ?? "a response that cannot be read" })
    })
  )

interface Kind<A> {
  readonly nameOf: (asset: A) => string
  readonly groupOf: (name: string) => AssetGroup
  readonly decode: (text: string) => A | undefined
}

/**
 * Asks again for those that the pages miss. Without a leader any replica answers, and one that was deleted meanwhile is
 * no fault.
 */
const listingOf = Effect.fnUntraced(function* <A>(
  inquiry: Inquiry,
  pages: ReadonlyArray<ListPage>,
  found: ReadonlyArray<A>,
  { decode, groupOf, nameOf }: Kind<A>
): Effect.fn.Return<Listing<A>> {
  const unsupported = Object.fromEntries(pages.flatMap(({ offline }) => Object.entries(offline ?? {})))
  const described = new Set([...found.map(nameOf), ...Object.keys(unsupported)])
  const missing = pages.flatMap((page) => page.missing ?? []).filter((name) => !described.has(name))
  const answers = yield* Effect.forEach(
    missing,
    (name) =>
      isAssetName(name)
        ? Effect.orElseSucceed(ask(inquiry, { _tag: "Info", group: groupOf(name) }, Duration.millis(500)), () => "")
        : Effect.succeed(""),
    { concurrency }
  )
  const isAccountedFor = (text = "") =>
    decode(text) !== undefined || errorFailures[decodePage(text)?.error?.err_code ?? 0] === "deleted"
  return {
    found: [...found, ...answers.flatMap((text) => decode(text) ?? [])],
    unsupported,
    silent: missing.filter((_, index) => !isAccountedFor(answers[index]))
  }
})

const listStreams = Effect.fnUntraced(function* (
  inquiry: Inquiry,
  firstCount: number
): Effect.fn.Return<Listing<Stream> | ListFailure> {
  const listed = yield* Effect.result(readPages(inquiry, (offset) => ({ _tag: "StreamList", offset }), firstCount))
  if (Result.isFailure(listed)) return listed.failure
  return yield* listingOf(
    inquiry,
    listed.success,
    listed.success.flatMap(({ streams }) => streams ?? []),
    {
      nameOf: ({ config }) => config.name,
      groupOf: (stream) => ({ _tag: "Stream", stream }),
      decode: decodeStream
    }
  )
})

const listConsumers = (inquiry: Inquiry, streams: ReadonlyArray<Stream>) =>
  Effect.forEach(
    streams.filter(
      ({ cluster, config, state }) =>
        (state.consumer_count ?? 0) > 0 &&
        (cluster?.leader !== undefined || inquiry.server.cluster === undefined) &&
        isAssetName(config.name)
    ),
    Effect.fnUntraced(function* (
      { cluster, config: { name: stream } },
      index
    ): Effect.fn.Return<readonly [string, Listing<Consumer> | ListFailure]> {
      // One server has no leaders to lose, so its consumers are not worth a wait.
      if (index >= concurrency && inquiry.server.cluster === undefined) return [stream, noTime] as const
      // With all its servers up, a consumer that has just expired is the likelier cause of a wait.
      const wait = (cluster?.replicas ?? []).every(isHeard) ? listTimeout : reportTimeout
      const isLate = Duration.isLessThan(yield* inquiry.left, wait)
      const pages = yield* Effect.result(readPages(inquiry, (offset) => ({ _tag: "ConsumerList", stream, offset }), 1))
      if (Result.isFailure(pages))
        return [stream, isLate && pages.failure.failure === "noAnswer" ? noTime : pages.failure] as const
      const listing = yield* listingOf(
        inquiry,
        pages.success,
        pages.success.flatMap(({ consumers }) => consumers ?? []),
        {
          nameOf: ({ name }) => name,
          groupOf: (consumer) => ({ _tag: "Consumer", stream, consumer }),
          decode: decodeConsumer
        }
      )
      return [stream, listing] as const
    }),
    { concurrency }
  )

const noTime: ListFailure = { failure: "noTime", detail: "no time was left" }

const askServers = Effect.fnUntraced(function* (inquiry: Inquiry): Effect.fn.Return<SystemReports | undefined> {
  const all = yield* survey(inquiry, "JSZ", decodeJetStream, (reports) =>
    haveAllAnswered(ownReports(reports, inquiry.server, inquiry.routed()), inquiry.server)
  )
  const jetStream = ownReports(all, inquiry.server, inquiry.routed())
  if (jetStream.length === 0) return undefined
  const isOurs = (report: HealthReport | ServerReport) => jetStream.some((own) => isSameServer(own, report))
  const isComplete = (reports: ReadonlyArray<HealthReport | ServerReport>) =>
    reports.filter(isOurs).length >= jetStream.length
  const [servers, health] = yield* Effect.all(
    [survey(inquiry, "VARZ", decodeServer, isComplete), survey(inquiry, "HEALTHZ", decodeHealth, isComplete)],
    { concurrency: 2 }
  )
  return { jetStream, servers: servers.filter(isOurs), health: health.filter(isOurs) }
})

const haveAllAnswered = (
  reports: ReadonlyArray<JetStreamReport>,
  { cluster, connect_urls = [] }: ServerInfo
): boolean => {
  const meta = metaLeaderIn(reports)?.data.meta_cluster
  if (cluster === undefined && meta === undefined) return reports.length > 0
  // Without JetStream, only the advertised addresses tell how many servers there are.
  if (meta === undefined)
    return reports.length === connect_urls.length && reports.every(({ data }) => data.disabled === true)
  return (meta.replicas ?? []).every(({ name }) => reports.some(({ server }) => server.name === name))
}

/** A server whose answer cannot be read counts as unreachable. */
const survey = <A>(
  { address, driver, left, optional }: Inquiry,
  report: "HEALTHZ" | "JSZ" | "VARZ",
  decode: (text: string) => A | undefined,
  isEnough: (reports: ReadonlyArray<A>) => boolean
): Effect.Effect<ReadonlyArray<A>> =>
  Effect.flatMap(left, (timeout) => {
    const reports: Array<A> = []
    const add = (replies: ReadonlyArray<string>) => {
      const decoded = decode(replies.at(-1) ?? "")
      if (decoded !== undefined) reports.push(decoded)
      return isEnough(reports)
    }
    // The client waits twice this long for a connection that is stuck.
    const wait = Duration.min(reportTimeout, Duration.divideUnsafe(timeout, 2))
    return Effect.as(optional(report, driver.client.survey({ _tag: "Report", report }, wait, add, address)), reports)
  })
