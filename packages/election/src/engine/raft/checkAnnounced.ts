/** Tries the address that the configured node announces to clients. That node is read at the configured URL, so nothing else tries it. */
import { Duration, Effect } from "effect"

import { isDowngrade } from "../../core/isDowngrade.ts"
import type { Finding } from "../../EngineReading.ts"
import { silenceOf } from "../core/silenceOf.ts"
import type { Reason } from "../transferLeadership.ts"
import { announcedBy, isHiddenFromClients, wrongOrigin } from "./core/addressFindings.ts"
import type { ClusterView } from "./core/clusterView.ts"
import type { NodeState } from "./core/RaftSurvey.ts"

/** Behind NAT a host may not reach its own public address, so a timeout proves nothing, and is not waited for long. */
const timeoutMax = Duration.millis(500)

/** Only where other members answer: from behind a tunnel, no announced address would work. */
export const checkAnnounced = (
  engine: string,
  view: ClusterView<NodeState>,
  ask: (origin: string, timeout: Duration.Duration) => Effect.Effect<unknown, Reason>,
  timeout: Duration.Duration
): Effect.Effect<ReadonlyArray<Finding>> => {
  const { local, running } = view
  const self = running.find(({ origin }) => origin === local)
  const origin = self && announcedBy(view, self.id)
  if (self === undefined || origin === undefined || origin === local || running.length < 2)
    return Effect.succeed([])
  if (isHiddenFromClients(view, self) || isDowngrade(local, origin)) return Effect.succeed([])
  return Effect.match(ask(origin, Duration.min(timeout, timeoutMax)), {
    onSuccess: () => [],
    onFailure: (reason): ReadonlyArray<Finding> => {
      const silence = silenceOf("detail" in reason ? reason.detail : reason.message)
      const finding = wrongOrigin(self.name, origin, silence)
      return ["refused", "nameNotFound", "certificate"].includes(silence.cause)
        ? [{ ...finding, code: `${engine}.${finding.code}` }]
        : []
    }
  })
}
