/** Starts the feature `processHost`. */
import { resolve } from "node:path"

import { applyRules } from "@coterie/election/rules"
import { Membership } from "@coterie/membership"
import { isWildcard } from "@coterie/membership/internal/hostPort"
import { type PortForwarder, type Replica, ReplicaHost } from "@coterie/rebalancer"
import { Effect, FiberSet, Layer, Struct } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { openStateFolder } from "../../config/files/stateFolder.ts"
import { ownAddress } from "../../config/ownAddress.ts"
import { enginesOf } from "../../config/sections/backendSchema.ts"
import { hostOf } from "../../core/hostOf.ts"
import { Engines } from "../../engines/Engines.ts"
import { Refused, type ReplicaFailure } from "../../hosting/replicaFailure.ts"
import { OpenEngines } from "../../runtime/engines/OpenEngines.ts"
import { onReload } from "../../runtime/reload/Reloader.ts"
import { Status } from "../../runtime/status/Status.ts"
import { warnOfRoot } from "../../system/ownership.ts"
import { localBackups } from "./backups/localBackups.ts"
import { makeCheckFile } from "./checkFile.ts"
import { makeCheckRestart } from "./checkRestart.ts"
import { guardAgainstClones, watchClones } from "./clones.ts"
import { compactReplicas } from "./compactReplicas.ts"
import { type HostConfig, profilesOf } from "./config.ts"
import { neverFull, whyWaiting } from "./core/fullDisk.ts"
import { type Clone, hostRules, type Uncompacted } from "./core/rules.ts"
import { dataDisk } from "./directory/dataDisk.ts"
import { followDirectory } from "./directory/followDirectory.ts"
import { tendDisk } from "./directory/tendDisk.ts"
import { watchSpace } from "./directory/watchSpace.ts"
import { fileSystemOf } from "./durability/fileSystem.ts"
import { foreseenRisk } from "./durability/snapshotGuard.ts"
import { openExpiryClock } from "./expiryClock.ts"
import { type GroupPorts, groupPorts } from "./forwarder/groupPorts.ts"
import { reservedPorts } from "./forwarder/reservedPorts.ts"
import { foundGroup } from "./foundGroup.ts"
import { type GroupFiles, openGroupFiles } from "./groupFiles.ts"
import { serveDisks } from "./handlers.ts"
import { type Hosted, hostedReplicas, type HostedReplicas } from "./hostedReplicas.ts"
import { diskOf, makeCpuMeter } from "./measure.ts"
import { differsFromStart } from "./outdated.ts"
import { isSuspended, memoryOf, suspendUntilWritten } from "./processes.ts"
import { makeProfiles, profileNameOf, type Runnable } from "./profiles.ts"
import { purgeRemoved } from "./removedReplicas.ts"
import type { HostParts, ReplicaHome, Run } from "./replicaHome.ts"
import { keyOf } from "./replicaRecord.ts"
import { checkVersion } from "./replicaVersion.ts"
import { makeStartGate, type StartGate } from "./startGate.ts"
import { caExpiryOf, caProblemOf, platformCasOf, seesOtherGroups } from "./tenancy.ts"
import { tenantHost } from "./tenantHost.ts"

export const hostLayer = (config: HostConfig) =>
  Layer.effect(
    ReplicaHost,
    Effect.gen(function* () {
      const { kind, stateDirectory, ...parts } = yield* partsOf(config)
      const owner = { cluster: config.cluster, node: config.node.id, engine: kind }
      const address = advertisedHost(config, yield* Membership)
      const guard = yield* guardAgainstClones(config, parts)
      const replicas = yield* hostedReplicas(parts, address)
      const ports = yield* groupPorts(parts, replicas, address, stateDirectory)
      const { acceptDisk } = yield* Effect.mapError(
        followDirectory(parts, replicas, owner, stateDirectory),
        ({ message: detail }) => new AgentFailed({ key: "replicas.host.directory", detail })
      )
      yield* warnOfMachine(parts, stateDirectory)
      yield* serveDisks(acceptDisk)
      const clones = yield* watchClones(config, guard, replicas)
      yield* reportFindings(owner.node, parts, replicas, {
        known: clones.known,
        uncompacted: yield* compactReplicas(parts, replicas)
      })
      yield* tendDisk(parts, replicas)
      const space = yield* watchSpace(parts, replicas, stateDirectory)
      const diskFaults = async () => ({ isHung: parts.disk.hangs(), waitMillis: parts.disk.waitMillis(), ...space() })
      const run = yield* FiberSet.makeRuntimePromise()
      const backups = yield* localBackups({ ...parts, owner, replicas }, stateDirectory, run)
      const checkRestart = yield* makeCheckRestart(parts)
      const restartProblem = async (replica: Replica) => {
        const home = replicas.find(replica)?.home
        return home && run(whyFails(checkRestart(home)))
      }
      const open: StartGate["open"] = (mayStart) => void clones.afterCheck(() => parts.gate.open(mayStart))
      const files = yield* openGroupFiles(parts.profiles, stateDirectory)
      const host = replicaHost({ ...parts, files, gate: { ...parts.gate, open } }, replicas, ports, run)
      const checkFile = yield* makeCheckFile(parts, replicas)
      return { ...host, backups, diskFaults, restartProblem, isFileDamaged: (replica) => run(checkFile(replica)) }
    })
  )

const partsOf = Effect.fnUntraced(function* (config: HostConfig) {
  const { host } = config.replicas
  const [only] = enginesOf(config)
  const hosting = only && (yield* Engines)[only.engine.kind]?.hosting
  if (host === undefined || only === undefined || hosting === undefined)
    return yield* new AgentFailed({
      key: "backend.kind",
      detail: "must be an engine that replicas.host can run"
    })
  let current = config
  yield* onReload((next: HostConfig) => Effect.succeed(Effect.sync(() => void (current = next))))
  const [opened] = (yield* OpenEngines).all
  const engine = yield* hosting.load(() => opened?.login() ?? only.engine, only.path.join("."))
  const profiles = yield* makeProfiles(() => profilesOf(current), engine)
  const stateDirectory = yield* openStateFolder(config)
  return {
    kind: only.engine.kind,
    stateDirectory,
    keys: { ...host, directory: resolve(host.directory) },
    engine,
    profiles,
    reserved: yield* reservedPorts(stateDirectory),
    fullDisk: { current: neverFull },
    expiryTime: yield* openExpiryClock(stateDirectory),
    gate: yield* makeStartGate(config),
    disk: yield* dataDisk(resolve(host.directory))
  }
})

/** An agent that listens on all addresses may learn its own only from its peers. */
const advertisedHost = Effect.fnUntraced(function* (config: HostConfig, { members, self }: Membership["Service"]) {
  const learned = (yield* members).find(({ id }) => id === self)?.address
  const host = [config.replicas.host?.address, hostOf(ownAddress(config)), hostOf(learned), config.peer.listen.host]
    .map((one) => one?.replace(/^\[|]$/g, ""))
    .find((one) => one !== undefined && !isWildcard(one))
  return host ?? (yield* new Refused({ message: "this node does not know its own address; set replicas.host.address" }))
})

/** Undefined if the check passes. */
const whyFails = (check: Effect.Effect<unknown, ReplicaFailure>) =>
  Effect.match(check, { onSuccess: () => undefined, onFailure: ({ message }) => message })

const reportFindings = (
  node: string,
  { engine, profiles }: HostParts,
  { all, unreadable }: HostedReplicas,
  { known, uncompacted }: { known: Effect.Effect<ReadonlyArray<Clone>>; uncompacted: () => ReadonlyArray<Uncompacted> }
) => {
  const cannotConfine = whyFails(Effect.suspend(() => Effect.forEach(profiles.current().values(), profiles.sandboxOf)))
  const unconfined = () =>
    all().flatMap(({ home }) => {
      const record = home.record()
      const profile = profiles.current().get(profileNameOf(record))
      return record.tenancy?.clientCa !== undefined && profile !== undefined && seesOtherGroups(engine, profile)
        ? { group: record.group, profile: profileNameOf(record) }
        : []
    })
  const read = Effect.zipWith(known, cannotConfine, (clones, why) => ({
    findings: applyRules(hostRules, {
      node,
      unreadable: unreadable(),
      clones,
      cannotConfine: why,
      unconfined: unconfined(),
      uncompacted: uncompacted()
    })
  }))
  return Status.use((status) => status.reportFindings("host", { read }))
}

const only = ({ group, name, peerAddress, url }: Replica): Replica => ({ group, name, url, peerAddress })

const forwarderOf = ({ reserved }: HostParts, ports: GroupPorts, run: Run): PortForwarder => ({
  forward: (wanted) => run(ports.forward(wanted)),
  isSteady: ports.isSteady,
  status: () => run(ports.status),
  reserve: (all) => run(reserved.set(all)),
  freed: async () => reserved.freed()
})

const replicaHost = (
  { files, ...parts }: HostParts & { readonly files: GroupFiles },
  replicas: HostedReplicas,
  ports: GroupPorts,
  run: Run
): ReplicaHost["Service"] => {
  const { engine, keys, profiles } = parts
  const cpu = makeCpuMeter()
  const { known } = replicas
  return {
    suppliesSettings: true,
    wanted: async () => [],
    list: () => run(listAll(parts, replicas)),
    prepare: (group, name, spec) => run(Effect.map(replicas.prepare({ group, name, spec }), only)),
    start: (replica, { command, role }) => run(Effect.flatMap(known(replica), (one) => one.start(role, command))),
    stop: (replica) => run(ports.closedDuring(replica, replicas.find(replica)?.stop ?? Effect.void)),
    restart: (replica) => run(Effect.flatMap(known(replica), (one) => ports.closedDuring(replica, one.restart))),
    destroy: (replica, how) =>
      run(
        Effect.andThen(
          files.remember(replicas.find(replica)?.home.record()),
          replicas.destroy(replica, how?.isReplaced === true)
        )
      ),
    ...(engine.leadsOnHungDisk === true && { suspendWhileHung: (some) => run(suspend(parts, replicas, some)) }),
    cpu: async () => cpu(),
    disk: () => run(Effect.andThen(parts.disk.requireWritable, diskOf(keys.directory))),
    purge: (group) => run(Effect.andThen(parts.disk.requireOpen, purgeRemoved(keys, group))),
    forwarder: forwarderOf(parts, ports, run),
    tenants: tenantHost(parts, replicas, files, run),
    founder: {
      profiles: () => run(profiles.names),
      programs: () => run(programsOf(parts)),
      allowStarts: parts.gate.open,
      resume: (replica) => run(Effect.flatMap(known(replica), (one) => one.exclusively(one.home.enable))),
      found: (replica, source) =>
        run(
          Effect.gen(function* () {
            const one = yield* known(replica)
            const from = source._tag === "survivor" ? { ...source, survivor: yield* known(source.replica) } : source
            return yield* one.found(foundGroup(parts, one.home, from))
          })
        ),
      lastEntry: (replica) =>
        known(replica).pipe(
          Effect.flatMap(({ home }) => engine.lastEntry(home.record(), home.pathOf("data"))),
          Effect.timeout("10 seconds"),
          Effect.orElseSucceed(() => undefined),
          run
        )
    }
  }
}

const programsOf = Effect.fnUntraced(function* ({ disk, engine, keys, profiles }: HostParts) {
  return yield* Effect.forEach(yield* profiles.programs, (program) =>
    profiles.current().get(program.profile)?.acceptPowerCutLoss === true || disk.hangs()
      ? Effect.succeed(program)
      : Effect.map(foreseenRisk(engine, keys.directory, program.version), (powerCutRisk) => ({
          ...program,
          ...(powerCutRisk !== undefined && { powerCutRisk })
        }))
  )
})

const suspend = ({ keys }: HostParts, replicas: HostedReplicas, some: ReadonlyArray<Replica>) =>
  suspendUntilWritten(
    some.map((one) => replicas.find(one)?.home.record().process),
    keys.directory
  )

const listAll = Effect.fnUntraced(function* (parts: HostParts, replicas: HostedReplicas) {
  const profileOf = yield* parts.profiles.forPass
  const platformCas = yield* Effect.cached(platformCasOf(parts.engine, parts.profiles))
  return yield* Effect.forEach(replicas.all(), (one) => listed(parts, profileOf, platformCas, one), { concurrency: 8 })
})

const listed = Effect.fnUntraced(function* (
  parts: HostParts,
  profileOf: HostParts["profiles"]["of"],
  platformCas: Effect.Effect<string>,
  { databaseBytes, exits, home, isOverLimit, lastFailure, powerCutRisk, sizeBytes, state }: Hosted
) {
  const { isRunning, whyBroken } = yield* state
  const record = home.record()
  // A restart would not help a replica whose profile cannot be run.
  const profile = yield* Effect.orElseSucceed(profileOf(record), () => undefined)
  const isOutdated = isRunning && profile !== undefined && (yield* differsFromStart(parts, home, profile))
  return {
    ...only(record),
    spec: record.spec,
    isRunning,
    isBroken: whyBroken !== undefined,
    problem: isRunning ? undefined : (whyBroken ?? (yield* lastFailure)),
    ...(!isRunning && whyWaiting(parts.fullDisk.current, keyOf(record)) !== undefined && { awaitsRoom: true }),
    isOutdated,
    ...(profile && settingsOf(parts, profile)),
    ...(record.tenancy && {
      tenancy: Struct.omit(record.tenancy, ["clientCaPem"]),
      isOverLimit: isOverLimit(),
      caExpiry: yield* caExpiryOf(record),
      caProblem: yield* caProblemOf(record, platformCas)
    }),
    databaseBytes: yield* databaseBytes,
    memoryBytes: isRunning ? memoryOf(record.process) : undefined,
    powerCutRisk: profile?.acceptPowerCutLoss === true ? undefined : powerCutRisk(),
    exits: yield* exits,
    version: record.engineVersion,
    versionProblem: isOutdated ? yield* whyFails(checkVersion(parts, home, profile)) : undefined,
    process: isRunning ? yield* processOf(parts, home) : undefined,
    sizeBytes: yield* Effect.orElseSucceed(sizeBytes, () => undefined)
  }
})

const settingsOf = ({ engine }: HostParts, { defragment, flags }: Runnable) => ({
  defragment,
  electionTimeoutMillis: engine.electionTimeoutMillis?.(flags)
})

const processOf = Effect.fnUntraced(function* ({ engine }: HostParts, home: ReplicaHome) {
  const { process } = home.record()
  return {
    id: String(process?.pid),
    isSuspended: yield* isSuspended(process),
    isBusy: yield* engine.isDefragmenting?.(home.pathOf("data")) ?? Effect.succeed(false)
  }
})

/** Warns of a setup that works now, but would fail at the next start or boot. */
const warnOfMachine = Effect.fnUntraced(
  function* ({ disk, keys }: HostParts, stateDirectory: string) {
    // A disk that hangs must not hold up the start.
    if (!(yield* Effect.isSuccess(disk.requireOpen))) return
    yield* warnOfRoot(keys.directory)
    for (const directory of [keys.directory, stateDirectory])
      if ((yield* fileSystemOf(directory)) === "memory")
        yield* Effect.logWarning(`${directory} is in memory, so a reboot deletes it; choose a directory on a disk`, {
          event: "replicas.memory_disk"
        })
  },
  (warn) => Effect.ignore(warn)
)
