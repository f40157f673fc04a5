/** Warnings that name an entity. When a database is down, a million entities may have the same problem. */
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Cause, Effect } from "effect"

import { shardOfKey } from "../../core/shardOfKey.ts"
import { showKey } from "../../core/showKey.ts"
import { ShardLease } from "../../model/ShardLease.ts"

/** Each warning of a kind names at most this many keys in five minutes. */
const keysMax = 64

export type WarnAboutKey = (message: string, key: string, cause?: Cause.Cause<unknown>) => void

export const warnAboutKey: Effect.Effect<WarnAboutKey, never, ShardLease> = Effect.gen(function* () {
  const { kind: name, shard } = yield* ShardLease
  const run = Effect.runForkWith(yield* Effect.context())
  return (message, key, cause = Cause.empty) => {
    const line = Effect.logWarning(message, { name, shard, key: showKey(key) }, cause)
    // With the message, so that the keys of one shard do not all get the same number.
    run(logSeldom(`${name} ${message} ${shardOfKey(message + key, keysMax)}`)(line))
  }
})
