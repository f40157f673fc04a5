/** Asks all NATS servers at once, through the system account, what they hold and where they listen. */
import { Duration, Effect, Option, Schema } from "effect"

import { Unavailable } from "../../ConsensusGroups.ts"
import type { Connections } from "../../engine/nats/connections.ts"
import type { NatsOptions } from "../../engine/nats/NatsOptions.ts"
import type { Unreadable } from "../MembersDriver.ts"

const Name = Schema.String.check(Schema.isMaxLength(256))
const listOf = <S extends Schema.Top>(item: S) => Schema.optionalKey(Schema.NullOr(Schema.Array(item)))

const Server = Schema.Struct({ name: Name, cluster: Schema.optionalKey(Name), tags: listOf(Name) })

const Peer = Schema.Struct({
  name: Name,
  peer: Name,
  current: Schema.optionalKey(Schema.Boolean),
  offline: Schema.optionalKey(Schema.Boolean),
  /** Nanoseconds since the leader heard from it. */
  active: Schema.optionalKey(Schema.Finite),
  lag: Schema.optionalKey(Schema.Finite)
})

const Stream = Schema.Struct({
  name: Name,
  config: Schema.Struct({
    num_replicas: Schema.Int,
    placement: Schema.optionalKey(Schema.NullOr(Schema.Struct({ tags: listOf(Name) })))
  }),
  state: Schema.Struct({ last_seq: Schema.Finite }),
  cluster: Schema.optionalKey(
    Schema.Struct({
      leader: Schema.optionalKey(Name),
      replicas: listOf(Peer),
      /** From 2.15 on, present while the stream moves. */
      desired: Schema.optionalKey(Schema.Unknown)
    })
  )
})

const JetStreamReport = Schema.Struct({
  server: Server,
  data: Schema.Struct({
    disabled: Schema.optionalKey(Schema.Boolean),
    meta_cluster: Schema.optionalKey(
      Schema.Struct({
        leader: Schema.optionalKey(Name),
        peer: Schema.optionalKey(Name),
        replicas: listOf(Peer)
      })
    ),
    account_details: listOf(Schema.Struct({ id: Name, stream_detail: listOf(Stream) }))
  })
})
/** One server's answer to `JSZ`. */
export type JetStreamReport = typeof JetStreamReport.Type

const AddressReport = Schema.Struct({
  server: Server,
  data: Schema.Struct({
    host: Name,
    port: Schema.Int,
    cluster: Schema.Struct({
      addr: Schema.optionalKey(Name),
      cluster_port: Schema.optionalKey(Schema.Int),
      urls: listOf(Name)
    })
  })
})
/** One server's answer to `VARZ`. */
export type AddressReport = typeof AddressReport.Type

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
    reply: AddressReport,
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
  const decode = Schema.decodeUnknownOption(Schema.fromJsonString(reply))
  const maxWait = Math.ceil(Duration.toMillis(options.probeTimeout))
  const timeout = Duration.sum(options.statusTimeout, options.probeTimeout)
  return connections
    .use({ address: options.url, account: "system" }, timeout, async (connection) => {
      const reports: Array<A> = []
      for await (const message of await connection.requestMany(subject, payload, { maxWait })) {
        reports.push(...Option.toArray(decode(message.string())))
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
