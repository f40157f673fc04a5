/** Asks the leader how far the members are, for those that do not say so themselves. It sends no login. */
import { Duration, Effect, Schema } from "effect"

import type { Answers } from "../raft/core/RaftSurvey.ts"
import type { EtcdState } from "./core/EtcdState.ts"
import { progressOf } from "./core/progressOf.ts"
import { type Caller, get, readMetrics } from "./peerPort.ts"

const decodeVars = Schema.decodeUnknownEffect(
  Schema.fromJsonString(
    Schema.Struct({
      "raft.status": Schema.Struct({
        progress: Schema.Record(Schema.String, Schema.Struct({ match: Schema.Finite, state: Schema.String }))
      })
    })
  )
)

/** Three heartbeats, by default. */
const pause = Duration.millis(300)

/** Undefined if the leader does not tell in time. */
export const askLeader = Effect.fnUntraced(
  function* (caller: Caller, { first, origin }: Answers<EtcdState>, timeout: Duration.Duration) {
    const before = yield* readMetrics(caller, origin, timeout)
    yield* Effect.sleep(pause)
    const after = yield* readMetrics(caller, origin, timeout)
    const vars = yield* decodeVars((yield* get(caller, origin, "/debug/vars", timeout)).body)
    return progressOf({
      committed: first.log?.committed,
      before,
      after,
      members: vars["raft.status"].progress
    })
  },
  (asking, _caller, _leader, timeout) => Effect.timeout(asking, timeout),
  Effect.orElseSucceed(() => undefined)
)
