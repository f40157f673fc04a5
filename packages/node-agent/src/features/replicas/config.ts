/** Declares and checks the section `replicas` of the configuration. */
import { Schema } from "effect"

import { durationBetween, issueAt, oneOf, optional, percentUpTo, withDefault } from "../../config/configValues.ts"
import type { ConfigWith } from "../../config/runtimeConfig.ts"
import { enginesOf } from "../../config/sections/backendSchema.ts"
import type { Engines } from "../../engines/Engines.ts"

const movesMessage = { message: "expected a whole number from 1 to 100" }

const replicasKeys = {
  mode: withDefault(
    oneOf("advise", "act"),
    "advise",
    "`advise` plans which replicas should move; `act` moves them. Give every agent the same mode."
  ),
  replaceAfter: withDefault(
    durationBetween("1s", "24h"),
    "5m",
    "How long a voter on a dead node must be unreachable before it is replaced. Keep it above the time of a reboot."
  ),
  giveUpAfter: withDefault(
    durationBetween("1s", "24h"),
    "10m",
    "A move that shows no progress for this long is cancelled. A copy that keeps growing makes progress. After a cancelled copy, the next one gets twice as long."
  ),
  interval: withDefault(
    durationBetween("100ms", "10m"),
    "10s",
    "Time between two calls of the host's `list` and `wanted`. A change of members or drains takes effect at once."
  ),
  movesPerNode: optional(
    Schema.Int.annotate(movesMessage).check(Schema.isBetween({ minimum: 1, maximum: 100 }, movesMessage)),
    "How many replicas may move to or from one node at a time. Default: 2 of 256 MiB or more, and up to 8 smaller ones."
  ),
  backpressureCpu: withDefault(
    percentUpTo(100),
    "80%",
    "No balancing move begins while a host reports more CPU than this. Repairs and drains go on."
  ),
  maxSlowdown: withDefault(
    durationBetween("1ms", "10s"),
    "10ms",
    "No balancing move makes a group's fastest quorum slower by more than this. Needs the feature `locality`."
  ),
  hostTimeout: withDefault(durationBetween("100ms", "10m"), "30s", "How long one call of the host may take.")
}

export const replicasSections = { replicas: replicasKeys }

export const replicasReloadable = Object.keys(replicasKeys).map((key) => `replicas.${key}`)

export type ReplicasConfig = ConfigWith<typeof replicasSections>

/** The section as of the last reload. */
export type Settings = () => ReplicasConfig["replicas"]

export const replicasProblems = (config: ReplicasConfig, kinds: Engines["Service"]) => {
  const [only, ...others] = enginesOf(config)
  if (only === undefined) return [issueAt(["backend", "kind"], "is required: the engine of the replicas")]
  if (others.length > 0) return [issueAt(["backends"], "must name one engine, whose replicas the agents move")]
  return kinds[only.engine.kind]?.members === undefined
    ? [issueAt([...only.path, "kind"], `the agents cannot move the replicas of ${only.engine.kind}`)]
    : []
}
