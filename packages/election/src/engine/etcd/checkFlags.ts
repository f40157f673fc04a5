/** Reads the members' command lines, and asks the peer ports that only those name. It sends no login. */
import { Duration, Effect, Schema } from "effect"

import type { ClusterView } from "../raft/core/clusterView.ts"
import type { EtcdState } from "./core/EtcdState.ts"
import { flagFindings, portsToAsk } from "./core/flagFindings.ts"
import { askPeerPort, type Caller, get } from "./peerPort.ts"

const decodeVars = Schema.decodeUnknownEffect(
  Schema.fromJsonString(Schema.Struct({ cmdline: Schema.Array(Schema.String) }))
)

const portsMax = 20

/** Flags from the environment or a file don't show. */
export const checkFlags = Effect.fnUntraced(function* (
  caller: Caller,
  view: ClusterView<EtcdState>,
  timeout: Duration.Duration
) {
  const half = Duration.divideUnsafe(timeout, 2)
  const started = yield* Effect.forEach(
    view.running,
    (member) =>
      get(caller, member.origin, "/debug/vars", half).pipe(
        Effect.flatMap(({ body }) => decodeVars(body)),
        Effect.match({ onSuccess: ({ cmdline }) => cmdline, onFailure: () => [] }),
        Effect.map((words) => ({ member, words }))
      ),
    { concurrency: "unbounded" }
  )
  const ports = yield* Effect.forEach(
    portsToAsk(view, started).slice(0, portsMax),
    (origin) => Effect.map(askPeerPort(caller, origin, half), (port) => [origin, port] as const),
    { concurrency: "unbounded" }
  )
  return flagFindings(view, started, new Map(ports))
})
