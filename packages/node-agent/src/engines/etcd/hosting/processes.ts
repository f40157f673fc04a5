/** How the built-in host runs etcd, and how it founds a group: empty, from a backup, or from a survivor. */
import { createReadStream } from "node:fs"
import { readdir, rm, stat } from "node:fs/promises"
import { join } from "node:path"
import { buffer } from "node:stream/consumers"

import { formatBytes } from "@coterie/election/rules"
import { Clock, Duration, Effect } from "effect"

import { oldestOf, seriesOf } from "../../../core/releases.ts"
import { endsWithHash } from "../../../hosting/backups/backupLabel.ts"
import { isBolt, meta } from "../../../hosting/backups/boltFile.ts"
import { attempt } from "../../../system/attempt.ts"
import { type Access, askReplica, awaitResponse } from "../../askReplica.ts"
import type { CountedSize, EngineProcesses, Founding, FoundingData, PlacedReplica, Start } from "../../EngineHosting.ts"
import { entriesOf, isSet, listenerFor, pathIn, valueOf, withValue } from "../../replicaFlags.ts"
import type { EtcdConfig } from "../config.ts"
import { addAccount, gainAccess } from "./addAccount.ts"
import { adminOf } from "./adminOf.ts"
import { checkPages } from "./checkPages.ts"
import { compactor, logFlags } from "./compactor.ts"
import { nextRevision } from "./core/nextRevision.ts"
import { commitLog, readLog, walPath } from "./logFiles.ts"
import { gaugeOf, metricsAt } from "./metrics.ts"
import { lastRevisionIn, markCompacted } from "./revisionFile.ts"
import { streamSnapshot } from "./streamSnapshot.ts"

export const etcdProcesses = (login: () => EtcdConfig, key: string): EngineProcesses => ({
  program: "etcd",
  versions: {
    flag: "--version",
    pattern: /^etcd Version: (\d+\.\d+\.\d+)/m,
    // A member that is two minor versions ahead writes log entries on which the others panic.
    accepts: (version) => ({ from: seriesOf(version, -1), before: seriesOf(version, 1) }),
    ofGroup: (members) =>
      Effect.forEach(
        members,
        (member) => clusterVersionAt({ engine: login(), key }, member.slice(member.indexOf("=") + 1)),
        { concurrency: "unbounded" }
      ).pipe(Effect.map(oldestOf))
  },
  isDefragmenting: (dataDirectory) =>
    Effect.promise(async () => {
      const names = await readdir(join(dataDirectory, "member/snap")).catch(() => [])
      return names.some((name) => name.startsWith("db.tmp"))
    }),
  // A client's text appears in the log only inside quotation marks, and its own quotation marks are escaped.
  saysRemoved: (output) => /(^[^"\n]*|[{,]"msg":")data-dir used by this member must be removed/m.test(output),
  backup: {
    files: ["member/snap/db"],
    stream: ({ url }) => streamSnapshot({ engine: login(), key }, url),
    findDamage: checkPages
  },
  // etcd would send the traffic between its members through the proxy, and it has no other use for one.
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
  countSize: ({ url }) => countSize({ engine: login(), key }, url),
  compactor: ({ url }, data) => compactor({ engine: login(), key }, url, data),
  peersIn: (command) => entriesOf(command, "initial-cluster"),
  foundingPeers: (replica) => [`${replica.name}=${peerUrlOf(replica)}`],
  argumentsOf,
  found: (founding, data) => found(founding, data, { engine: login(), key }),
  addAccount: ({ url }) => addAccount({ engine: login(), key }, url),
  lastEntry: (_, dataDirectory) => Effect.map(readLog(dataDirectory), ({ last }) => last)
})

/**
 * The cluster's version is that of its oldest member, or the target of `etcdctl downgrade enable`. A new cluster
 * reports 3.0.0 until it has decided.
 */
const clusterVersionAt = (access: Access, url: string) =>
  askReplica(access, `${url}/version`).pipe(
    Effect.timeout("2 seconds"),
    Effect.map((response) => /"etcdcluster":"(?!3\.0\.)(\d+\.\d+)/.exec(response?.body ?? "")?.[1]),
    Effect.orElseSucceed(() => undefined)
  )

/** What the quota counts. The file is longer, because it grows by up to 16 MiB ahead of the data. */
const countSize = (access: Access, url: string): Effect.Effect<CountedSize, string> =>
  Effect.map(metricsAt(access, url), (metrics) => {
    const bytes = gaugeOf(metrics, "etcd_mvcc_db_total_size_in_bytes")
    const log = {
      applied: gaugeOf(metrics, "etcd_server_proposals_applied_total"),
      committed: gaugeOf(metrics, "etcd_server_proposals_committed_total")
    }
    return bytes > 0 ? { bytes, log } : {}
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

const argumentsOf = (replica: PlacedReplica, { engineVersion, peers, reason }: Start): ReadonlyArray<string> => {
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
    ...logFlags(replica.flags, engineVersion),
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
  // Deleting the backup frees the disk space that a defragmentation needs.
  yield* attempt("delete the backup", () => rm(data.file))
  const { url } = founding.replica
  return [
    ...warnings,
    ...(yield* gainAccess(access, url, data.login)),
    ...(yield* fitQuota(access, url, isCompacting)),
    ...(yield* clearAlarms(access, url))
  ]
})

/** A member shows this without a quorum too. 0 if it does not respond. */
const revisionAt = (access: Access, url: string) =>
  metricsAt(access, url).pipe(
    Effect.timeout("5 seconds"),
    Effect.map((metrics) => gaugeOf(metrics, "etcd_debugging_mvcc_current_revision")),
    Effect.filterOrFail(Number.isSafeInteger),
    Effect.orElseSucceed(() => 0)
  )

/** A restore gives the cluster a new id and an empty list of members, so the old members cannot rejoin. */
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
  // The checksum does not reveal damage on the member's disk. A check that cannot run does not stop the restore.
  const damage = hasChecksum ? yield* Effect.orElseSucceed(checkPages(file, founding), () => undefined) : undefined
  if (damage !== undefined) return yield* Effect.fail(`the backup is damaged, as ${damage}; give another one`)
  const warnings = isCopied ? yield* checkCopiedDatabase(founding, tool, file) : []
  const seen = yield* Effect.forEach(data.predecessors, (url) => revisionAt(access, url), { concurrency: "unbounded" })
  if (data._tag === "survivor") {
    yield* data.copy(join(scratch, "survivor"))
    yield* replay(founding, join(scratch, "survivor"), access)
  }
  // This also ends the process of the replay, so the file no longer changes.
  const canBump = (yield* founding.run(tool, ["snapshot", "restore", "--help"])).includes("--bump-revision")
  const last = yield* lastRevisionIn(file)
  const revision = nextRevision(Math.max(last, ...seen), yield* Clock.currentTimeMillis)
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
    ...(canBump ? [`--bump-revision=${revision - last}`, "--mark-compacted"] : [])
  ])
  if (!canBump) yield* markCompacted(join(replica.dataDirectory, "member/snap/db"), revision)
  return { isCompacting: canBump, warnings }
})

const boltMagic = Buffer.from("edda0ced", "hex")

const snapshotRemedy = "give the whole file that etcdctl snapshot save has written"

const readBackup = <A>(run: (signal: AbortSignal) => Promise<A>) => attempt("read the backup", run)

/** Fails unless the file is a complete snapshot of etcd: a bbolt database, followed by its SHA-256. */
const checkSnapshot = Effect.fnUntraced(function* (file: string) {
  const magic = yield* readBackup(() => buffer(createReadStream(file, { start: 16, end: 19 })))
  if (!magic.equals(boltMagic)) return yield* Effect.fail(`the file is not a backup of etcd; ${snapshotRemedy}`)
  if (!(yield* readBackup((signal) => endsWithHash(file, signal))))
    return yield* Effect.fail(`the backup is cut off or damaged, as its checksum does not match; ${snapshotRemedy}`)
})

/**
 * Whether the file is a copy of a member's `member/snap/db`, which is a bbolt database without a snapshot's checksum. A
 * file that lacks pages is not.
 */
const isCopiedDatabase = (file: string): Effect.Effect<boolean, string> =>
  readBackup(async () => {
    const { size } = await stat(file)
    const head = await buffer(createReadStream(file, { end: 2 ** 17 }))
    if (!isBolt(head)) return false
    const pageBytes = head.readUInt32LE(meta.pageBytes)
    const fits = (page: number) =>
      page + meta.end <= head.length && Number(head.readBigUInt64LE(page + meta.pages)) * pageBytes <= size
    return size % pageBytes === 0 && fits(0) && fits(pageBytes)
  })

/** `snapshot status` walks all pages. Returns warnings. */
const checkCopiedDatabase = Effect.fnUntraced(function* (founding: Founding, tool: string, file: string) {
  const status = yield* Effect.mapError(
    founding.run(tool, ["snapshot", "status", "--write-out=json", file]),
    (why) => `the database is damaged; copy member/snap/db of a stopped member, or give a snapshot (${why})`
  )
  // Other programs use bbolt too, and their files would restore as an empty group.
  if (status.includes('"revision":0,'))
    return yield* Effect.fail("the database holds no keys of etcd; give a snapshot, or a member's member/snap/db")
  return ["the file has no checksum, like a copy of member/snap/db; such a copy may lack the member's last writes"]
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

/** A database that fills this share of its quota is defragmented first, or it might accept only a few writes. */
const defragmentAtShare = 0.8

const hasCompacted = (metrics: string): boolean =>
  gaugeOf(metrics, "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count") !== 0

/**
 * A restored database above its quota would refuse every write. The file's size proves nothing, because it includes
 * history and free pages.
 *
 * Fails if the data cannot fit, and returns warnings. `isCompacting` means that the restore has told etcd to drop the
 * history, which etcd does after its start.
 */
const fitQuota = Effect.fnUntraced(function* (access: Access, url: string, isCompacting: boolean) {
  const measure = Effect.map(metricsAt(access, url), (metrics) => {
    const size = gaugeOf(metrics, "etcd_mvcc_db_total_size_in_bytes")
    // A negative quota means no limit.
    const quota = gaugeOf(metrics, "etcd_server_quota_backend_bytes")
    return { quota, share: size / quota, size }
  })
  if ((yield* measure).share >= defragmentAtShare) {
    if (isCompacting) yield* awaitResponse(access, `${url}/metrics`, hasCompacted)
    yield* (yield* adminOf(access, url)).defragment(Duration.minutes(30))
  }
  const { quota, share, size } = yield* measure
  if (Number.isNaN(share)) return ["could not check whether the backup fits the quota"]
  if (share < defragmentAtShare) return []
  const sentence = `the backup's data needs ${formatBytes(size)}, and the quota is ${formatBytes(quota)}; raise the group's --max-size, or without one, --quota-backend-bytes in the profile`
  return share < 1 ? [sentence] : yield* Effect.fail(sentence)
}, Effect.scoped)

const alarmAdvice: Readonly<Record<string, string>> = {
  NOSPACE: "if the alarm returns, delete keys or raise the group's --max-size",
  CORRUPT: "the old members had different data, so check the group's keys"
}

/** A snapshot keeps the alarms of its old members, which would make the restored group refuse writes. Returns warnings. */
const clearAlarms = Effect.fnUntraced(function* (access: Access, url: string) {
  const admin = yield* adminOf(access, url)
  const alarms = yield* admin.alarms
  const names = new Set(alarms.map(({ alarm }) => alarm))
  yield* Effect.forEach(alarms, admin.disarm)
  return [...names].map((name) => `cleared the backup's alarm ${name}; ${alarmAdvice[name] ?? "check the group"}`)
}, Effect.scoped)
