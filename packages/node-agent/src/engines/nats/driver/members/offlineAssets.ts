/**
 * The streams and consumers that depend on an unreachable server. Only an account's own users can list those of which
 * no running server has a replica.
 */
import type { MembersReading } from "@coterie/election"
import { Effect } from "effect"

import type { JetStreamReport, ServerReport } from "../reports.ts"
import { listConsumers, listStreams } from "./accountLists.ts"
import { type Link, surveyStreams } from "./surveyServers.ts"

/** Streams whose consumers are asked for at a time. */
const concurrency = 16

/** Names are `ACCOUNT/STREAM` and `ACCOUNT/STREAM/CONSUMER`. */
export const offlineAssets = Effect.fnUntraced(
  function* (link: Link, servers: ReadonlyArray<JetStreamReport>, settings: ReadonlyArray<ServerReport>) {
    const { account, streams } = yield* listStreams(link)
    const consumers = yield* Effect.option(
      Effect.forEach(
        streams,
        (stream) => Effect.map(listConsumers(link, stream), (names) => names.map((name) => `${stream}/${name}`)),
        { concurrency }
      )
    )
    // After the lists, so that what was created meanwhile does not look offline.
    const accounts = (yield* surveyStreams(link, servers, { consumer: true })).flatMap(
      ({ data }) => data.account_details ?? []
    )
    const online = new Set(accounts.flatMap(assetsOf))
    const others = new Set(accounts.map(({ id }) => id).filter((id) => id !== account))
    // With a resolver, a server loads an account only when it needs it.
    const hasResolver = settings.some(({ data }) => (data.trusted_operators_claim ?? []).length > 0)
    return {
      offlineSets: [...streams, ...(consumers._tag === "Some" ? consumers.value.flat() : [])]
        .map((name) => `${account}/${name}`)
        .filter((name) => !online.has(name))
        .toSorted(),
      unlisted: [
        ...(consumers._tag === "None" ? [`the consumers of account ${account}`] : []),
        ...[...others].toSorted().map((id) => `account ${id}`),
        ...(hasResolver ? ["accounts that no running server has loaded"] : [])
      ]
    }
  },
  Effect.orElseSucceed((): Pick<MembersReading, "offlineSets" | "unlisted"> => ({}))
)

type Account = NonNullable<JetStreamReport["data"]["account_details"]>[number]

const assetsOf = ({ id, stream_detail }: Account): ReadonlyArray<string> =>
  (stream_detail ?? []).flatMap(({ config, consumer_detail }) => {
    const stream = `${id}/${config.name}`
    return [stream].concat((consumer_detail ?? []).map(({ name }) => `${stream}/${name}`))
  })
