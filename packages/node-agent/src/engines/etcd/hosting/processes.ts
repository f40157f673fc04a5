/** How the built-in host runs etcd. */
import { readdir, rm } from "node:fs/promises"
import { join } from "node:path"

import { Effect } from "effect"

import { attempt } from "../../../runtime/engines/attempt.ts"
import type {
  EngineProcesses,
  Founding,
  FoundingData,
  PlacedReplica,
  Start
} from "../../../runtime/engines/EngineHosting.ts"
import { type Access, awaitResponse } from "../../askReplica.ts"
import { entriesOf, isSet, listenerFor, pathIn, valueOf, withValue } from "../../replicaFlags.ts"
import type { EtcdConfig } from "../config.ts"
import { addAccount, gainAccess } from "./addAccount.ts"
import { checkPages } from "./checkPages.ts"
import { checkSnapshot } from "./checkSnapshot.ts"
import { clearAlarms } from "./clearAlarms.ts"
import { checkCopiedDatabase, isCopiedDatabase } from "./copiedDatabase.ts"
import { gaugeOf } from "./core/gaugeOf.ts"
import { fitQuota } from "./fitQuota.ts"
import { commitLog, readLog, walPath } from "./logFiles.ts"
import { streamSnapshot } from "./streamSnapshot.ts"
import { etcdVersions } from "./versions.ts"

export const etcdProcesses = (login: () => EtcdConfig, key: string): EngineProcesses => ({
  program: "etcd",
  versions: etcdVersions(() => ({ engine: login(), key })),
  isDefragmenting: (dataDirectory) =>
    Effect.promise(async () => {
      const names = await readdir(join(dataDirectory, "member/snap")).catch(() => [])
      return names.some((name) => name.startsWith("db.tmp"))
    }),
  backup: {
    files: ["member/snap/db"],
    stream: ({ url }) => streamSnapshot({ engine: login(), key }, url),
    findDamage: checkPages
  },
  // etcd would send the traffic between its members to a proxy, and it talks to nobody else.
  ownVariables: /^ETCD(CTL|UTL)?_(?!UNSUPPORTED_ARCH$)|^(HTTPS?_PROXY|https?_proxy)$/,
  restoreSpace: 2,
  dataMarker: walPath,
  electionTimeoutMillis: (flags) => Number(valueOf(flags, "election-timeout") ?? 1000),
  isSecure: (flags) => isSet(flags, "cert-file") || isSet(flags, "auto-tls"),
  filesIn: (flags) => ({
    // With a CA file, etcd requires a certificate even without --client-cert-auth.
    listeners: [
      { ...tlsFilesIn(flags, ""), verifies: "agents" },
      { ...tlsFilesIn(flags, "peer-"), verifies: "peers" }
    ],
    settings: entriesOf(flags, "auth-token").map((option) => /^(?:pub|priv)-key=(.+)/.exec(option)?.[1])
  }),
  withTenancy: (flags, { clientCaFile, maxBytes }) =>
    withValue(withValue(flags, "--trusted-ca-file", clientCaFile), "--quota-backend-bytes", maxBytes),
  peersIn: (command) => entriesOf(command, "initial-cluster"),
  foundingPeers: (replica) => [`${replica.name}=${peerUrlOf(replica)}`],
  argumentsOf,
  found: (founding, data) => found(founding, data, { engine: login(), key }),
  addAccount: ({ url }) => addAccount({ engine: login(), key }, url),
  lastEntry: (_, dataDirectory) => Effect.map(readLog(dataDirectory), ({ last }) => last)
})

const tlsFilesIn = (flags: ReadonlyArray<string>, prefix: string) => ({
  ca: pathIn(flags, `${prefix}trusted-ca-file`),
  cert: pathIn(flags, `${prefix}cert-file`),
  key: pathIn(flags, `${prefix}key-file`)
})

/** The group's list of members fixes the scheme, so a profile decides it only for a group's first replica. */
const peerUrlOf = ({ flags, peerAddress }: PlacedReplica, peers: ReadonlyArray<string> = []): string =>
  peers.map((peer) => peer.slice(peer.indexOf("=") + 1)).find((url) => url.endsWith(`//${peerAddress}`)) ??
  `${isSet(flags, "peer-cert-file") || isSet(flags, "peer-auto-tls") ? "https" : "http"}://${peerAddress}`

const argumentsOf = (replica: PlacedReplica, { peers, reason }: Start): ReadonlyArray<string> => {
  const peerUrl = peerUrlOf(replica, peers)
  const listenUrl = (url: string) => `${new URL(url).protocol}//${listenerFor(replica, url)}`
  return [
    `--name=${replica.name}`,
    `--data-dir=${replica.dataDirectory}`,
    `--listen-client-urls=${listenUrl(replica.url)}`,
    `--advertise-client-urls=${replica.url}`,
    `--listen-peer-urls=${listenUrl(peerUrl)}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=${peers.join(",")}`,
    ...(reason === "found" ? [`--initial-cluster-token=${replica.token}`] : ["--initial-cluster-state=existing"]),
    ...replica.flags
  ]
}

/** Unlike /health, the metric ignores an alarm that came with the data. */
const hasLeader = (metrics: string) => gaugeOf(metrics, "etcd_server_has_leader") === 1

const found = Effect.fnUntraced(function* (founding: Founding, data: FoundingData, access: Access) {
  const { isCompacting, warnings } =
    data._tag === "empty" ? { isCompacting: false, warnings: [] } : yield* restore(founding, data, access)
  yield* founding.launch(awaitResponse(access, `${founding.replica.url}/metrics`, hasLeader))
  if (data._tag !== "backup") return warnings
  // A defragmentation needs its room.
  yield* attempt("delete the backup", () => rm(data.file))
  const { url } = founding.replica
  return [
    ...warnings,
    ...(yield* gainAccess(access, url, data.login)),
    ...(yield* fitQuota(access, url, isCompacting)),
    ...(yield* clearAlarms(access, url))
  ]
})

/** More than the revisions that clients can have seen since the backup: 1,500 writes a second for a week. */
const revisionBump = 1_000_000_000

/** A restore gives the cluster a new id and forgets its members, which shuts the old ones out. */
const restore = Effect.fnUntraced(function* (
  founding: Founding,
  data: Exclude<FoundingData, { readonly _tag: "empty" }>,
  access: Access
) {
  const { program, replica, scratch } = founding
  const file = data._tag === "backup" ? data.file : join(scratch, "survivor/member/snap/db")
  const isCopied = data._tag === "backup" && (yield* isCopiedDatabase(file))
  const hasChecksum = data._tag === "backup" && !isCopied
  if (hasChecksum) yield* checkSnapshot(file)
  const isOld = /Version: 3\.4\./.test(yield* founding.run(program, ["--version"]))
  const tool = yield* founding.restoreProgram(isOld ? "etcdctl" : "etcdutl")
  const canBump = (yield* founding.run(tool, ["snapshot", "restore", "--help"])).includes("--bump-revision")
  // The checksum was computed over whatever the member's disk held. A check that cannot run stops no restore.
  const damage = hasChecksum ? yield* Effect.orElseSucceed(checkPages(file, founding), () => undefined) : undefined
  if (damage !== undefined) return yield* Effect.fail(`the backup is damaged, as ${damage}; give another one`)
  const warnings = isCopied ? yield* checkCopiedDatabase(founding, tool, file) : []
  if (data._tag === "survivor") {
    yield* data.copy(join(scratch, "survivor"))
    yield* replay(founding, join(scratch, "survivor"), access)
  }
  yield* founding.run(tool, [
    "snapshot",
    "restore",
    file,
    ...(hasChecksum ? [] : ["--skip-hash-check"]),
    `--name=${replica.name}`,
    `--data-dir=${replica.dataDirectory}`,
    `--initial-cluster=${replica.name}=${peerUrlOf(replica)}`,
    `--initial-advertise-peer-urls=${peerUrlOf(replica)}`,
    `--initial-cluster-token=${replica.token}`,
    ...(canBump ? [`--bump-revision=${revisionBump}`, "--mark-compacted"] : [])
  ])
  const unbumped = `${tool} cannot raise the revision before 3.4.27 and 3.5.10, so restart the clients that watch or cache keys`
  return { isCompacting: canBump, warnings: canBump ? warnings : [...warnings, unbumped] }
})

/**
 * Lets etcd apply the whole log of a survivor's copy to its database. It starts no election meanwhile, and commits each
 * entry at once.
 */
const replay = Effect.fnUntraced(function* (founding: Founding, copy: string, access: Access) {
  const { replica } = founding
  const index = yield* commitLog(copy)
  const isApplied = (metrics: string) => gaugeOf(metrics, "etcd_server_proposals_applied_total") >= index
  yield* founding.launch(awaitResponse(access, `${replica.url.replace(/^https/, "http")}/metrics`, isApplied), [
    `--data-dir=${copy}`,
    "--listen-client-urls=http://127.0.0.1:0",
    "--advertise-client-urls=http://127.0.0.1:0",
    "--listen-peer-urls=http://127.0.0.1:0",
    `--listen-metrics-urls=http://${listenerFor(replica, replica.url)}`,
    "--heartbeat-interval=5000",
    "--election-timeout=50000",
    "--initial-election-tick-advance=false",
    "--backend-batch-limit=1"
  ])
})
