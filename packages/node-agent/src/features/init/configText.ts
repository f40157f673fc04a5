/** The text of one agent's configuration. */
import { meshPeersMax } from "@coterie/membership/internal/core/clusterLimits"
import { Predicate, Redacted } from "effect"

import type { AgentPlace } from "./core/agentPlaces.ts"
import type { ListeningPlace } from "./listenHost.ts"

/** What the files of all agents share. */
export interface Fleet {
  readonly cluster: string
  readonly kind: string
  /** The keys of `backend` for the node at this URL. Secrets among them are left out. */
  readonly backendAt: (url: string) => object
  /** The lines that end each file. */
  readonly settings: ReadonlyArray<string>
  readonly places: ReadonlyArray<ListeningPlace>
}

/** The files that every configuration refers to. */
export const keysFile = "coterie.keys"
/** For editors. */
export const schemaFile = "coterie.schema.json"

/** JSON's strings are valid in YAML, whatever they hold. */
export const quoted = (text: string): string => JSON.stringify(text)

/** A short, commented file. It advises, and moves nothing. */
export const configText = ({ backendAt, cluster, kind, places, settings }: Fleet, own: ListeningPlace): string =>
  [
    ...commonLines(cluster, own, [`api: { ops: "127.0.0.1:${own.apiPort}" } # commands, probes and metrics`]),
    ...membershipLines(places, places.length > meshPeersMax ? 5 : undefined),
    "backend: # the node that this agent looks after",
    `  kind: ${kind}`,
    ...entries(backendAt(own.url)).map((entry) => `  ${entry}`),
    ...settings,
    ""
  ].join("\n")

/** The lines that begin every file. */
export const commonLines = (
  cluster: string,
  own: ListeningPlace,
  api: ReadonlyArray<string>
): ReadonlyArray<string> => [
  `# yaml-language-server: $schema=${schemaFile}`,
  "# `coterie config show -c FILE` lists every key, and `coterie reload` applies a change.",
  `cluster: ${quoted(cluster)}`,
  `node: { id: ${quoted(own.id)} }`,
  ...api,
  `peer: { listen: ${quoted(`${own.listen}:${own.peerPort}`)} } # the other agents connect here, over TCP`
]

/** Without `voterCount`, every agent votes. */
export const membershipLines = (
  places: ReadonlyArray<AgentPlace>,
  voterCount: number | undefined
): ReadonlyArray<string> => {
  const namesVoters = voterCount !== undefined
  // One for each host first, so that the loss of a host costs few votes.
  const voters = places.toSorted((a, b) => a.apiPort - b.apiPort).slice(0, voterCount)
  return [
    "membership:",
    ...(namesVoters ? ["  mode: heartbeat"] : []),
    `  keys_file: ${keysFile} # secret; the same file for every agent`,
    "  peers: # the same list for every agent",
    ...places.map(
      ({ host, id, peerPort }) => `    - { id: ${quoted(id)}, address: ${quoted(`http://${host}:${peerPort}`)} }`
    ),
    ...(namesVoters ? [`election: { voters: [${voters.map(({ id }) => quoted(id)).join(", ")}] }`] : [])
  ]
}

const entries = (values: object): ReadonlyArray<string> =>
  Object.entries(values).flatMap(([key, value]: [string, unknown]) => {
    if (value === undefined || Redacted.isRedacted(value)) return []
    return [`${key}: ${Predicate.isObject(value) ? `{ ${entries(value).join(", ")} }` : JSON.stringify(value)}`]
  })
