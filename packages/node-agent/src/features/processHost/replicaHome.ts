/** One replica's directory and process. Its callers take turns; see `supervise.ts`. */
import { mkdir, rm, stat } from "node:fs/promises"
import { isIP } from "node:net"
import { join } from "node:path"

import { replaceFile, syncDirectory } from "@coterie/membership/internal/replaceFile"
import { Effect } from "effect"

import { environment } from "../../cli/process/environment.ts"
import type { EngineProcesses, PlacedReplica, Start } from "../../engines/EngineHosting.ts"
import { Refused, type ReplicaFailure, tryTo } from "../../hosting/replicaFailure.ts"
import { variablesForCas } from "../../hosting/tenantCas.ts"
import { ifMissing } from "../../system/attempt.ts"
import { describeForeign, foreignFiles } from "../../system/ownership.ts"
import { confinedIfWanted, ownFlags } from "./commandLine.ts"
import type { HostKeys } from "./config.ts"
import type { FullDisk } from "./core/fullDisk.ts"
import type { DataDisk } from "./directory/dataDisk.ts"
import { prepareSnapshots } from "./durability/snapshotGuard.ts"
import type { ReservedPorts } from "./forwarder/reservedPorts.ts"
import { writeJson } from "./jsonFile.ts"
import { spawnRecorded } from "./processes.ts"
import type { Profiles, Runnable } from "./profiles.ts"
import { keyOf, replicaFiles, type ReplicaRecord } from "./replicaRecord.ts"
import { startFiles } from "./startFiles.ts"
import type { StartGate } from "./startGate.ts"

/** What the parts of the host share. */
export interface HostParts {
  /** Its `directory` is absolute. */
  readonly keys: HostKeys
  readonly engine: EngineProcesses
  readonly profiles: Profiles
  readonly disk: DataDisk
  readonly gate: StartGate
  /** Only `watchSpace` changes it. */
  readonly fullDisk: { current: FullDisk }
  readonly reserved: ReservedPorts
  /** See `expiryClock.ts`. */
  readonly expiryTime: Effect.Effect<number>
}

/** Runs a call for the port `ReplicaHost`, whose methods return promises. */
export type Run = <A>(call: Effect.Effect<A, ReplicaFailure>) => Promise<A>

export type ReplicaHome = ReturnType<typeof replicaHome>

export const replicaHome = (parts: HostParts, stored: ReplicaRecord) => {
  const { disk, engine, keys, profiles } = parts
  let record = stored
  let child: Effect.Success<ReturnType<typeof spawnRecorded>> | undefined
  const directory = join(keys.directory, keyOf(record))
  const pathOf = (file: keyof typeof replicaFiles) => join(directory, replicaFiles[file])
  const save = (change: Partial<ReplicaRecord>) =>
    Effect.flatMap(disk.requireOpen, () => {
      const next = { ...record, ...change }
      return Effect.map(writeJson(pathOf("record"), next), () => void (record = next))
    }).pipe(Effect.uninterruptible)
  const write = (change: () => Promise<unknown>) =>
    Effect.asVoid(Effect.andThen(disk.requireOpen, tryTo(`write to ${directory}`, change)))
  const hasData = exists(join(pathOf("data"), engine.dataMarker))
  const placed = (flags: ReadonlyArray<string>) => placedWith(parts, record, flags)
  /** `change` is stored together with the id of the process. */
  const spawn = Effect.fnUntraced(function* (
    profile: Runnable,
    program: string,
    args: ReadonlyArray<string>,
    change: Partial<ReplicaRecord> = {}
  ) {
    const temporary = pathOf("temporary")
    yield* write(() => mkdir(temporary, { recursive: true, mode: 0o700 }))
    const forCas = yield* variablesForCas(record.tenancy?.clientCaPem ?? "", environment["GODEBUG"])
    const variables = { ...environmentOf(record, engine), ...forCas, TMPDIR: temporary }
    const wanted = { program, args, directory, environment: variables, log: pathOf("log") }
    const command = yield* confinedIfWanted(profiles, profile, wanted)
    const starts = (record.starts ?? 0) + 1
    child = yield* spawnRecorded(command, (process) => save({ ...change, process, starts }))
    return child
  })
  return {
    directory,
    pathOf,
    record: () => record,
    /** Takes a record that was read from the disk. */
    load: (read: ReplicaRecord): void => void (record = read),
    save,
    hasData,
    placed,
    spawn,
    /** The signal or exit code of its last process. Only the agent that has started it knows that. */
    outcome: () => child?.outcome() ?? undefined,
    create: Effect.andThen(
      write(() => mkdir(directory, { recursive: true, mode: 0o700 }).then(() => syncDirectory(keys.directory))),
      save({})
    ),
    isEnabled: exists(pathOf("enabled")),
    isStale: exists(pathOf("stale")),
    enable: write(() => replaceFile(pathOf("enabled"), "")),
    disable: write(async () => {
      await rm(pathOf("enabled"), { force: true })
      await syncDirectory(directory).catch(ifMissing(undefined))
    }),
    /** Starts the replica's own process. */
    launch: Effect.fnUntraced(function* (profile: Runnable, reason: Start["reason"]) {
      const { args, change } = yield* planLaunch(parts, record, profile, { reason, hasData: yield* hasData })
      // A founding writes faster without this, and syncs its data at the end.
      if (reason !== "found") yield* prepareSnapshots(engine, pathOf("data"), profile.engineVersion)
      return yield* spawn(profile, profile.program, args, change)
    })
  }
}

/** The arguments of the replica's own process, and what its record must say about that start. */
const planLaunch = Effect.fnUntraced(function* (
  parts: HostParts,
  record: ReplicaRecord,
  profile: Runnable,
  start: Pick<Start, "hasData" | "reason">
) {
  const { disk, engine, keys } = parts
  const { member = { role: "voter", peers: [] } } = record
  const directory = join(keys.directory, keyOf(record))
  yield* Effect.andThen(disk.requireOpen, requireOwnFiles(directory, keys.directory))
  const versions = yield* versionsAfter(record, profile, startFiles(engine, directory, profile.flags))
  const { flags, ...own } = yield* ownFlags(engine, record, profile, directory)
  const replica = placedWith(parts, record, flags)
  return {
    args: engine.argumentsOf(replica, { ...member, ...start, engineVersion: profile.engineVersion }),
    change: { url: replica.url, ...versions, ...own }
  }
})

/** The engine would only say "permission denied", or start and fail at its first write. */
const requireOwnFiles = Effect.fnUntraced(function* (directory: string, all: string) {
  const [foreign] = yield* Effect.promise(() => foreignFiles(directory))
  if (foreign !== undefined)
    return yield* new Refused({ message: yield* Effect.promise(() => describeForeign(foreign, all)) })
})

const versionsAfter = (
  before: ReplicaRecord,
  { engineVersion, version }: Runnable,
  files: ReturnType<typeof startFiles>
) =>
  Effect.map(Effect.andThen(files.requireAll, files.hash), (filesHash) => ({
    filesHash,
    profileVersion: version,
    engineVersion,
    upgradedFrom: engineVersion === before.engineVersion ? before.upgradedFrom : before.engineVersion
  }))

/** The replica as it would start with these flags, which decide the scheme of its URL. */
const placedWith = (
  { engine, keys }: HostParts,
  record: ReplicaRecord,
  flags: ReadonlyArray<string>
): PlacedReplica => ({
  ...record,
  url: record.url.replace(/^https?/, engine.isSecure(flags) ? "https" : "http"),
  flags,
  listen: bracketed(listenAddress(keys, record.peerAddress.replace(/:\d+$/, "").replace(/^\[|]$/g, ""))),
  dataDirectory: join(keys.directory, keyOf(record), replicaFiles.data),
  token: `${record.spec?.id ?? record.group}-${record.name}`
})

const exists = (path: string): Effect.Effect<boolean, ReplicaFailure> =>
  tryTo(`read ${path}`, () => stat(path).then(() => true, ifMissing(false)))

/** The IP address on which a replica with this advertised host listens. */
export const listenAddress = ({ listen }: HostKeys, host: string): string => {
  if (listen !== undefined) return listen
  if (host === "localhost") return "127.0.0.1"
  return isIP(host) === 0 ? "0.0.0.0" : host
}

const loopbacks: Readonly<Record<string, string>> = { "0.0.0.0": "127.0.0.1", "::": "::1" }

/** The IP address at which this machine reaches its own replica with this advertised host. */
export const dialAddress = (keys: HostKeys, host: string): string => {
  const listens = listenAddress(keys, host.replace(/^\[|]$/g, ""))
  return loopbacks[listens] ?? listens
}

const bracketed = (ip: string): string => (ip.includes(":") ? `[${ip}]` : ip)

/** The agent's own variables may hold its secrets, and those of systemd speak for the agent alone. */
const agentVariables = /^(COTERIE_|NOTIFY_SOCKET$|JOURNAL_STREAM$|WATCHDOG_|LISTEN_(PID|FD))/

/** The variables that the host passes on to a program. */
export const inheritedEnvironment = (except?: RegExp) =>
  Object.fromEntries(
    Object.entries(environment).filter(([name]) => !agentVariables.test(name) && except?.test(name) !== true)
  )

const environmentOf = ({ group, spec }: ReplicaRecord, { ownVariables }: EngineProcesses) => ({
  ...inheritedEnvironment(ownVariables),
  COTERIE_GROUP: group,
  COTERIE_GROUP_ID: spec?.id
})
