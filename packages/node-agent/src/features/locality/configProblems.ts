/** The rules that relate the keys of `locality` to each other and to other sections. */
import { Redacted, type Schema } from "effect"

import { issueAt } from "../../config/configValues.ts"
import type { Engines } from "../../engines/Engines.ts"
import { type LocalityConfig, probeKeyLengthMin } from "./config.ts"

type Rule = (config: LocalityConfig, kinds: Engines["Service"]) => ReadonlyArray<Schema.FilterIssue>

const spreading: Rule = ({ election, locality: { maxDetour, policy } }) => {
  if (maxDetour === undefined) return []
  if (policy !== "quorumLatency")
    return [issueAt(["locality", "maxDetour"], `is not used by policy "${policy}"; remove one of the two settings`)]
  return election.strategy === "none"
    ? [
        issueAt(
          ["locality", "maxDetour"],
          'needs an elected agent to plan; choose an election.strategy other than "none"'
        )
      ]
    : []
}

const locality: Rule = ({ backend, backends, locality, membership, node }, kinds) => {
  if (!locality.enabled) return []
  const { policy, preference, probe } = locality
  const engines = [backend, ...backends].filter(({ kind }) => kind !== "none")
  const hiding = engines.find(({ kind }) => kinds[kind]?.hidesReplicaAddresses === true)
  return [
    // Rows travel on heartbeats; without those of the others, the distances between them stay unknown.
    ...(engines.length > 0 &&
    policy === "quorumLatency" &&
    membership.mode === "static" &&
    membership.peers.some(({ id }) => id !== node.id)
      ? [
          issueAt(
            ["locality", "policy"],
            'cannot be "quorumLatency" while membership.mode is "static": the agents share their measurements in heartbeats; choose "nearestPeer"'
          )
        ]
      : []),
    ...(policy === "staticPreference" && preference.length === 0
      ? [issueAt(["locality", "preference"], 'is required with policy "staticPreference"')]
      : []),
    ...(policy !== "staticPreference" && preference.length > 0
      ? [issueAt(["locality", "preference"], `is not used by policy "${policy}"; set policy: staticPreference`)]
      : []),
    ...preference.flatMap((id, index) =>
      preference.indexOf(id) < index ? [issueAt(["locality", "preference", index], `"${id}" is listed twice`)] : []
    ),
    ...(probe === "tcp" && hiding !== undefined
      ? [
          issueAt(
            ["locality", "probe"],
            `cannot be "tcp" with ${hiding.kind}, which does not say where its servers replicate`
          )
        ]
      : [])
  ]
}

/** Echoes over UDP need a key, and a port that the peers know. */
const echoes: Rule = ({ locality: { enabled, probe, probeKey, probeKey_file }, membership, peer }) => {
  const isSwim = membership.mode === "swim"
  const given = [
    ...(probeKey === undefined ? [] : ["probeKey"]),
    ...(probeKey_file === undefined ? [] : ["probeKey_file"])
  ]
  if (!enabled) return []
  if (probe === "udp" && isSwim)
    return [
      issueAt(
        ["locality", "probe"],
        'cannot be "udp" with SWIM, which uses that port; "swim" measures over it, and needs no key'
      )
    ]
  if (probe === "swim" && !isSwim)
    return [issueAt(["locality", "probe"], 'cannot be "swim" without SWIM; set membership.mode: swim')]
  if (probe !== "udp")
    return given.map((key) => issueAt(["locality", key], `is not used by probe "${probe}"; set probe: udp`))
  return [
    ...(given.length === 0
      ? [issueAt(["locality", "probeKey_file"], 'is required with probe "udp": the agents authenticate echoes with it')]
      : []),
    ...(given.length === 2
      ? [issueAt(["locality", "probeKey"], "cannot be combined with probeKey_file; keep the file")]
      : []),
    ...(probeKey !== undefined && Redacted.value(probeKey).length < probeKeyLengthMin
      ? [issueAt(["locality", "probeKey"], `needs ${probeKeyLengthMin} characters or more`)]
      : []),
    ...(peer.listen.port === 0
      ? [issueAt(["peer", "listen"], 'needs a port other than 0 with locality.probe "udp": echoes go there too')]
      : [])
  ]
}

/** Problems between keys that are each valid on their own. */
export const localityProblems: Rule = (config, kinds) =>
  [spreading, locality, echoes].flatMap((rule) => rule(config, kinds))
