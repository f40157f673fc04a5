/** How the built-in host runs rqlite. */
import { createReadStream } from "node:fs"
import { readdir, readFile, rm, stat } from "node:fs/promises"
import { join } from "node:path"
import { buffer } from "node:stream/consumers"

import { goDurationMillis } from "@coterie/election/internal/core/goDuration"
import { pageVerdict, type QuickCheck } from "@coterie/election/internal/core/pageCheck"
import { replaceFile } from "@coterie/membership/internal/replaceFile"
import { Effect, Option, Schema } from "effect"

import { isWithin } from "../../../core/releases.ts"
import { attempt } from "../../../system/attempt.ts"
import { type Access, askReplica, awaitResponse } from "../../askReplica.ts"
import type {
  CountedSize,
  EngineProcesses,
  EngineVersions,
  Founding,
  FoundingData,
  PlacedReplica,
  Start
} from "../../EngineHosting.ts"
import { entriesOf, isSet, listenerFor, pathIn, valueOf, without, withValue } from "../../replicaFlags.ts"
import type { RqliteConfig } from "../config.ts"
import { checkPages, isFileDamaged } from "./checkPages.ts"
import { compactor } from "./compactor.ts"
import { completeSnapshot } from "./completeSnapshot.ts"
import { backupProblem, headerBytes } from "./core/backupProblem.ts"
import { unsyncedSnapshots } from "./core/unsyncedSnapshots.ts"
import { streamBackup } from "./streamBackup.ts"
import { lockoutProblem, usersProblem } from "./usersProblem.ts"

export const rqliteProcesses = (login: () => RqliteConfig, key: string): EngineProcesses => ({
  program: "rqlited",
  versions: rqliteVersions,
  backup: {
    files: ["db.sqlite", "db.sqlite-wal"],
    stream: ({ url }, disk) => streamBackup({ engine: login(), key }, url, disk?.hasRoomForCopy === true),
    findDamage: checkPages
  },
  isFileDamaged,
  snapshotSince,
  unsyncedSnapshots,
  completeSnapshot,
  leadsOnHungDisk: true,
  startsFromSnapshot: true,
  // A restore needs space for the backup, the database, and its snapshot.
  restoreSpace: 3,
  dataMarker: "raft.db",
  electionTimeoutMillis: (flags) =>
    Math.max(...electionFlags.map((name) => goDurationMillis(valueOf(flags, name) ?? "") ?? 1000)),
  isSecure: (flags) => isSet(flags, "http-cert"),
  filesIn: (flags) => ({
    listeners: [
      {
        ...tlsFilesIn(flags, "http"),
        reloadsByTime: "url",
        verifies: isSet(flags, "http-verify-client") ? "agents" : undefined
      },
      {
        ...tlsFilesIn(flags, "node"),
        reloadsByTime: "peerAddress",
        verifies: isSet(flags, "node-verify-client") || !isSet(flags, "node-no-verify") ? "peers" : undefined
      }
    ],
    users: pathIn(flags, "auth"),
    settings: [pathIn(flags, "auto-backup"), pathIn(flags, "cdc-config")]
  }),
  lockoutProblem: (text, flags, usernames) =>
    lockoutProblem(text, login(), usernames) ??
    (isSet(flags, "join-as") ? undefined : usersProblem(text, login().username, key)),
  withTenancy: (flags, { clientCaFile }) => withValue(flags, "-http-ca-cert", clientCaFile),
  countSize: ({ url }) => countSize(url, { engine: login(), key }),
  compactor: ({ url }, data) => Effect.sync(() => compactor(() => ({ engine: login(), key }), url, data)),
  // Clients name files in ATTACH and VACUUM INTO.
  clientsNameFiles: true,
  peersIn: (command) => entriesOf(command, "join"),
  foundingPeers: () => [],
  argumentsOf: (replica, start) => argumentsOf(replica, start, login().username),
  found: (founding, data) => found(founding, data, { engine: login(), key }),
  lastEntry: ({ url }) => lastEntry(url, { engine: login(), key })
})

/** Version 10 upgrades older data in place, but cannot join an older cluster. */
const rqliteVersions: EngineVersions = {
  flag: "-version",
  // A build from the sources may know only its major version.
  pattern: /^rqlited v?(\d+(?:\.\d+)*)/m,
  accepts: (version, start) => {
    if (isWithin(version, { before: "10" })) return { before: "10" }
    return start === "join" ? { from: "10" } : {}
  }
}

/** The first letter of this directory's name differs between releases of rqlite. */
const snapshotStores = /^\w?snapshots$/

/**
 * Finds a snapshot that was completed at or after this time. A snapshot is a directory named TERM-INDEX-TIME, with the
 * suffix `.tmp` until it is complete.
 */
const snapshotSince = (dataDirectory: string, millis: number) =>
  attempt(`read the snapshots in ${dataDirectory}`, async () => {
    for (const store of (await readdir(dataDirectory)).filter((name) => snapshotStores.test(name)))
      for (const name of await readdir(join(dataDirectory, store)))
        // The rename that completes a snapshot sets this time.
        if (/^\d+-\d+-\d+$/.test(name) && (await stat(join(dataDirectory, store, name))).ctimeMs >= millis) return name
    return undefined
  })

const electionFlags = ["raft-election-timeout", "raft-heartbeat-timeout", "raft-timeout"]

const tlsFilesIn = (flags: ReadonlyArray<string>, side: string) => ({
  ca: pathIn(flags, `${side}-ca-cert`),
  cert: pathIn(flags, `${side}-cert`),
  key: pathIn(flags, `${side}-key`)
})

const argumentsOf = (replica: PlacedReplica, start: Start, user: string | undefined): ReadonlyArray<string> => {
  const { hasData, peers, reason, role } = start
  // rqlite refuses -cdc-config beside -raft-non-voter.
  const mayCapture = role === "voter" && (hasData || reason !== "restart")
  const flags = mayCapture ? replica.flags : without(replica.flags, "cdc-config")
  // After a restart, a voter stays a voter despite the flag, and a node without peers exits instead of founding a cluster.
  const isNonVoter = reason === "restart" ? !isSet(flags, "cdc-config") : role === "learner"
  const needsUser = user !== undefined && isSet(flags, "auth") && !isSet(flags, "join-as")
  return [
    `-node-id=${replica.name}`,
    `-http-addr=${listenerFor(replica, replica.url)}`,
    `-http-adv-addr=${replica.url.replace(/^\w+:\/\//, "")}`,
    `-raft-addr=${listenerFor(replica, replica.peerAddress)}`,
    `-raft-adv-addr=${replica.peerAddress}`,
    // With -join at a restart, a replica that has been removed would become a member again.
    ...(reason === "join" ? [`-join=${peers.join(",")}`, ...(needsUser ? [`-join-as=${user}`] : [])] : []),
    ...(isNonVoter ? ["-raft-non-voter"] : []),
    ...flags,
    replica.dataDirectory
  ]
}

const foreignKeysWarning =
  "rqlite ignores foreign keys while it replays a survivor's log; run PRAGMA foreign_key_check on the group"

const found = Effect.fnUntraced(function* (founding: Founding, data: FoundingData, access: Access) {
  const { dataDirectory, flags, name, peerAddress, url } = founding.replica
  // A recovery is of use even if the group cannot grow yet.
  if (data._tag !== "survivor") yield* checkUsers(flags, access)
  if (data._tag === "backup") yield* checkBackup(data.file)
  if (data._tag === "survivor") {
    yield* data.copy(dataDirectory)
    // rqlite 10 trusts this file before it reads peers.json, and may then skip the recovered writes.
    const marker = join(dataDirectory, "clean_snapshot")
    yield* attempt(`delete ${marker}`, () => rm(marker, { force: true }))
    const file = join(dataDirectory, "raft/peers.json")
    const peers = [{ id: name, address: peerAddress }]
    yield* attempt(`write ${file}`, () => replaceFile(file, JSON.stringify(peers)))
  }
  const ready = awaitResponse(access, `${url}/readyz`, () => true)
  yield* founding.launch(data._tag === "backup" ? Effect.andThen(ready, boot(url, data.file, access)) : ready)
  if (data._tag === "backup") return yield* checkLoaded(url, data.file, access)
  return data._tag === "survivor" && isSet(flags, "fk") ? [foreignKeysWarning] : []
})

const checkBackup = Effect.fnUntraced(function* (file: string) {
  const problem = yield* attempt("read the backup", async () =>
    backupProblem(await buffer(createReadStream(file, { end: headerBytes - 1 })), (await stat(file)).size)
  )
  if (problem !== undefined) return yield* Effect.fail(problem)
})

/** With `-join-as`, the operator has chosen a user of their own for the joins. */
const checkUsers = Effect.fnUntraced(function* (flags: ReadonlyArray<string>, { engine, key }: Access) {
  const file = valueOf(flags, "auth")
  if (file === undefined || isSet(flags, "join-as")) return
  const text = yield* Effect.promise(() => readFile(file, "utf8").catch(() => ""))
  const problem = usersProblem(text, engine.username, key)
  if (problem !== undefined) return yield* Effect.fail(problem)
})

const boot = Effect.fnUntraced(function* (url: string, file: string, access: Access) {
  // A refusal in the middle of a large upload would only reset the connection. rqlite checks the permission before the method.
  if ((yield* askReplica(access, `${url}/boot`))?.status === 401)
    return yield* Effect.fail(`rqlite refuses to load the backup; give ${access.key}.username the permission load`)
  const response = yield* askReplica(access, `${url}/boot`, file)
  if (response?.status !== 200)
    return yield* Effect.fail(`rqlite did not load the backup: ${response?.body.trim() ?? "it has stopped"}`)
})

/** A file that we have not written has no checksum, and rqlite reads only its header. Returns warnings. */
const checkLoaded = Effect.fnUntraced(function* (url: string, file: string, access: Access) {
  const checked = yield* askReplica(access, `${url}/db/query?level=none&q=PRAGMA+quick_check(1)`)
  if (checked === undefined) return yield* Effect.fail("rqlite has stopped after loading the backup")
  const own = quickCheckIn(checked)
  const result = "error" in own && own.error === "not authorized" ? yield* checkBeside(url, file, access) : own
  const verdict = pageVerdict(result)
  const output = "row" in result ? result.row : result.error
  if (verdict === "brokenPages")
    return yield* Effect.fail(
      "the backup is damaged, as it fails PRAGMA quick_check; give another one, or repair it with sqlite3's .recover"
    )
  if (verdict === "schema")
    return yield* Effect.fail(
      `rqlite cannot read the backup's schema (${output}); the backup is damaged, or needs a later rqlite`
    )
  if (verdict === "unchecked")
    return [`warning: rqlite could not check the backup (${output}), so it may be damaged; check the group's data`]
  // On a read-only connection, SQLite reports a sound full-text index as damaged.
  return verdict === "sound" || /fts\d/i.test(output) ? [] : [`warning: PRAGMA quick_check reports: ${output}`]
})

/** For an rqlite that refuses the check, as from 10.11.2 on. Only its own SQLite can say whether it knows the schema. */
const checkBeside = Effect.fnUntraced(function* (
  url: string,
  file: string,
  access: Access
): Effect.fn.Return<QuickCheck, string> {
  const schema = yield* askReplica(access, `${url}/db/query?level=none&q=SELECT+'ok'+FROM+sqlite_master+LIMIT+1`)
  const read = schema && quickCheckIn(schema)
  if (read !== undefined && ["brokenPages", "schema"].includes(pageVerdict(read))) return read
  return yield* Effect.match(checkPages(file), {
    onSuccess: (damage) => (damage === undefined ? { row: "ok" } : { error: "database disk image is malformed" }),
    onFailure: (error) => ({ error })
  })
})

const decodeResults = Schema.decodeOption(
  Schema.fromJsonString(
    Schema.Struct({
      results: Schema.NonEmptyArray(
        Schema.Struct({
          values: Schema.optionalKey(Schema.Array(Schema.Array(Schema.String))),
          error: Schema.optionalKey(Schema.String)
        })
      )
    })
  )
)

const quickCheckIn = ({ body, status }: { readonly body: string; readonly status: number }): QuickCheck => {
  const { error, values } = Option.getOrUndefined(decodeResults(body))?.results[0] ?? {}
  const row = values?.[0]?.[0]
  return row === undefined ? { error: error ?? `HTTP status ${status}` } : { row }
}

/** Some releases report counts as numbers, and others as text. */
const Count = Schema.Union([Schema.Int, Schema.FiniteFromString])

const OpenStore = Schema.Struct({
  fsm_index: Count,
  leader: Schema.Struct({ node_id: Schema.String }),
  raft: Schema.Struct({
    state: Schema.String,
    applied_index: Count,
    commit_index: Count,
    fsm_pending: Count,
    transport: Schema.optionalKey(Schema.Struct({ leader_commit_index: Schema.optionalKey(Count) }))
  }),
  // `db_size` comes from a query, in which a tenant's table named `pragma_page_count` takes the place of the function.
  sqlite3: Schema.Struct({ mem_stats: Schema.Struct({ page_count: Count, page_size: Count }) })
})

const decodeSizeStatus = Schema.decodeEffect(
  Schema.fromJsonString(
    Schema.Struct({ store: Schema.Union([Schema.Struct({ open: Schema.Literal(false) }), OpenStore]) })
  )
)

/** A node that has just started has no commit index until its leader sends it entries. */
const isBehind = ({ leader, raft }: typeof OpenStore.Type): boolean => {
  if (leader.node_id === "" || raft.commit_index === 0) return true
  const committed = Math.max(raft.commit_index, raft.transport?.leader_commit_index ?? 0)
  return raft.state !== "Leader" && (raft.fsm_pending > 0 || raft.applied_index < committed)
}

/** Asks a replica for the size of its database. Its files can be three times as large, for example after a `VACUUM`. */
const countSize = Effect.fnUntraced(function* (url: string, access: Access): Effect.fn.Return<CountedSize, string> {
  const response = yield* askReplica(access, `${url}/status`)
  if (response === undefined) return {}
  const { store } = yield* Effect.mapError(decodeSizeStatus(response.body), () => `${url} does not show its size`)
  if (!("raft" in store)) return {}
  const log = { applied: store.fsm_index, committed: store.raft.commit_index }
  const { page_count: pages, page_size: pageBytes } = store.sqlite3.mem_stats
  return { bytes: pages * pageBytes, log: isBehind(store) ? undefined : log }
})

const LogStatus = Schema.fromJsonString(
  Schema.Struct({
    store: Schema.Struct({
      raft: Schema.Struct({
        last_log_term: Count,
        last_log_index: Count,
        last_snapshot_term: Count,
        last_snapshot_index: Count
      })
    })
  })
)

/**
 * A replica that has caught up by a snapshot shows its old log until the next entry arrives, so the snapshot counts
 * too.
 */
const lastEntry = Effect.fnUntraced(function* (url: string, access: Access) {
  const response = yield* askReplica(access, `${url}/status`)
  const { store } = yield* Effect.mapError(
    Schema.decodeEffect(LogStatus)(response?.body ?? ""),
    () => `${url} does not show its log`
  )
  const { raft } = store
  return raft.last_snapshot_index > raft.last_log_index
    ? { term: raft.last_snapshot_term, index: raft.last_snapshot_index }
    : { term: raft.last_log_term, index: raft.last_log_index }
})
