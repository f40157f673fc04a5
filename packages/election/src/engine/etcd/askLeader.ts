/** Asks the leader which members keep up, for those that do not tell themselves. It sends no login. */
import { Duration, Effect, Schema } from "effect"

import type { Answers } from "../raft/core/RaftSurvey.ts"
import type { EtcdState } from "./core/EtcdState.ts"
import { type Caller, get, readMetrics } from "./peerPort.ts"

const decodeVars = Schema.decodeUnknownEffect(
  Schema.fromJsonString(
    Schema.Struct({
      "raft.status": Schema.Struct({
        progress: Schema.Record(Schema.String, Schema.Struct({ match: Schema.Finite }))
      })
    })
  )
)

/** Three heartbeats, by default. */
const pause = Duration.millis(300)

/**
 * The ids of the members that have stored all that the leader had committed at its first answer, and have sent it messages since. Without
 * writes, a member that hangs has every entry too.
 */
export const askLeader = Effect.fnUntraced(
  function* (caller: Caller, { first, origin }: Answers<EtcdState>, timeout: Duration.Duration) {
    const before = yield* readMetrics(caller, origin, timeout)
    yield* Effect.sleep(pause)
    const after = yield* readMetrics(caller, origin, timeout)
    const vars = yield* decodeVars((yield* get(caller, origin, "/debug/vars", timeout)).body)
    const isHeard = (id: string) =>
      (after?.receivedBytes.get(id) ?? 0) > (before?.receivedBytes.get(id) ?? Infinity)
    return Object.entries(vars["raft.status"].progress).flatMap(([id, { match }]) =>
      match >= (first.log?.committed ?? Infinity) && isHeard(id) ? [id] : []
    )
  },
  (asking, _caller, _leader, timeout) => Effect.timeout(asking, timeout),
  Effect.orElseSucceed(() => [])
)
