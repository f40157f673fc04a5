/** The calls with which a host administers one of its own etcd members. */
import { Duration, Effect, Schema } from "effect"

import { makeEngineHttp } from "../EngineHttp.ts"
import { adminCalls, alarmNames, disarming } from "./core/adminCalls.ts"
import { type EtcdEndpoint, makeEtcdClient } from "./EtcdClient.ts"
import { withGrpc } from "./withGrpc.ts"

export { bytesIn, grpcRequest } from "./core/etcdGrpc.ts"

const Alarm = Schema.Struct({ memberID: Schema.optional(Schema.String), alarm: Schema.String })

const Alarms = Schema.fromJsonString(Schema.Struct({ alarms: Schema.optional(Schema.Array(Alarm)) }))

const Status = Schema.fromJsonString(
  Schema.Struct({
    header: Schema.Struct({ member_id: Schema.String, revision: Schema.String }),
    leader: Schema.optional(Schema.String),
    dbSizeInUse: Schema.FiniteFromString
  })
)

/** Connects to one member until the scope closes. Each failure is a sentence. */
export const openEtcdAdmin = Effect.fnUntraced(function* (endpoint: EtcdEndpoint) {
  const http = yield* makeEngineHttp({ engine: "etcd", responseBytesMax: 2 ** 24, isDirect: true })
  const client = makeEtcdClient<string>(withGrpc(http, adminCalls), endpoint)
  const ask = (path: string, body = {}, timeout = Duration.seconds(30)) =>
    Effect.mapError(client.ask(endpoint.origin, { path: `/v3/${path}`, body, timeout }), (error) =>
      error._tag === "EtcdRefused" ? error.failure.detail : error.message
    )
  return {
    /** Also true while authentication is off. */
    isRoot: Effect.catchIf(
      Effect.as(ask("auth/user/list"), true),
      (why: string) => /authentication failed|permission denied|user name is empty|user (name )?not found/.test(why),
      () => Effect.succeed(false)
    ),
    /** Adds the user, or sets its password. etcd grants `root` even if no such role exists. */
    putRootUser: (name: string, password: string) =>
      ask("auth/user/add", { name, password }).pipe(
        Effect.catchIf(
          (why) => why.includes("already exists"),
          () => Effect.void
        ),
        Effect.andThen(ask("auth/user/grant", { user: name, role: "root" })),
        // This comes last, because it may end the session of the caller itself.
        Effect.andThen(ask("auth/user/changepw", { name, password }))
      ),
    alarms: ask("maintenance/alarm").pipe(
      Effect.flatMap((body) => Effect.mapError(Schema.decodeEffect(Alarms)(body), ({ message }) => message)),
      Effect.map(({ alarms = [] }) =>
        alarms.map(({ alarm, memberID }) => ({ memberID, alarm: alarmNames[Number(alarm)] ?? alarm }))
      )
    ),
    disarm: ({ alarm, memberID }: typeof Alarm.Type) => ask("maintenance/alarm", disarming(alarm, memberID)),
    /** `usedBytes` leaves out the free pages. */
    status: ask("maintenance/status").pipe(
      Effect.flatMap((body) => Effect.mapError(Schema.decodeEffect(Status)(body), ({ message }) => message)),
      Effect.map(({ dbSizeInUse, header, leader }) => ({
        isLeader: leader === header.member_id,
        revision: header.revision,
        usedBytes: dbSizeInUse
      }))
    ),
    /** Drops the history before this revision on all members. */
    compact: (revision: string) =>
      Effect.catchIf(
        Effect.asVoid(ask("kv/compaction", { revision })),
        (why) => why.includes("has been compacted"),
        () => Effect.void
      ),
    defragment: (timeout: Duration.Duration) => ask("maintenance/defragment", {}, timeout)
  }
})
