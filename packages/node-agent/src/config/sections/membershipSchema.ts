/** The keys of `membership`, each where its mode takes it. */
import { swimKeysMax } from "@coterie/membership"
import { meshPeersMax, seedsMax } from "@coterie/membership/internal/core/clusterLimits"
import { Duration, Predicate, Schema } from "effect"

import {
  durationBetween,
  FilePath,
  formatDuration,
  listOf,
  name,
  once,
  oneOf,
  optional,
  PeerUrl,
  required,
  Secret,
  section,
  SwimAddress,
  SwimSeed,
  Switch,
  withDefault
} from "../configValues.ts"
import { sectionBy } from "./sectionBy.ts"
import { isSwimKey, noSwimKey } from "./swimKey.ts"

const id = required(name(128), "The peer's `node.id`.")
const address = "The peer's `node.advertise`."

const peersMax = 64
const eachOnce = once(({ id }: { readonly id: string }) => id, "id")

/** Peers that are known by the list alone. */
const listed = {
  peers: withDefault(
    listOf(section({ id, address: required(PeerUrl, address) }), peersMax).check(eachOnce),
    [],
    "Every other node; you may list this node too, so that all nodes share one list."
  )
}

const keys = {
  keys_file: optional(
    FilePath,
    "File with the cluster's keys, one per line, at most 16. `coterie keyring generate` makes one. The agent decrypts with every key in the file, and encrypts with the first."
  ),
  keys: optional(
    listOf(Secret, swimKeysMax).check(
      Schema.makeFilter((keys) =>
        keys.length === 0
          ? "expected at least one key"
          : keys.flatMap((key, index) => (isSwimKey(key) ? [] : [{ path: [index], issue: noSwimKey }]))
      )
    ),
    "The keys themselves; prefer `keys_file`."
  ),
  join: optional(
    Switch,
    "This agent joins a running cluster: it asks the agents' leader to add it, and has no vote until then. `coterie join` sets it. Needs keys, and `decommission.enabled` on the other agents."
  ),
  plaintext: optional(
    Switch,
    "Trust anyone who reaches the port. Set it instead of keys. With heartbeats, set it beside keys to also accept nodes without keys while you roll the keys out; until you remove it, agents refuse commands for other nodes."
  )
}

const modes = {
  heartbeat: { ...listed, ...keys },
  swim: {
    peers: withDefault(
      listOf(section({ id, address: optional(SwimAddress, `${address} It is also used as a seed.`) }), peersMax).check(
        eachOnce
      ),
      [],
      "The voters, unless `election.voters` names them: at most nine. Use the same list on every node, so a voter lists itself too. Their addresses also serve as seeds."
    ),
    seeds: optional(
      listOf(SwimSeed, seedsMax),
      "Addresses of some members, as host:port, or `srv:` and a DNS service record. At most 16, together with the addresses in `peers`."
    ),
    ...keys
  },
  static: listed
}

const hasUrl = Schema.is(Schema.Struct({ address: Schema.String.check(Schema.isPattern(/^https?:/)) }))

/** The mode of a section that names none. */
const likelyMode = (written: unknown): "heartbeat" | "swim" | undefined => {
  const peers: ReadonlyArray<unknown> =
    Predicate.hasProperty(written, "peers") && Array.isArray(written.peers) ? written.peers : []
  const isForSwim = ["seeds", ...Object.keys(keys)].some((key) => Predicate.hasProperty(written, key))
  if (isForSwim && !peers.some(hasUrl)) return "swim"
  return peers.length > meshPeersMax ? undefined : "heartbeat"
}

export const MembershipSection = sectionBy({
  tag: "mode",
  description:
    "How agents find each other. `heartbeat`: the peers in the list watch each other over HTTP. `swim`: random probes and gossip, for any number of nodes. `static`: the peers in the list count as alive. Default: `swim` if `seeds`, keys or `plaintext` are set and no peer has a URL, otherwise `heartbeat`. Required with more than nine peers that have URLs.",
  missing: `is required with more than ${meshPeersMax} peers: swim is for any number of nodes; with heartbeat, also name a few election.voters, or traffic grows with the square of the nodes`,
  shared: {
    interval: withDefault(
      durationBetween("10ms", "1m"),
      "1s",
      "Time between heartbeats, and the timeout of each. Use the same value on every node."
    ),
    deadAfter: withDefault(
      durationBetween("20ms", "10m"),
      "4s",
      "How long a peer may be unreachable before it counts as dead. With SWIM: how long a voter may be unreachable before it no longer counts in the election."
    ),
    profile: withDefault(
      oneOf("lan", "wan", "local", "fast"),
      "lan",
      "SWIM: timing for a kind of network: `lan`, `wan`, `local` (one machine) or `fast`, which detects deaths sooner, with more packets and more false alarms. Use the same value on every node."
    )
  },
  cases: modes,
  untagged: likelyMode
}).check(
  Schema.makeFilter(({ deadAfter, interval, join, keys, keys_file, mode, plaintext }) => [
    ...(Duration.isLessThan(deadAfter, Duration.times(interval, 2))
      ? [
          {
            path: ["deadAfter"],
            issue: `must be at least twice membership.interval (${formatDuration(interval)}), or one late heartbeat marks a peer dead`
          }
        ]
      : []),
    ...(keys !== undefined && keys_file !== undefined
      ? [{ path: ["keys"], issue: "cannot be combined with keys_file; keep the file" }]
      : []),
    ...(join === true && ((keys ?? keys_file) === undefined || plaintext === true)
      ? [{ path: ["join"], issue: "needs the cluster's keys in membership.keys_file, and no plaintext" }]
      : []),
    ...trustProblems(mode, (keys ?? keys_file) !== undefined, plaintext)
  ])
)

const trustProblems = (mode: string, hasKeys: boolean, plaintext: boolean | undefined) => {
  if (mode !== "swim" || hasKeys !== (plaintext === true)) return []
  return [
    hasKeys
      ? { path: ["plaintext"], issue: "cannot be combined with keys; remove one of them" }
      : {
          path: ["keys_file"],
          issue:
            "is required with SWIM: name a file with the output of `coterie keyring generate`, the same on every node; or set membership.plaintext: true to trust anyone who can reach the port"
        }
  ]
}
