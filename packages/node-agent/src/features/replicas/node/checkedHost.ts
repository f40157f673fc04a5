/**
 * Wraps the user's host, so that each call has a timeout and each result is checked. A failure's message names the
 * method.
 */
import type { BackupStore, FoundingSource, GroupPort, Replica, ReplicaHost } from "@coterie/rebalancer"
import { Duration, Effect, Schema } from "effect"

import { formatDuration, httpOrigin, matching, name } from "../../../config/configValues.ts"
import { failureFrom, type ReplicaFailure } from "../../../hosting/replicaFailure.ts"
import type { Settings } from "../config.ts"
import { Exits, PortRange, Programs } from "../model/nodeCalls.ts"
import { Names, ReplicaSpec, Tenancy } from "../model/records.ts"
import { TenantFacts } from "../model/tenantCalls.ts"

const replicaFields = {
  group: name(128),
  name: name(160),
  url: httpOrigin("http://10.0.0.5:2379"),
  peerAddress: matching(/^[^\s/]+:\d{1,5}$/, "host:port, such as 10.0.0.5:2380")
}

const Load = Schema.Record(Schema.String, Schema.Finite.check(Schema.isGreaterThanOrEqualTo(0)))

const Bytes = Schema.Finite.check(Schema.isGreaterThanOrEqualTo(0))

const Disk = Schema.Struct({ totalBytes: Bytes.check(Schema.isGreaterThan(0)), freeBytes: Bytes }).check(
  Schema.makeFilter(({ freeBytes, totalBytes }) =>
    freeBytes <= totalBytes ? undefined : "freeBytes exceeds totalBytes"
  )
)

/** A host that is older than these fields may use their names for values of its own. */
const lenient = <A>(schema: Schema.Codec<A, unknown>) =>
  Schema.optional(schema).pipe(Schema.catchDecoding(() => Effect.succeedNone))

const eachOnce = (names: ReadonlyArray<string>): string | undefined => {
  const seen = new Set<string>()
  const twice = names.find((one) => seen.size === seen.add(one).size)
  return twice === undefined ? undefined : `${twice} is listed twice`
}

const Listed = Schema.Array(
  Schema.Struct({
    ...replicaFields,
    isRunning: Schema.Boolean,
    isBroken: Schema.optional(Schema.Boolean),
    problem: Schema.optional(Schema.String),
    version: lenient(Schema.String),
    versionProblem: Schema.optional(Schema.String),
    process: lenient(Schema.Struct({ id: Schema.String, isBusy: Schema.Boolean, isSuspended: Schema.Boolean })),
    awaitsRoom: lenient(Schema.Boolean),
    tenancy: lenient(Tenancy),
    databaseBytes: lenient(Bytes),
    memoryBytes: lenient(Bytes),
    isOverLimit: lenient(Schema.Boolean),
    caExpiry: lenient(Schema.String),
    caProblem: lenient(Schema.String),
    powerCutRisk: lenient(Schema.String),
    defragment: lenient(Schema.Boolean),
    exits: lenient(Exits),
    electionTimeoutMillis: lenient(Schema.Finite),
    isOutdated: Schema.optional(Schema.Boolean),
    spec: Schema.optional(ReplicaSpec),
    load: Schema.optional(Load),
    sizeBytes: Schema.optional(Bytes)
  })
).check(Schema.makeFilter((replicas) => eachOnce(replicas.map((replica) => `${replica.name} of ${replica.group}`))))
export type Listed = typeof Listed.Type

/** A wrong number concerns only its own group, so it is judged later. */
const Wanted = Schema.Array(Schema.Struct({ group: name(128), replicas: Schema.Number })).check(
  Schema.makeFilter((groups) => eachOnce(groups.map(({ group }) => group)))
)

const Cpu = Schema.UndefinedOr(Schema.Finite.check(Schema.isBetween({ minimum: 0, maximum: 1 })))

const DiskFaults = Schema.Struct({
  isHung: Schema.Boolean,
  waitMillis: lenient(Schema.Finite),
  timesFull: Schema.Finite,
  damaged: lenient(Schema.Array(Schema.Struct({ group: Schema.String, name: Schema.String, reason: Schema.String })))
})
export type DiskFaults = typeof DiskFaults.Type

const LastEntry = Schema.Struct({ term: Schema.Finite, index: Schema.Finite })

const ForwarderStatus = Schema.Struct({
  address: Schema.String,
  range: PortRange,
  ports: Schema.Array(
    Schema.Struct({
      group: Schema.String,
      port: Schema.Natural,
      isOpen: Schema.Boolean,
      problem: Schema.optional(Schema.String)
    })
  )
})

const HostedBackup = Schema.Struct({
  name: Schema.String,
  group: Schema.String,
  id: Schema.String,
  takenAt: Schema.Finite,
  expiresAt: Schema.Number,
  sizeBytes: Bytes,
  isOwn: Schema.Boolean,
  replica: lenient(Schema.String),
  isVerified: lenient(Schema.Boolean),
  isMisdated: lenient(Schema.Boolean),
  isDamaged: lenient(Schema.Boolean),
  unchecked: lenient(Schema.String),
  isCopied: Schema.optional(Schema.Boolean)
})
export type HostedBackup = typeof HostedBackup.Type

const BackupStatus = Schema.Struct({
  schedules: Schema.Array(
    Schema.Struct({ profile: Schema.String, everyMs: Schema.Finite, isCopying: Schema.optional(Schema.Boolean) })
  ),
  copyProblem: Schema.optional(Schema.String)
})

const noFounder = { found: () => Promise.reject(new Error("its host cannot found a group")) }

/** A call that has timed out may still be at work. Its group stays locked until it ends, or for this many timeouts. */
const timeoutsLocked = 4

/** `thrown` is the host's own error. It is absent after a timeout or an invalid result. */
export interface HostFailure {
  readonly failure: ReplicaFailure
  readonly thrown?: string
}

const failureOf = (method: string, what: string, cause?: unknown): HostFailure => ({
  failure: failureFrom(cause, () => `${method}() ${what}`)
})

interface CallOptions {
  readonly timeouts?: number
  readonly hide?: (text: string) => string
}

const boundedCalls = (settings: Settings) => {
  const attempt = <A>(
    method: string,
    schema: Schema.Codec<A, unknown>,
    run: () => Promise<unknown>,
    { hide = String, timeouts = 1 }: CallOptions = {}
  ) =>
    Effect.suspend((): Effect.Effect<A, HostFailure> => {
      const duration = Duration.times(settings().hostTimeout, timeouts)
      return Effect.tryPromise({
        try: async () => run(),
        catch: (cause) => {
          const thrown = shortened(hide(String(cause instanceof Error ? cause.message : cause)))
          return { ...failureOf(method, `failed: ${thrown}`, cause), thrown }
        }
      }).pipe(
        Effect.timeoutOrElse({
          duration,
          orElse: () => Effect.fail(failureOf(method, `did not return within ${formatDuration(duration)}`))
        }),
        Effect.flatMap((result) =>
          Effect.mapError(Schema.decodeUnknownEffect(schema)(result), ({ message }) =>
            failureOf(method, `returned an invalid result: ${shortened(message)}`)
          )
        )
      )
    })
  const ask = <A>(...given: Parameters<typeof attempt<A>>) =>
    Effect.mapError(attempt(...given), ({ failure }) => failure)
  const call = (method: string, run: () => Promise<unknown>, timeouts = 1, hide = (text: string) => text) =>
    ask(method, Schema.Unknown, run, { hide, timeouts })
  return { ask, attempt, call }
}

const checkedBackups = (backups: BackupStore, settings: Settings) => {
  const { ask, call } = boundedCalls(settings)
  // For the calls that read whole files.
  const timeouts = 20
  return {
    status: ask("backups.status", BackupStatus, () => backups.status()),
    list: ask("backups.list", Schema.Array(HostedBackup), () => backups.list()),
    take: (...[replica, ...callbacks]: Parameters<BackupStore["take"]>) =>
      Effect.tryPromise({
        try: () => backups.take(only(replica), ...callbacks).then(Schema.decodeUnknownSync(HostedBackup)),
        catch: (cause) => failureFrom(cause, shortened)
      }),
    describe: (file: string) =>
      ask("backups.describe", Schema.UndefinedOr(Names), async () => backups.describe?.(file)),
    isSound: (file: string) =>
      ask("backups.isSound", Schema.Boolean, async () => (await backups.isSound?.(file)) ?? true, { timeouts }),
    read: (file: string) => backups.read(file),
    prune: (known: Parameters<BackupStore["prune"]>[0]) => call("backups.prune", () => backups.prune(known), timeouts)
  }
}

export type CheckedHost = ReturnType<typeof checkedHost>

export const checkedHost = (host: ReplicaHost["Service"], settings: Settings) => {
  const { ask, attempt, call } = boundedCalls(settings)
  const { forwarder } = host
  return {
    wanted: ask("wanted", Wanted, () => host.wanted()),
    list: ask("list", Listed, () => host.list()),
    cpu: ask("cpu", Cpu, async () => host.cpu?.()),
    disk: attempt("disk", Schema.UndefinedOr(Disk), async () => host.disk?.()),
    diskFaults: host.diskFaults && ask("diskFaults", DiskFaults, async () => host.diskFaults?.()),
    suspendWhileHung:
      host.suspendWhileHung &&
      ((replicas: ReadonlyArray<Replica>) =>
        call("suspendWhileHung", async () => host.suspendWhileHung?.(replicas.map(only)))),
    prepare: (group: string, replica: string, spec?: typeof ReplicaSpec.Type) => {
      const same = { ...replicaFields, group: Schema.Literal(group), name: Schema.Literal(replica) }
      return ask("prepare", Schema.Struct(same), () => host.prepare(group, replica, spec), {
        timeouts: timeoutsLocked
      })
    },
    suppliesSettings: host.suppliesSettings === true,
    /** `hide` takes secrets out of the host's error. */
    start: (replica: Replica, how: Parameters<typeof host.start>[1], hide?: (text: string) => string) =>
      call("start", () => host.start(only(replica), how), timeoutsLocked, hide),
    stop: (replica: Replica) => call("stop", () => host.stop(only(replica)), timeoutsLocked),
    restartProblem: (replica: Replica) =>
      ask("restartProblem", Schema.UndefinedOr(Schema.String), async () => host.restartProblem?.(only(replica))),
    isFileDamaged: (replica: Replica) =>
      ask("isFileDamaged", Schema.UndefinedOr(Schema.Boolean), async () => host.isFileDamaged?.(only(replica))),
    destroy: (replica: Replica, how: { readonly isReplaced: boolean }) =>
      call("destroy", () => host.destroy(only(replica), how), timeoutsLocked),
    purge: (group: string) => Effect.asVoid(call("purge", async () => host.purge?.(group), timeoutsLocked)),
    configure: (replica: Replica, tenancy: Tenancy & { readonly clientCaPem: string | undefined }) =>
      call("configure", async () => host.tenants?.configure(only(replica), tenancy), timeoutsLocked),
    describeTenant: (group: string, profile: string) =>
      ask("describe", Schema.UndefinedOr(TenantFacts), async () => host.tenants?.describe(group, profile)),
    platformCas: () => ask("platformCas", Schema.String, async () => host.tenants?.platformCas?.() ?? ""),
    allowStarts: (mayStart: (spec: typeof ReplicaSpec.Type | undefined) => boolean) =>
      host.founder?.allowStarts?.(mayStart),
    resume: (replica: Replica) => call("resume", async () => host.founder?.resume?.(only(replica))),
    forwarder: forwarder && {
      forward: (ports: ReadonlyArray<GroupPort>) => call("forward", () => forwarder.forward(ports)),
      isSteady: Effect.orElseSucceed(
        Effect.try(() => forwarder.isSteady?.() === true),
        () => false
      ),
      status: ask("status", ForwarderStatus, () => forwarder.status()),
      reserve: (ports: ReadonlyArray<number>) => call("reserve", () => forwarder.reserve(ports)),
      freed: ask("freed", Schema.Array(Schema.Natural), () => forwarder.freed())
    },
    backups: host.founder && host.backups && checkedBackups(host.backups, settings),
    canResume: host.founder?.resume !== undefined,
    canFound: host.founder !== undefined,
    programs: ask("programs", Schema.UndefinedOr(Programs), async () => host.founder?.programs?.()),
    profiles: ask("profiles", Schema.UndefinedOr(Names), async () => host.founder?.profiles()),
    /** It has no timeout, because an upload takes as long as it takes. */
    found: (replica: Replica, source: FoundingSource) =>
      Effect.tryPromise({
        try: async () => (await (host.founder ?? noFounder).found(only(replica), source)) ?? [],
        catch: (cause) => failureFrom(cause, (text) => shortened(text, 600))
      }),
    lastEntry: (replica: Replica) =>
      ask("lastEntry", Schema.UndefinedOr(LastEntry), async () => host.founder?.lastEntry(only(replica))),
    restart:
      host.restart && ((replica: Replica) => call("restart", async () => host.restart?.(only(replica)), timeoutsLocked))
  }
}

const only = ({ group, name, peerAddress, url }: Replica): Replica => ({ group, name, url, peerAddress })

const shortened = (text: unknown, lengthMax = 300): string =>
  String(text)
    .replaceAll(/[\p{Cc}\s]+/gu, " ")
    .slice(0, lengthMax)
