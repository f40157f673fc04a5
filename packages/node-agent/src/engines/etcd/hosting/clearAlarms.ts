/** A snapshot keeps the alarms of its old members, and the restored group would refuse writes because of them. */
import { Effect } from "effect"

import type { Access } from "../../askReplica.ts"
import { adminOf } from "./adminOf.ts"

const advice: Readonly<Record<string, string>> = {
  NOSPACE: "if the alarm returns, delete keys or raise --quota-backend-bytes in the profile",
  CORRUPT: "the old members had different data, so check the group's keys"
}

/** Returns warnings. */
export const clearAlarms = Effect.fnUntraced(function* (access: Access, url: string) {
  const admin = yield* adminOf(access, url)
  const alarms = yield* admin.alarms
  const names = new Set(alarms.map(({ alarm }) => alarm))
  yield* Effect.forEach(alarms, admin.disarm)
  return [...names].map((name) => `cleared the backup's alarm ${name}; ${advice[name] ?? "check the group"}`)
}, Effect.scoped)
