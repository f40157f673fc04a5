/** Asks all NATS servers at once, through the system account, what they hold and where they listen. */
import { Duration, Effect, type Schema } from "effect"

import { Unavailable } from "../../../ConsensusGroups.ts"
import type { Unreadable } from "../../../members/MembersDriver.ts"
import type { Connections } from "../connections.ts"
import type { NatsOptions } from "../NatsOptions.ts"
import { decoderOf, JetStreamReport, ServerReport } from "../reports.ts"

/** The local server, and how it is reached. */
export interface Link {
  readonly connections: Connections
  readonly options: NatsOptions
}

/** What each server holds. Ends when the meta leader and all its peers have answered, or after `probeTimeout`. */
export const surveyJetStream = (link: Link) =>
  survey(link, {
    subject: "$SYS.REQ.SERVER.PING.JSZ",
    // Without a limit, the answer ends after 1024 accounts.
    payload: JSON.stringify({ accounts: true, streams: true, config: true, limit: 1_000_000 }),
    reply: JetStreamReport,
    isComplete: (reports) => {
      const names = new Set(reports.map(({ server }) => server.name))
      const meta = metaLeaderIn(reports)?.data.meta_cluster
      return meta !== undefined && (meta.replicas ?? []).every(({ name }) => names.has(name))
    }
  })

/** Where these servers listen. */
export const surveyAddresses = (link: Link, names: ReadonlyArray<string>) =>
  survey(link, {
    subject: "$SYS.REQ.SERVER.PING.VARZ",
    payload: "",
    reply: ServerReport,
    isComplete: (reports) => names.every((name) => reports.some(({ server }) => server.name === name))
  })

/** The report of the server that says it leads the meta group. */
export const metaLeaderIn = (reports: ReadonlyArray<JetStreamReport>): JetStreamReport | undefined =>
  reports.find(({ data, server }) => data.meta_cluster?.leader === server.name)

interface Survey<A> {
  readonly subject: string
  readonly payload: string
  readonly reply: Schema.Codec<A, unknown>
  readonly isComplete: (reports: ReadonlyArray<A>) => boolean
}

/** A server whose answer cannot be read counts as silent. */
const survey = <A>(
  { connections, options }: Link,
  { isComplete, payload, reply, subject }: Survey<A>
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
        if (isComplete(reports)) break
      }
      return reports
    })
    .pipe(
      Effect.catchTag("NoResponders", () =>
        Effect.fail(
          new Unavailable({ detail: `nobody answers ${subject}; is this user in the system account?` })
        )
      )
    )
}
