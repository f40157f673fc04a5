/** The metrics of one of the host's own replicas. */
import { Effect } from "effect"

import { type Access, askReplica } from "../../askReplica.ts"

/** Empty if nothing listens there yet. */
export const metricsAt = (access: Access, url: string): Effect.Effect<string, string> =>
  Effect.map(askReplica(access, `${url}/metrics`), (response) => response?.body ?? "")

/** The value of a metric without labels, or NaN if the release lacks it. */
export const gaugeOf = (metrics: string, name: string): number =>
  Number(new RegExp(`^${name} (\\S+)$`, "m").exec(metrics)?.[1])
