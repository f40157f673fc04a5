/** The text of the configuration of one machine of a new platform. */
import { isIPv6 } from "node:net"
import { join } from "node:path"

import type { EngineAddress, TlsFiles } from "../../engines/EngineAddress.ts"
import { commonLines, membershipLines, quoted } from "./configText.ts"
import { bare, isLocal } from "./findMembers.ts"
import type { ListeningPlace } from "./listenHost.ts"
import { accountName, passwordFile, type PlatformAccount } from "./platformAccount.ts"

/** What the files of all machines share. */
export interface Platform {
  readonly cluster: string
  readonly kind: string
  readonly places: ReadonlyArray<ListeningPlace>
  readonly directory: string
  readonly backupDirectory: string
  readonly ports: string
  readonly program: string | undefined
  readonly flags: ReadonlyArray<string>
  readonly defragments: boolean
  readonly confines: boolean
  readonly account: PlatformAccount | undefined
  readonly tls: TlsFiles | undefined
  /** `init` issues the certificates itself. */
  readonly createsCa: boolean
  readonly clientCommands: EngineAddress["clientCommands"]
  /** The lines that end each file. */
  readonly settings: ReadonlyArray<string>
}

/** The hashes of the API's tokens. */
export const tokensFile = "coterie.tokens"

export const platformText = (platform: Platform, own: ListeningPlace): string => {
  const { account, cluster, kind, places, settings, tls } = platform
  return [
    ...commonLines(cluster, own, apiLines(own, tls)),
    // Named voters let further machines join without a vote.
    ...membershipLines(places, places.length < 5 ? 3 : 5),
    "backend: # the engine of the replicas, and how the agents connect to them",
    `  kind: ${kind}`,
    ...(account ? [`  username: ${accountName}`, `  password_file: ${passwordFile}`] : []),
    ...(tls ? [`  tls: { ca: ${quoted(tls.ca)}, cert: ${quoted(tls.cert)}, key: ${quoted(tls.key)} }`] : []),
    ...replicasLines(platform, own),
    ...settings,
    ""
  ].join("\n")
}

/** Tokens must not cross the network in plain text, so the API stays on loopback without a certificate. */
const apiLines = ({ apiPort, host, listen }: ListeningPlace, tls: TlsFiles | undefined): ReadonlyArray<string> => {
  const everywhere = isIPv6(bare(listen)) ? "[::]" : "0.0.0.0"
  const listens = tls === undefined ? "127.0.0.1" : isLocal(host) ? host : everywhere
  return [
    "api: # commands, probes and metrics",
    `  ops: "${listens}:${apiPort}"`,
    `  tokens_file: ${tokensFile} # every caller needs a token, except commands of root and of the agent's user`,
    ...(tls ? [`  tls: { cert: ${quoted(tls.cert)}, key: ${quoted(tls.key)} }`] : [])
  ]
}

const replicasLines = (
  { account, backupDirectory, confines, defragments, directory, flags, ports, program }: Platform,
  { host, id }: ListeningPlace
): ReadonlyArray<string> => [
  "replicas:",
  "  mode: act # the agents create, repair and move replicas",
  // Nodes on loopback addresses share one disk.
  `  host: { directory: ${quoted(isLocal(host) ? `${directory}/${id}` : directory)}, ports: ${quoted(ports)}${account?.isInGroups === true ? ", createAccount: true" : ""} }`,
  "  profiles: # after a change, run `coterie reload` on each machine, and then `coterie restart` once",
  "    default:",
  ...(program === undefined ? [] : [`      program: ${quoted(program)}`]),
  ...(confines ? ["      confine: true # a replica sees only its own files"] : []),
  "      backup:",
  "        every: 12h",
  "        keep: 3d",
  `        directory: ${quoted(join(backupDirectory, isLocal(host) ? id : ""))}`,
  '        # command: [rclone, copy, "{file}", "remote:backups"] # copies each backup off the machine',
  ...(defragments ? ["      defragment: true"] : []),
  flags.length === 0 ? "      flags: []" : "      flags:",
  ...flags.map((flag) => `        - ${quoted(flag)}`)
]
