/** The gRPC calls for etcd's users, alarms, compaction and defragmentation. Field numbers are those of `rpc.proto`. */
import type { GrpcCalls } from "./etcdGrpc.ts"

const fields = (holds: "text" | "uint64", ...names: Array<string>) =>
  new Map(names.map((name, index) => [index + 1, { name, holds }]))

const call = (method: string, request = fields("text")) => ({
  method: `/etcdserverpb.${method}`,
  request,
  answer: new Map()
})

export const adminCalls: GrpcCalls = new Map([
  ["/v3/auth/user/list", call("Auth/UserList")],
  ["/v3/auth/user/add", call("Auth/UserAdd", fields("text", "name", "password"))],
  ["/v3/auth/user/changepw", call("Auth/UserChangePassword", fields("text", "name", "password"))],
  ["/v3/auth/user/grant", call("Auth/UserGrantRole", fields("text", "user", "role"))],
  ["/v3/kv/compaction", call("KV/Compact", fields("uint64", "revision"))],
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
export const alarmNames = ["NONE", "NOSPACE", "CORRUPT"]

const deactivate = 2

/** The body of the request that clears one member's alarm. */
export const disarming = (alarm: string, memberID: string | undefined) => ({
  action: deactivate,
  memberID,
  alarm: alarmNames.indexOf(alarm)
})
