/** The calls with which a host administers one of its own etcd members. */
import { Duration, Effect, Schema } from "effect"

import { makeEngineHttp } from "../EngineHttp.ts"
import type { GrpcCalls } from "./core/etcdGrpc.ts"
import { type EtcdEndpoint, makeEtcdClient } from "./EtcdClient.ts"
import { withGrpc } from "./withGrpc.ts"

const fields = (holds: "text" | "uint64", ...names: Array<string>) =>
  new Map(names.map((name, index) => [index + 1, { name, holds }]))

const call = (method: string, request = fields("text")) => ({
  method: `/etcdserverpb.${method}`,
  request,
  answer: new Map()
})

const calls: GrpcCalls = new Map([
  ["/v3/auth/user/list", call("Auth/UserList")],
  ["/v3/auth/user/add", call("Auth/UserAdd", fields("text", "name", "password"))],
  ["/v3/auth/user/changepw", call("Auth/UserChangePassword", fields("text", "name", "password"))],
  ["/v3/auth/user/grant", call("Auth/UserGrantRole", fields("text", "user", "role"))],
  ["/v3/maintenance/defragment", call("Maintenance/Defragment")],
  [
    "/v3/maintenance/alarm",
    {
      ...call("Maintenance/Alarm", fields("uint64", "action", "memberID", "alarm")),
      answer: new Map([[2, { name: "alarms", holds: fields("uint64", "memberID", "alarm"), many: true }]])
    }
  ]
])

/** The gateway gives an alarm's name, and gRPC its number. */
const alarmNames = ["NONE", "NOSPACE", "CORRUPT"]

const Alarm = Schema.Struct({ memberID: Schema.optional(Schema.String), alarm: Schema.String })

const Alarms = Schema.fromJsonString(Schema.Struct({ alarms: Schema.optional(Schema.Array(Alarm)) }))

const deactivate = 2

/** Connects to one member until the scope closes. Each failure is a sentence. */
export const openEtcdAdmin = Effect.fnUntraced(function* (endpoint: EtcdEndpoint) {
  const http = yield* makeEngineHttp({ engine: "etcd", responseBytesMax: 2 ** 24, isDirect: true })
  const client = makeEtcdClient<string>(withGrpc(http, calls), endpoint)
  const ask = (path: string, body = {}, timeout = Duration.seconds(30)) =>
    Effect.mapError(client.ask(endpoint.origin, { path: `/v3/${path}`, body, timeout }), (error) =>
      error._tag === "EtcdRefused" ? error.failure.detail : error.message
    )
  return {
    /** Also true while authentication is off. */
    isRoot: Effect.catchIf(
      Effect.as(ask("auth/user/list"), true),
      (why: string) =>
        /authentication failed|permission denied|user name is empty|user (name )?not found/.test(why),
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
    disarm: ({ alarm, memberID }: typeof Alarm.Type) =>
      ask("maintenance/alarm", { action: deactivate, memberID, alarm: alarmNames.indexOf(alarm) }),
    defragment: (timeout: Duration.Duration) => ask("maintenance/defragment", {}, timeout)
  }
})
