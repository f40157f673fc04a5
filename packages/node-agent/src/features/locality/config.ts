/** The keys of `locality`. */
import type { ConsensusGroups } from "@coterie/election"
import type { LocalityOptionsInput, RttProbe } from "@coterie/locality"
import { adjustableOptions } from "@coterie/locality/internal/core/adjustableOptions"
import type { Layer } from "effect"

import type { AgentFailed } from "../../AgentFailed.ts"
import {
  durationBetween,
  FilePath,
  listOf,
  name,
  oneOf,
  optional,
  secretOf,
  Switch,
  withDefault
} from "../../config/configValues.ts"
import type { ConfigWith } from "../../config/runtimeConfig.ts"
import type { ClusterServices } from "../../peers/PeerNetwork.ts"

/** The shortest secret that `UdpEchoProbe` takes. */
export const probeKeyLengthMin = 16

const keys = {
  enabled: withDefault(Switch, true, "Watch the placement of the engine's leaders. Needs a `backend`."),
  mode: withDefault(oneOf("advise", "act"), "advise", "`advise` reports what it would do; `act` transfers leadership."),
  policy: withDefault(
    oneOf("quorumLatency", "nearestPeer", "staticPreference"),
    "quorumLatency",
    "Who should lead. `quorumLatency`: the voter whose quorum answers soonest. `nearestPeer`: any leader with a voter nearby. `staticPreference`: the first of `preference` that may lead."
  ),
  interval: withDefault(durationBetween("100ms", "1h"), "90s", "Time between two evaluations of each group."),
  cooldown: withDefault(durationBetween("0s", "7d"), "10m", "Time that a group waits after each attempted transfer."),
  persistence: withDefault(
    durationBetween("0s", "1d"),
    "60s",
    "How long another voter must stay better before a transfer, in at least three evaluations. Not with `nearestPeer`."
  ),
  settle: withDefault(
    durationBetween("0s", "1d"),
    "60s",
    "Time that a group waits after its leader changed. Not with `nearestPeer`."
  ),
  minGain: withDefault(
    durationBetween("0ms", "10s"),
    "5ms",
    "`quorumLatency`: minimum saving per write that justifies a transfer. The transfer must also save 5 % of a write."
  ),
  maxDetour: optional(
    durationBetween("0ms", "10s"),
    "`quorumLatency`: spread the leaders of many groups evenly over the nodes. A leader leaves its best place only if a write then costs at most this much more. Default: every leader stays at its best place."
  ),
  rttThreshold: withDefault(
    durationBetween("0ms", "10s"),
    "100ms",
    "`nearestPeer`: the leader moves if even its nearest voter is farther away than this."
  ),
  preference: withDefault(
    listOf(name(256), 100),
    [],
    "`staticPreference`: ids of replicas as the engine knows them, the most preferred first."
  ),
  probe: withDefault(
    oneOf("engine", "tcp", "udp", "swim"),
    "engine",
    "How round trips are measured. `engine`: a request that the replica's process answers. `tcp`: a connect to its replication port, which succeeds even if the process hangs. `udp`: an echo between agents, on the UDP port with the number of `peer.listen`. `swim`: a call between agents over SWIM."
  ),
  probeKey: optional(
    secretOf(probeKeyLengthMin),
    "`probe: udp`: secret that all agents share, at least 16 characters. Prefer `probeKey_file`."
  ),
  probeKey_file: optional(FilePath, "`probe: udp`: file that holds the secret.")
}

export const localitySections = { locality: keys }

/**
 * The keys that a reload may change: the library's, and `maxDetour`, which the agent applies itself. The others decide
 * what is measured, and how.
 */
export const localityReloadable: ReadonlyArray<string> = (
  [...adjustableOptions, "maxDetour"] satisfies Array<keyof typeof keys>
).map((key) => `locality.${key}`)

export type LocalityConfig = ConfigWith<typeof localitySections>

/** What a program may give in code. */
export interface LocalityParts {
  /** Options of locality that the configuration has no key for; they win over its keys. */
  readonly localityOptions?: LocalityOptionsInput
  /** Round trips, instead of `locality.probe`. */
  readonly rttProbe?: Layer.Layer<RttProbe, AgentFailed, ClusterServices | ConsensusGroups>
}
