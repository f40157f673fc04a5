/** Asks the leader how far the members are, for those that do not say so themselves. It sends no credentials. */
import { Duration, Effect, Record, Schema } from "effect"

import type { Answers } from "../raft/core/view/ClusterView.ts"
import type { LeaderReport } from "../raft/RaftSurvey.ts"
import type { EtcdState } from "./EtcdSurvey.ts"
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

/** Makes the call to the leader, and returns undefined if the leader does not respond in time. */
export const askLeader = Effect.fnUntraced(
  function* (
    caller: Caller,
    { first, origin }: Answers<EtcdState>,
    ids: ReadonlyArray<string>,
    timeout: Duration.Duration
  ) {
    const before = yield* readMetrics(caller, origin, timeout)
    yield* Effect.sleep(pause)
    const after = yield* readMetrics(caller, origin, timeout)
    const vars = yield* decodeVars((yield* get(caller, origin, "/debug/vars", timeout)).body)
    // A load balancer may pass each request to another member.
    if (before === undefined || after === undefined || before.id !== first.id || after.id !== first.id) return undefined
    return {
      committed: first.log?.committed,
      // A snapshot may take longer to fail than the pause, so failures count from the start of the inspection.
      before: {
        receivedBytes: before.receivedBytes,
        failedSnapshots: (first.metrics ?? before).failedSnapshots
      },
      after,
      members: Record.filter(vars["raft.status"].progress, (_, id) => ids.includes(id))
    } satisfies LeaderReport
  },
  (asking, ...[, , , timeout]) => Effect.timeout(asking, timeout),
  Effect.orElseSucceed(() => undefined)
)
