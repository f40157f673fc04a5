/** The JSON that rqlite answers with, decoded with bounds; only what the driver uses is looked at. */
import { Effect, Result, Schema } from "effect"

import { type GroupStatus, ProtocolViolation, type ReplicaReachability, Unavailable } from "../../ConsensusGroups.ts"
import { goDurationMillis } from "../core/goDuration.ts"
import { failureReason } from "../failureReason.ts"
import { flagsIn } from "../raft/core/flagsIn.ts"
import { readFailure, type RqliteAnswer, showsAuth } from "./core/rqliteAnswers.ts"
import type { RqliteCounters, RqliteHealth } from "./RqliteSurvey.ts"

/** The body of a good answer to a request for this path. */
export const bodyOf =
  (path: string) =>
  (answer: RqliteAnswer): Effect.Effect<string, ReturnType<typeof failureReason>> => {
    const failure = readFailure(path, answer)
    return failure === undefined ? Effect.succeed(answer.body) : Effect.fail(failureReason(failure))
  }

const NodeId = Schema.String.check(Schema.isMaxLength(256))
const Address = Schema.String.check(Schema.isMaxLength(512))

const Count = Schema.optionalKey(Schema.Finite)
const Flag = Schema.optionalKey(Schema.Boolean)
const Text = Schema.optionalKey(Schema.String)

const Database = Schema.Struct({
  size: Count,
  db_size: Count,
  wal_size: Count,
  extensions: Schema.optionalKey(Schema.NullOr(Schema.Array(Schema.String))),
  mem_stats: Schema.optionalKey(Schema.Struct({ page_count: Count, page_size: Count, freelist_count: Count })),
  pragmas: Schema.optionalKey(
    Schema.Struct({
      rw: Schema.optionalKey(Schema.Struct({ foreign_keys: Schema.optionalKey(Schema.String) }))
    })
  ),
  transaction: Schema.optionalKey(Schema.Struct({ rw: Flag }))
})

const OpenStore = Schema.Struct({
  node_id: NodeId.check(Schema.isNonEmpty()),
  leader: Schema.Struct({ node_id: NodeId, addr: Schema.optionalKey(Address) }),
  nodes: Schema.Array(
    Schema.Struct({ id: NodeId.check(Schema.isNonEmpty()), addr: Address, suffrage: Schema.String })
  ).check(Schema.isMaxLength(1000)),
  raft: Schema.Struct({
    state: Schema.String,
    term: Schema.Int.check(Schema.isGreaterThanOrEqualTo(0)),
    applied_index: Count,
    commit_index: Count,
    last_contact: Schema.optionalKey(Schema.Unknown),
    fsm_pending: Count,
    last_log_index: Count,
    last_snapshot_index: Count
  }),
  addr: Schema.optionalKey(Address),
  ready: Flag,
  fsm_index: Count,
  snapshot_threshold: Count,
  snapshot_store: Schema.optionalKey(Schema.NullOr(Schema.Struct({ snapshots: Schema.optionalKey(Schema.Unknown) }))),
  db_conf: Schema.optionalKey(Schema.NullOr(Schema.Struct({ fk_constraints: Flag }))),
  auto_vacuum: Schema.optionalKey(Schema.Unknown),
  sqlite3: Schema.optionalKey(Schema.NullOr(Database)),
  election_timeout: Text,
  reap_timeout: Text,
  dir: Text
})

/** All that a node says before its store is open. */
const ClosedStore = Schema.Struct({ open: Schema.Literal(false) })

const StatusReply = Schema.Struct({
  build: Schema.optionalKey(Schema.Struct({ version: Schema.optionalKey(Schema.String) })),
  node: Schema.optionalKey(
    Schema.Struct({
      uptime: Schema.optionalKey(Schema.String),
      start_time: Schema.optionalKey(Schema.String)
    })
  ),
  disco: Schema.optionalKey(Schema.Struct({ last_error: Schema.optionalKey(Schema.String) })),
  mux: Schema.optionalKey(Schema.Struct({ tls: Schema.optionalKey(Schema.Unknown) })),
  http: Schema.optionalKey(
    Schema.Struct({
      auth: Text,
      tls: Schema.optionalKey(Schema.Struct({ client_auth: Text, cert_file: Text, key_file: Text, ca_file: Text }))
    })
  ),
  auto_backups: Schema.optionalKey(Schema.Unknown),
  cdc: Schema.optionalKey(Schema.Unknown),
  store: Schema.Union([ClosedStore, OpenStore])
})
const decodeStatusReply = Schema.decodeUnknownResult(Schema.fromJsonString(StatusReply))

/** What `GET /status` says. */
export interface StatusReading {
  readonly status: GroupStatus
  readonly version: string | undefined
  /** When its process started, as it words that. */
  readonly startTime?: string | undefined
  /** rqlite's `-raft-election-timeout`. */
  readonly electionTimeoutMillis: number | undefined
  readonly health: RqliteHealth
  /** The flags that another node can copy, as far as the status shows them. */
  readonly shownFlags: ReadonlyArray<string>
}

/**
 * Reads `GET /status`. The leader is `store.leader.node_id`: `raft.leader_id` does not exist in any version.
 * `raft.last_contact` is a number on the leader, a Go duration or "never" elsewhere.
 */
export const decodeStatus = (
  group: string,
  body: string
): Effect.Effect<StatusReading, ProtocolViolation | Unavailable> => {
  const reply = decodeStatusReply(body)
  if (Result.isFailure(reply)) return Effect.fail(violation("/status", reply.failure.message))
  const { build, node, store } = reply.success
  if (!("node_id" in store)) return Effect.fail(new Unavailable({ detail: "its store is not open yet" }))
  const replicas = (votes: boolean) =>
    store.nodes
      // "Voter" up to rqlite 9, "voter" from 10.0 on.
      .filter(({ suffrage }) => (suffrage.toLowerCase() === "voter") === votes)
      .map(({ addr, id }) => ({ id, address: addr }))
      .toSorted((a, b) => (a.id < b.id ? -1 : 1))
  const self = store.node_id
  const leader = store.leader.node_id === "" ? undefined : store.leader.node_id
  const leads = store.raft.state === "Leader"
  return Effect.succeed({
    status: {
      group,
      self,
      leader,
      term: store.raft.term,
      voters: replicas(true),
      nonVoters: replicas(false),
      electing: leader === undefined || store.raft.state === "Candidate" || (leader === self) !== leads,
      version: build?.version,
      applied: store.raft.applied_index
    },
    version: build?.version,
    startTime: node?.start_time,
    electionTimeoutMillis: goDurationMillis(store.election_timeout ?? ""),
    health: { ...healthOf(store, reply.success, node?.uptime), flags: flagsOf(store, reply.success) },
    shownFlags: copiableFlags(store, reply.success)
  })
}

const setIf = (isSet: boolean): string => (isSet ? "set" : "unset")

const unlessDefault = (value: string | undefined, usual: string) => (value === usual ? "unset" : value)

const verifiesClients = (http: (typeof StatusReply.Type)["http"]) =>
  http?.tls?.client_auth === "RequireAndVerifyClientCert"

const flagsOf = (
  store: typeof OpenStore.Type,
  { auto_backups: backups, build, cdc, http }: typeof StatusReply.Type
): RqliteHealth["flags"] => ({
  auth: http?.auth !== undefined && showsAuth(build?.version) ? setIf(http.auth === "enabled") : undefined,
  "auto-backup": setIf(backups !== undefined),
  "cdc-config": setIf(cdc !== undefined),
  "http-verify-client": http?.tls && (verifiesClients(http) ? "on" : "off"),
  "raft-election-timeout": unlessDefault(store.election_timeout, "1s"),
  "raft-reap-node-timeout": unlessDefault(store.reap_timeout, "0s")
})

const copiableFlags = (store: typeof OpenStore.Type, { http }: typeof StatusReply.Type): ReadonlyArray<string> => {
  const { ca_file: ca = "", cert_file: cert = "", key_file: key = "" } = http?.tls ?? {}
  return [
    ...(store.db_conf?.fk_constraints === true ? ["-fk"] : []),
    ...[`-http-cert=${cert}`, `-http-key=${key}`, `-http-ca-cert=${ca}`].filter((flag) => !flag.endsWith("=")),
    ...(verifiesClients(http) ? ["-http-verify-client"] : [])
  ]
}

const healthOf = (
  { raft, sqlite3 = {}, ...store }: typeof OpenStore.Type,
  { disco, mux = {} }: typeof StatusReply.Type,
  uptime = ""
): RqliteHealth => ({
  raftAddress: store.addr,
  leaderAddress: store.leader.addr,
  directory: store.dir,
  discoveryError: disco?.last_error,
  hasPeerTls: mux.tls === "enabled",
  uptimeMillis: goDurationMillis(uptime),
  contactMillis: typeof raft.last_contact === "string" ? goDurationMillis(raft.last_contact) : undefined,
  isReady: store.ready !== false,
  committed: raft.commit_index ?? 0,
  fsmIndex: store.fsm_index,
  fsmPending: raft.fsm_pending ?? 0,
  lastLogIndex: raft.last_log_index ?? 0,
  lastSnapshotIndex: raft.last_snapshot_index ?? 0,
  snapshotsUnfinished: snapshotsAfter(raft.last_snapshot_index ?? Infinity, store.snapshot_store?.snapshots),
  snapshotThreshold: store.snapshot_threshold,
  hasForeignKeys: store.db_conf?.fk_constraints,
  vacuums: store.auto_vacuum !== undefined,
  database: sqlite3 === null ? undefined : databaseOf(sqlite3, sizeOf(sqlite3))
})

/** A snapshot is named term-index-time. */
const snapshotsAfter = (index: number, names: unknown): number =>
  Array.isArray(names) ? names.filter((name) => Number(String(name).split("-")[1]) > index).length : 0

/** `db_size` comes from a query, in which a client's table named `pragma_page_count` takes the place of the function. */
const sizeOf = ({ db_size = 0, mem_stats: { page_count, page_size } = {} }: typeof Database.Type): number =>
  page_count === undefined || page_size === undefined ? db_size : page_count * page_size

const databaseOf = (
  { extensions, mem_stats: pages, pragmas, size = Infinity, transaction, wal_size = 0 }: typeof Database.Type,
  sizeBytes: number
) => ({
  sizeBytes,
  usedPages: pages?.page_count === undefined ? undefined : pages.page_count - (pages.freelist_count ?? 0),
  walBytes: wal_size,
  lacksWal: wal_size === 0 && size < sizeBytes,
  extensions: extensions ?? [],
  foreignKeys: pragmas?.rw?.foreign_keys,
  isInTransaction: transaction?.rw === true
})

const Counters = Schema.Record(Schema.String, Schema.Unknown)

const decodeVars = Schema.decodeUnknownResult(
  Schema.fromJsonString(
    Schema.Struct({
      cmdline: Schema.optionalKey(Schema.Array(Schema.String)),
      cluster: Schema.optionalKey(Schema.Struct({ num_remove_node_req: Count })),
      db: Schema.Struct({ execution_errors: Schema.Finite }),
      http: Schema.optionalKey(Counters),
      proxy: Schema.optionalKey(Counters),
      store: Counters,
      uploader: Schema.optionalKey(Schema.Struct({ num_uploads_ok: Count, num_uploads_fail: Count }))
    })
  )
)

const knownFlags = {
  auth: "secret",
  "auto-backup": "secret",
  "cdc-config": "secret",
  "disco-mode": "value",
  "http-verify-client": "switch",
  join: "secret",
  "node-no-verify": "switch",
  "node-verify-server-name": "value",
  "raft-cluster-remove-shutdown": "switch",
  "raft-election-timeout": "value",
  "raft-reap-node-timeout": "value"
} as const

/** Reads `GET /debug/vars`. */
export const decodeCounters = (body: string): Effect.Effect<RqliteCounters, ProtocolViolation> => {
  const reply = decodeVars(body)
  if (Result.isFailure(reply)) return Effect.fail(violation("/debug/vars", reply.failure.message))
  const { cluster, cmdline = [], db, http, proxy, store, uploader } = reply.success
  // Later versions count forwarded requests under `proxy`.
  const forwarding = { ...http, ...proxy }
  const total = (names: RegExp, counters = store) =>
    Object.entries(counters).reduce((sum, [name, count]) => sum + (names.test(name) ? Number(count) : 0), 0)
  const flags = flagsIn(cmdline, knownFlags)
  const reapsVoters = "raft-reap-node-timeout" in flags
  return Effect.succeed({
    statementErrors: db.execution_errors,
    // By prefix: later versions count apart a start that keeps its database.
    ranWholeLog: total(/^num_(restores|recoveries)/) === 0,
    forwarded: {
      failed: total(/^remote_(executions|queries|requests)_failed$/, forwarding),
      passed: total(/^remote_(executions|queries|requests)$/, forwarding)
    },
    snapshotsFailed: total(/^num_(snapshots|snapshot_persists|wal_snapshots)_failed$/),
    snapshotsTaken: total(/^num_snapshots$/),
    reaped: total(/^nodes_reaped_ok$/) === 0 ? undefined : reapsVoters ? "anyNode" : "readOnly",
    hasLetLeave: (cluster?.num_remove_node_req ?? 0) > 0 && flags["raft-cluster-remove-shutdown"] === "on",
    flags: cmdline.length === 0 ? undefined : flags,
    // Other flags may hold secrets, and so may an address with credentials.
    joinFlags: (cmdline.join(" ").match(/-(bootstrap-expect|disco-mode|join)[ =][^\s@]{1,500}(?= |$)/g) ?? []).join(
      " "
    ),
    backups: { succeeded: uploader?.num_uploads_ok ?? 0, failed: uploader?.num_uploads_fail ?? 0 }
  })
}

const NodeItem = Schema.Struct({
  api_addr: Schema.optionalKey(Address),
  addr: Schema.optionalKey(Address),
  voter: Flag,
  leader: Flag,
  reachable: Schema.Boolean,
  time: Schema.optionalKey(Schema.Finite),
  error: Schema.optionalKey(Schema.String)
})
const decodeListedNodes = Schema.decodeUnknownResult(
  Schema.fromJsonString(
    Schema.Struct({ nodes: Schema.Array(NodeItem.mapFields((fields) => ({ ...fields, id: NodeId }))) })
  )
)
const decodeKeyedNodes = Schema.decodeUnknownResult(Schema.fromJsonString(Schema.Record(NodeId, NodeItem)))

/** A replica as `GET /nodes` shows it. */
export interface NodeReading extends ReplicaReachability {
  /** Origin of its HTTP API; undefined when rqlite could not ask it. */
  readonly apiOrigin: string | undefined
  readonly raftAddress: string
  readonly isVoter: boolean
  /** False also for a leader that rqlite could not ask. */
  readonly isLeader: boolean
  /** What rqlite calls its round trip, in ms; see `timesNodes`. */
  readonly timeMillis: number | undefined
}

/** Reads `GET /nodes` by replica id: `ver=2` answers with a list, versions before that with an object keyed by id. */
export const decodeNodes = (body: string): Effect.Effect<ReadonlyMap<string, NodeReading>, ProtocolViolation> => {
  const listed = Result.map(decodeListedNodes(body), ({ nodes }) => nodes.map((item) => [item.id, item] as const))
  const entries = Result.orElse(listed, () => Result.map(decodeKeyedNodes(body), Object.entries<typeof NodeItem.Type>))
  if (Result.isFailure(entries)) return Effect.fail(violation("/nodes", entries.failure.message))
  return Effect.succeed(
    new Map(
      entries.success.map(([id, { addr = "", api_addr, error, leader, reachable, time, voter }]) => [
        id,
        {
          reachable,
          detail: reachable ? undefined : (error ?? "rqlite gives no reason").slice(0, 200),
          apiOrigin: originOf(api_addr),
          raftAddress: addr,
          isVoter: voter === true,
          isLeader: leader === true,
          timeMillis: time === undefined ? undefined : time * 1000
        }
      ])
    )
  )
}

const originOf = (url: string | undefined): string | undefined =>
  url !== undefined && /^https?:/.test(url) && URL.canParse(url) ? new URL(url).origin : undefined

/** The error for a body that cannot be decoded. */
export const violation = (path: string, problem: string) =>
  new ProtocolViolation({ detail: `GET ${path}: ${problem.slice(0, 200).replaceAll(/\s+/gu, " ")}` })
