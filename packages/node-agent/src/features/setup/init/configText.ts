/** The text of one agent's configuration. */
import { isIP } from "node:net"

import { meshPeersMax } from "@coterie/membership/core/clusterLimits"

import type { Login } from "../../../config/sections/engineKeys.ts"
import type { Access } from "../contact/readLogin.ts"
import type { AgentPlace } from "../core/agentPlaces.ts"
import type { Kind } from "../core/target.ts"
import { bare, isLocal } from "./findMembers.ts"

/** What the files of all agents share. */
export interface Fleet {
  readonly cluster: string
  readonly kind: Kind
  /** Each secret is in a file. */
  readonly access: Access
  readonly places: ReadonlyArray<AgentPlace>
}

/** The files that every configuration refers to. */
export const keysFile = "coterie.keys"
/** For editors. */
export const schemaFile = "coterie.schema.json"

/** JSON's strings are valid in YAML, whatever they hold. */
const quoted = (text: string): string => JSON.stringify(text)

/** A short, commented file. It advises, and moves nothing. */
export const configText = ({ access, cluster, kind, places }: Fleet, own: AgentPlace): string =>
  [
    `# yaml-language-server: $schema=${schemaFile}`,
    "# `coterie config show -c FILE` lists every key, and `coterie reload` applies a change.",
    `cluster: ${quoted(cluster)}`,
    `node: { id: ${quoted(own.id)} }`,
    `api: { ops: "127.0.0.1:${own.apiPort}" } # commands, probes and metrics`,
    `peer: { listen: ${quoted(`${listenHost(own.host)}:${own.peerPort}`)} } # the other agents connect here, over TCP`,
    ...membershipLines(places),
    "backend: # the node that this agent looks after",
    `  kind: ${kind}`,
    `  url: ${quoted(own.url)}`,
    ...accessLines(access),
    ...modeLines(kind),
    ""
  ].join("\n")

/** A name may resolve to loopback on its own machine, so the agent listens on every address. */
const listenHost = (host: string): string => {
  if (isIP(bare(host)) !== 0) return host
  return isLocal(host) ? "127.0.0.1" : "0.0.0.0"
}

const membershipLines = (places: ReadonlyArray<AgentPlace>): ReadonlyArray<string> => {
  const isLong = places.length > meshPeersMax
  // One for each host first, so that the loss of a host costs few votes.
  const voters = places.toSorted((a, b) => a.apiPort - b.apiPort).slice(0, 5)
  return [
    "membership:",
    ...(isLong ? ["  mode: heartbeat"] : []),
    `  keys_file: ${keysFile} # secret; the same file for every agent`,
    "  peers: # the same list for every agent",
    ...places.map(
      ({ host, id, peerPort }) =>
        `    - { id: ${quoted(id)}, address: ${quoted(`http://${host}:${peerPort}`)} }`
    ),
    ...(isLong ? [`election: { voters: [${voters.map(({ id }) => quoted(id)).join(", ")}] }`] : [])
  ]
}

const entries = (values: Readonly<Record<string, string | undefined>>): ReadonlyArray<string> =>
  Object.entries(values).flatMap(([key, value]) => (value === undefined ? [] : [`${key}: ${quoted(value)}`]))

const loginEntries = ({ credentials_file, password_file, token_file, username }: Login) =>
  entries({ username, password_file, token_file, credentials_file })

const accessLines = ({ system, tls, ...login }: Access): ReadonlyArray<string> =>
  [
    ...loginEntries(login),
    ...(system === undefined ? [] : [`system: { ${loginEntries(system).join(", ")} }`]),
    ...(tls === undefined
      ? []
      : [`tls: { ${entries({ ca: tls.ca, cert: tls.cert, key: tls.key }).join(", ")} }`])
  ].map((line) => `  ${line}`)

const modeLines = (kind: Kind): ReadonlyArray<string> =>
  kind === "valkey"
    ? [
        "rebalancer:",
        "  mode: advise # `advise` only plans; `act` moves slots",
        "  enableSlotStats: true # turns on the servers' cluster-slot-stats-enabled, which a plan needs"
      ]
    : ["locality:", "  mode: advise # `advise` only says what it would do; `act` transfers leadership"]
