/**
 * Asks all NATS servers at once, through the system account, what they hold and where they listen. Leaf nodes that
 * share that account answer too, maybe under the same names, so only the answers of the local server's JetStream
 * cluster are kept.
 */
import { Unavailable } from "@coterie/election"
import type { Unreadable } from "@coterie/election/driver"
import { Duration, Effect, type Schema } from "effect"

import type { Connections } from "../connections.ts"
import { isSameServer, metaLeaderIn, ownReports } from "../core/ownReports.ts"
import type { ServerInfo } from "../greeting.ts"
import type { NatsOptions } from "../NatsOptions.ts"
import { decoderOf, HealthReport, JetStreamReport, ServerReport } from "../reports.ts"

/** How the local server is reached. */
export interface Link {
  readonly connections: Connections
  readonly options: NatsOptions
}

/** Without a limit, the answer ends after 1024 accounts. */
const streams = { accounts: true, streams: true, config: true, limit: 1_000_000 }

/**
 * The streams that each server holds. Ends when the meta leader and all its peers have answered, or after
 * `probeTimeout`.
 */
export const surveyJetStream = (link: Link, local: ServerInfo) =>
  survey(link, {
    subject: "$SYS.REQ.SERVER.PING.JSZ",
    payload: JSON.stringify(streams),
    reply: JetStreamReport,
    keep: (reports) => ownReports(reports, local),
    isComplete: (reports) => {
      const names = new Set(reports.map(({ server }) => server.name))
      const meta = metaLeaderIn(reports)?.data.meta_cluster
      return meta !== undefined && (meta.replicas ?? []).every(({ name }) => names.has(name))
    }
  })

/** The streams of these servers again, and their consumers if asked for. */
export const surveyStreams = (link: Link, servers: ReadonlyArray<JetStreamReport>, { consumer = false } = {}) =>
  survey(link, {
    subject: "$SYS.REQ.SERVER.PING.JSZ",
    payload: JSON.stringify({ ...streams, consumer }),
    reply: JetStreamReport,
    ...answersOf<JetStreamReport>(servers)
  })

/** Where these servers listen. */
export const surveyAddresses = (link: Link, servers: ReadonlyArray<JetStreamReport>) =>
  survey(link, {
    subject: "$SYS.REQ.SERVER.PING.VARZ",
    payload: "",
    reply: ServerReport,
    ...answersOf<ServerReport>(servers)
  })

/** What these servers' health checks complain of: in all, or about `only` one stream. */
export const surveyHealth = (
  link: Link,
  servers: ReadonlyArray<JetStreamReport>,
  only?: { readonly account: string; readonly stream: string }
) =>
  survey(link, {
    subject: "$SYS.REQ.SERVER.PING.HEALTHZ",
    payload: JSON.stringify({ details: true, ...only }),
    reply: HealthReport,
    ...answersOf<HealthReport>(servers)
  })

const answersOf = <A extends Pick<ServerReport, "server">>(
  servers: ReadonlyArray<JetStreamReport>
): Pick<Survey<A>, "isComplete" | "keep"> => ({
  keep: (reports) => reports.filter((report) => servers.some((known) => isSameServer(known, report))),
  isComplete: (reports) => reports.length >= servers.length
})

interface Survey<A> {
  readonly subject: string
  readonly payload: string
  readonly reply: Schema.Codec<A, unknown>
  readonly keep: (reports: ReadonlyArray<A>) => ReadonlyArray<A>
  /** Gets the reports that are kept. */
  readonly isComplete: (reports: ReadonlyArray<A>) => boolean
}

/** A server whose answer cannot be read counts as unreachable. */
const survey = <A>(
  { connections, options }: Link,
  { isComplete, keep, payload, reply, subject }: Survey<A>
): Effect.Effect<ReadonlyArray<A>, Unreadable> => {
  const decode = decoderOf(reply)
  const maxWait = Math.ceil(Duration.toMillis(options.probeTimeout))
  const timeout = Duration.sum(options.statusTimeout, options.probeTimeout)
  return connections
    .use({ address: options.url, account: "system" }, timeout, async (connection) => {
      const reports: Array<A> = []
      for await (const message of await connection.requestMany(subject, payload, { maxWait })) {
        const report = decode(message.string())
        if (report !== undefined) reports.push(report)
        if (isComplete(keep(reports))) break
      }
      return keep(reports)
    })
    .pipe(
      Effect.catchTag("NoResponders", () =>
        Effect.fail(new Unavailable({ detail: `no responders for ${subject}; is this user in the system account?` }))
      )
    )
}
