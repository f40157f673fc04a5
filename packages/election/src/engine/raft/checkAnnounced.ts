/** Tries the address that the configured node announces to clients. That node is read at the configured URL, so nothing else tries it. */
import { Duration, Effect } from "effect"

import { isDowngrade } from "../../core/isDowngrade.ts"
import type { Finding } from "../../EngineReading.ts"
import { silenceOf } from "../core/silenceOf.ts"
import type { Reason } from "../transferLeadership.ts"
import { announcedBy, isHiddenFromClients } from "./core/addressFindings.ts"
import type { ClusterView } from "./core/clusterView.ts"
import type { NodeState } from "./core/RaftSurvey.ts"

/** Behind NAT a host may not reach its own public address, so a timeout proves nothing, and is not waited for long. */
const timeoutMax = Duration.millis(500)

/** Only where other members answer at their announced addresses: from behind a tunnel, none would. */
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
      const { cause } = silenceOf("detail" in reason ? reason.detail : reason.message)
      const why = causes[cause]
      return why === undefined
        ? []
        : [
            {
              code: `${engine}.wrongAddress`,
              level: "problem",
              members: [self.name],
              cause,
              summary: `${self.name} runs, but announces ${origin} to clients, ${why}`,
              remedy: `${cause === "refused" ? "have it listen there, or " : ""}correct the address that it announces`
            }
          ]
    }
  })
}

const causes: Readonly<Record<string, string>> = {
  refused: "which refuses connections",
  nameNotFound: "whose host name is not found",
  certificate: "for which its certificate is not valid"
}
