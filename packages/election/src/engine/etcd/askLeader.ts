/** Asks the leader how far the members are, for those that do not say so themselves. It sends no login. */
import { Duration, Effect, Schema } from "effect"

import type { Answers, Progress } from "../raft/core/RaftSurvey.ts"
import type { EtcdState } from "./core/EtcdState.ts"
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

/**
 * A member keeps up if it has stored all that the leader had committed at its first answer, and has sent it messages since. Without writes, a
 * member that hangs has every entry too.
 */
export const askLeader = Effect.fnUntraced(
  function* (caller: Caller, { first, origin }: Answers<EtcdState>, timeout: Duration.Duration) {
    const before = yield* readMetrics(caller, origin, timeout)
    yield* Effect.sleep(pause)
    const after = yield* readMetrics(caller, origin, timeout)
    const vars = yield* decodeVars((yield* get(caller, origin, "/debug/vars", timeout)).body)
    const isHeard = (id: string) =>
      (after?.receivedBytes.get(id) ?? 0) > (before?.receivedBytes.get(id) ?? Infinity)
    const progress = new Map<string, Progress>()
    for (const [id, { match, state }] of Object.entries(vars["raft.status"].progress)) {
      if (state === "StateSnapshot") progress.set(id, "getsSnapshot")
      else if (match >= (first.log?.committed ?? Infinity) && isHeard(id)) progress.set(id, "keepsUp")
    }
    return progress
  },
  (asking, _caller, _leader, timeout) => Effect.timeout(asking, timeout),
  Effect.orElseSucceed(() => undefined)
)
