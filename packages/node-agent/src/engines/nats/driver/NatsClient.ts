/** What the driver asks NATS servers, counted and bounded: requests about groups to the local server, and pings to any. */
import { ProtocolViolation } from "@coterie/election"
import { Duration, Effect, Metric, type Scope } from "effect"

import { type Call, type Connections, makeConnections, type RequestFailure } from "./connections.ts"
import { encodeRequest, type NatsRequest } from "./core/natsGroups.ts"
import { decodeServerInfo, type ServerInfo } from "./greeting.ts"
import type { NatsOptions } from "./NatsOptions.ts"

/** Observers of the driver. */
export interface NatsHooks {
  /** Called before each request is sent, with its subject, and before each ping, with `PING`. Must not throw. */
  readonly onRequest?: (subject: string, address: string) => void
}

/** What the driver asks NATS servers. */
export interface NatsClient {
  /** Asks by way of the server at `address`, by default the local one, and answers with the text of the reply. */
  readonly ask: (
    request: NatsRequest,
    timeout: Duration.Duration,
    address?: string
  ) => Effect.Effect<string, RequestFailure>
  /** Like `ask`, for a request that many servers answer. Ends when the replies so far are enough, or after `timeout`. */
  readonly survey: (
    request: NatsRequest,
    timeout: Duration.Duration,
    isEnough: (replies: ReadonlyArray<string>) => boolean,
    address?: string
  ) => Effect.Effect<ReadonlyArray<string>, RequestFailure>
  /** What the local server says about itself and the account; from the connection, so it may be a moment old. */
  readonly local: Effect.Effect<ServerInfo, RequestFailure>
  /** Time of a ping to the server at this address, and what the server says about itself. */
  readonly ping: (
    address: string,
    timeout: Duration.Duration
  ) => Effect.Effect<{ readonly roundTrip: Duration.Duration; readonly server: ServerInfo }, RequestFailure>
}

const requests = Metric.counter("nats_requests_total", {
  description: "Requests sent to NATS servers, by kind",
  incremental: true
})

/** Makes the client; its connections close with the scope, unused ones after a few minutes. */
export const makeNatsClient = (options: NatsOptions, hooks: NatsHooks): Effect.Effect<NatsClient, never, Scope.Scope> =>
  Effect.gen(function* () {
    const connections = yield* makeConnections(options)
    const local = options.url
    const ask: NatsClient["ask"] = (request, timeout, address = local) => {
      const { account, payload, subject } = encodeRequest(request)
      // The client's own deadline only tidies up after ours.
      const requestOptions = { timeout: Math.ceil(Duration.toMillis(timeout)) + 1000 }
      return note(hooks, request._tag, subject, address).pipe(
        Effect.andThen(
          connections.use({ address, account }, timeout, (connection) =>
            connection.request(subject, payload, requestOptions)
          )
        ),
        Effect.flatMap(({ data }) =>
          data.length > bytesMaxOf(request, options)
            ? Effect.fail(new ProtocolViolation({ detail: `${subject} answered ${data.length} bytes` }))
            : Effect.succeed(new TextDecoder().decode(data))
        )
      )
    }

    const ping: NatsClient["ping"] = (address, timeout) =>
      Effect.gen(function* () {
        const use = <A>(call: Call<A>) => connections.use({ address, account: "own" }, timeout, call)
        // Connecting is no part of the round trip.
        const [connection, remote_account] = yield* use(async (...open) => open)
        yield* note(hooks, "Ping", "PING", address)
        const [roundTrip] = yield* Effect.timed(use((open) => open.flush()))
        // By now, the server has also said what follows from the login.
        return { roundTrip, server: yield* decodeServerInfo({ ...connection.info, remote_account }) }
      })

    return {
      ask,
      survey: makeSurvey(connections, options, hooks),
      ping,
      local: connections
        .use({ address: local, account: "own" }, options.statusTimeout, async ({ info }, account, greeting) => ({
          ...info,
          connect_urls: info?.connect_urls ?? greeting.connect_urls ?? [],
          remote_account: account
        }))
        .pipe(Effect.flatMap(decodeServerInfo))
    }
  })

const makeSurvey =
  (connections: Connections, options: NatsOptions, hooks: NatsHooks): NatsClient["survey"] =>
  (request, timeout, isEnough, address = options.url) => {
    const { account, payload, subject } = encodeRequest(request)
    const maxWait = Math.ceil(Duration.toMillis(timeout))
    const bytesMax = bytesMaxOf(request, options)
    // Peers that do not respond are no fault of the connection, so the connection's deadline comes later.
    const collect = connections.use({ address, account }, Duration.times(timeout, 2), async (connection) => {
      const replies: Array<string> = []
      for await (const reply of await connection.requestMany(subject, payload, { maxWait })) {
        if (reply.data.length <= bytesMax) replies.push(reply.string())
        if (isEnough(replies)) break
      }
      return replies
    })
    return Effect.andThen(note(hooks, request._tag, subject, address), collect)
  }

/** A server's report has all its streams, and cannot be paged. */
const bytesMaxOf = (request: NatsRequest, { responseBytesMax }: NatsOptions): number =>
  request._tag === "Report" ||
  request._tag === "Replicas" ||
  (request._tag === "RaftState" && request.raftGroup === undefined)
    ? Infinity
    : responseBytesMax

const note = (
  hooks: NatsHooks,
  kind: NatsRequest["_tag"] | "Ping",
  subject: string,
  address: string
): Effect.Effect<void> =>
  Effect.andThen(
    Metric.update(Metric.withAttributes(requests, { kind }), 1),
    Effect.sync(() => hooks.onRequest?.(subject, address))
  )
