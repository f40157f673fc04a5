/** The names of the own account's streams and consumers. The meta leader lists them whether or not a server serves them. */
import { Unavailable } from "@coterie/election"
import { Data, Effect, Schema } from "effect"

import { decodeAccount } from "../replies.ts"
import { ApiError, decoderOf } from "../reports.ts"
import type { Link } from "./surveyServers.ts"

/** JetStream is not enabled for the own account. */
export class NoJetStream extends Data.TaggedError("NoJetStream") {}

/** The own account and its streams. */
export const listStreams = Effect.fnUntraced(function* (link: Link) {
  const streams = yield* listNames(link, "$JS.API.STREAM.NAMES")
  const account = yield* decodeAccount("USER.INFO", yield* ask(link, "$SYS.REQ.USER.INFO", ""))
  if (account === undefined) return yield* new Unavailable({ detail: "USER.INFO names no account" })
  return { account, streams }
})

/** The consumers of one of its streams. */
export const listConsumers = (link: Link, stream: string) => listNames(link, `$JS.API.CONSUMER.NAMES.${stream}`)

const ask = ({ connections, options }: Link, subject: string, payload: string) =>
  connections.use({ address: options.url, account: "own" }, options.statusTimeout, async (connection) =>
    (await connection.request(subject, payload, { timeout: 60_000 })).string()
  )

const notEnabledForAccount = 10_039

const listNames = Effect.fnUntraced(function* (link: Link, subject: string) {
  const names: Array<string> = []
  for (;;) {
    const request = ask(link, subject, JSON.stringify({ offset: names.length }))
    const page = decodePage(yield* Effect.catchTag(request, "NoResponders", () => Effect.fail(new NoJetStream())))
    if (page?.error?.err_code === notEnabledForAccount) return yield* new NoJetStream()
    // An error comes with a total of 0, and must not pass for an empty list.
    if (page === undefined || page.error !== undefined)
      return yield* new Unavailable({
        detail: `${subject}: ${page?.error?.description ?? "unreadable response"}`
      })
    const found = page.streams ?? page.consumers ?? []
    names.push(...found)
    if (found.length === 0 || names.length >= page.total) return names
  }
})

const Names = Schema.optionalKey(Schema.NullOr(Schema.Array(Schema.String)))

const decodePage = decoderOf(
  Schema.Struct({ error: Schema.optionalKey(ApiError), total: Schema.Int, streams: Names, consumers: Names })
)
