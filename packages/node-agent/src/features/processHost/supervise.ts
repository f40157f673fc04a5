/**
 * Keeps one replica as it was last told to be: running or stopped.
 *
 * Replicas outlive their agent, so that its restart or upgrade interrupts no database. An agent therefore cannot wait
 * for a child process, or keep its orders in memory. The order is the file `enabled` in the replica's directory, the
 * process is named in the replica's record, and a poll compares the two: twice a second, or every few seconds once the
 * replica has stayed up.
 *
 * Say n2 is told to stop its replica of `orders`. It removes `enabled`, and its agent is killed before it can end the
 * process. The next agent finds a process that should not run, and ends it. Had the process crashed while `enabled`
 * existed, the poll would have started it again.
 *
 * What must hold:
 *
 * - The order is stored before the process is touched, but a stop ends the process even if the disk fails. Polls,
 *   starts, stops and foundings take turns, so no poll undoes one that is half done.
 * - A replica that has held data never starts on an empty directory or a stale copy (`requireData`). It would be a
 *   voter that has forgotten writes which it acknowledged. It is reported as broken instead.
 * - A process that exits within 30 s has failed to start. The pause before the next start doubles, up to a minute.
 *   After five failures in a row the replica is reported as broken, but the starts continue, because the cause may pass
 *   (`core/restarts.ts`).
 * - A process that says that its group has removed it has not failed, and is left for the coordinator to retire.
 * - A stop for a full disk, a suspension or a tenant's limit is no failure. The replica stays enabled, and starts when
 *   the hold ends (`watchHolds.ts`).
 * - After a boot, a poll starts nothing until `startGate.ts` allows it, because the group may have been deleted
 *   meanwhile.
 */
import { monotonicMillis } from "@coterie/membership"
import { Clock, Effect, Exit, Fiber, Semaphore } from "effect"

import { DataDamaged, Failed, failureFrom, Refused, type ReplicaFailure } from "../../hosting/replicaFailure.ts"
import { errorIn } from "./core/errorIn.ts"
import {
  afterFailure,
  afterPoll,
  afterRemoval,
  afterStart,
  failuresMax,
  noFailures,
  probationMillis,
  type Restarts
} from "./core/restarts.ts"
import { databaseSize } from "./databaseSize.ts"
import { guardSnapshots } from "./durability/snapshotGuard.ts"
import { boundLog, logSince, logSize } from "./logFile.ts"
import { adoptFiles } from "./outdated.ts"
import { endProcess, isAlive, mayBeAlive, runsInDeletedDirectory } from "./processes.ts"
import type { Runnable } from "./profiles.ts"
import type { HostParts, ReplicaHome } from "./replicaHome.ts"
import type { ReplicaRecord } from "./replicaRecord.ts"
import { checkVersion, followVersions, settleUpgrade } from "./replicaVersion.ts"
import { hostedLimitOf } from "./tenancy.ts"
import { watchHolds } from "./watchHolds.ts"

/** A replica that keeps running needs little: its log may have to be cut, or its directory may have been deleted. */
const steadyPollMillis = 5000

/** What a tenant writes between two polls overshoots its limit. */
const limitedPollMillis = 2000

export type Supervised = Effect.Success<ReturnType<typeof supervise>>

export const supervise = Effect.fnUntraced(function* (parts: HostParts, home: ReplicaHome) {
  const turn = yield* Semaphore.make(1)
  const exits = countExits(home)
  const size = yield* databaseSize(parts, home)
  const holds = watchHolds(parts, home, size)
  const snapshots = yield* guardSnapshots(parts.engine, home.pathOf("data"), home.record)
  const runner = makeRunner(parts, home, holds, {
    noteState: exits.note,
    whileRunning: Effect.ensuring(yield* followVersions(parts, home), snapshots.poll)
  })
  let founding: Fiber.Fiber<unknown, ReplicaFailure> | undefined
  let polledAt = -Infinity
  const poll = Effect.flatMap(monotonicMillis, (now) => {
    polledAt = now
    return Effect.all([boundLog(home.pathOf("log")), runner.poll], { mode: "result" })
  })
  return {
    home,
    /** A poll that fails is repeated; `list` fails for the same causes. */
    poll: turn.withPermit(poll),
    /** It touches no file. */
    needsPoll: (now: number): boolean => {
      const { hasHeldData, process } = home.record()
      const isSteady = hasHeldData && exits.wasRunning() && runner.hasStayedUp() && mayBeAlive(process)
      const isLimited = hostedLimitOf(parts.engine, home.record()) !== undefined
      return !isSteady || holds.isUndecided() || now - polledAt >= (isLimited ? limitedPollMillis : steadyPollMillis)
    },
    configure: (tenancy: ReplicaRecord["tenancy"]) =>
      turn.withPermit(
        Effect.andThen(
          holds.configure(tenancy),
          Effect.sync(() => void (polledAt = -Infinity))
        )
      ),
    isOverLimit: holds.isOverLimit,
    databaseBytes: size.bytes,
    powerCutRisk: snapshots.risk,
    state: runner.state,
    exits: exits.recent,
    lastFailure: runner.lastFailure,
    start: (role: "learner" | "voter", command: ReadonlyArray<string>) => turn.withPermit(runner.start(role, command)),
    restart: turn.withPermit(runner.restart),
    /** It also cancels a founding. */
    stop: Effect.suspend(() =>
      Effect.andThen(
        founding === undefined ? Effect.void : Fiber.interrupt(founding),
        turn.withPermit(
          Effect.andThen(
            Effect.sync(() => exits.note("stopped")),
            disableAndEnd(home)
          )
        )
      )
    ),
    /** Runs a founding, with the replica to itself. */
    found: Effect.fnUntraced(function* <A>(steps: Effect.Effect<A, ReplicaFailure>) {
      const { name } = home.record()
      if (founding !== undefined) return yield* new Refused({ message: `${name} has begun to found a group already` })
      const fiber = yield* Effect.forkChild(turn.withPermit(steps))
      founding = fiber
      const exit = yield* Fiber.await(fiber)
      founding = undefined
      return yield* Exit.hasInterrupts(exit)
        ? Effect.fail(new Failed({ message: `${name} was stopped while it founded its group` }))
        : exit
    }),
    exclusively: <A>(work: Effect.Effect<A, ReplicaFailure>) => turn.withPermit(work)
  }
})

/** On a faulty disk it still ends the process, and then fails, because the stop is not on record. */
const disableAndEnd = Effect.fnUntraced(function* (home: ReplicaHome) {
  const disabled = yield* Effect.result(home.disable)
  yield* endProcess(home.record().process)
  yield* Effect.fromResult(disabled)
})

/** `describeExit` quotes only what the latest process has written, and hides the values of the flags that it had. */
const makeLauncher = (home: ReplicaHome) => {
  const log = home.pathOf("log")
  let last: { readonly offset: number; readonly flags: ReadonlyArray<string> } | undefined
  return {
    launch: Effect.fnUntraced(function* (profile: Runnable, reason: "join" | "restart") {
      last = { offset: yield* Effect.orElseSucceed(logSize(log), () => 0), flags: profile.flags }
      return yield* home.launch(profile, reason)
    }),
    /** The end of the log if an earlier agent has launched the process. */
    output: Effect.suspend(() => Effect.orElseSucceed(logSince(log, last?.offset ?? 0), () => "")),
    describeExit: Effect.gen(function* () {
      const { flags = [], offset } = last ?? {}
      const output = offset === undefined ? "" : yield* Effect.orElseSucceed(logSince(log, offset), () => "")
      const line = errorIn(output, flags)
      return line === "" ? `it has exited; see ${log}` : `it has exited, and ${log} says: ${line}`
    })
  }
}

const conditionsOf = (parts: HostParts, home: ReplicaHome, whyHeld: () => string | undefined) => {
  const { name } = home.record()
  const isRunning = Effect.suspend(() => isAlive(home.record().process))
  const shouldRun = Effect.map(home.isEnabled, (isEnabled) => isEnabled && !home.record().isFounding)
  const runnable = Effect.fnUntraced(function* (peers?: ReadonlyArray<string>) {
    if (home.record().isFounding) return yield* new Refused({ message: `${name} has not finished founding its group` })
    if (whyHeld() !== undefined) return yield* new Refused({ message: `${name} cannot start: ${whyHeld()}` })
    yield* Effect.mapError(requireData(parts, home), (failure) =>
      failureFrom(failure, (why) => `${name} cannot start, because ${why}`)
    )
    return yield* parts.profiles.of(home.record()).pipe(
      Effect.tap(parts.profiles.sandboxOf),
      Effect.tap((one) => checkVersion(parts, home, one, peers))
    )
  })
  return { isRunning, shouldRun, runnable }
}

/**
 * A replica on a disk that was only unmounted is left to serve. One whose files are deleted would acknowledge writes
 * that it cannot keep.
 */
const endUnwanted = Effect.fnUntraced(function* ({ disk }: HostParts, home: ReplicaHome) {
  const { process } = home.record()
  if (!(yield* isAlive(process))) return
  if (yield* runsInDeletedDirectory(process)) return yield* endProcess(process)
  yield* disk.requireOpen
  // The disk may have returned since the caller checked it.
  if (home.record().isFounding || !(yield* home.isEnabled)) yield* endProcess(process)
})

const noteData = Effect.fnUntraced(function* (home: ReplicaHome) {
  const { hasHeldData, isFounding } = home.record()
  if (!hasHeldData && !isFounding && (yield* home.hasData)) yield* Effect.ignore(home.save({ hasHeldData: true }))
})

const endProbation = Effect.fnUntraced(function* (home: ReplicaHome) {
  const { servingSince, spec } = home.record()
  const now = yield* Clock.currentTimeMillis
  if (spec?.isRebuilt !== true) return
  if (servingSince === undefined) yield* home.save({ servingSince: now })
  else if (now - servingSince >= probationMillis)
    yield* home.save({ spec: { ...spec, isRebuilt: undefined }, servingSince: undefined })
})

/** Without a command, a replica that has joined before starts as it did then. */
const storePeers = Effect.fnUntraced(function* (
  home: ReplicaHome,
  member: NonNullable<ReplicaRecord["member"]>,
  command: ReadonlyArray<string>
) {
  if (member.peers.length > 0) return yield* home.save({ member })
  if (command.length > 0 || home.record().member === undefined)
    return yield* new Refused({ message: `the command for ${home.record().name} names no peers to join` })
})

interface Notes {
  readonly noteState: ReturnType<typeof countExits>["note"]
  readonly whileRunning: Effect.Effect<void, ReplicaFailure>
}

const makeRunner = (
  parts: HostParts,
  home: ReplicaHome,
  holds: ReturnType<typeof watchHolds>,
  { noteState, whileRunning }: Notes
) => {
  let restarts = noFailures
  let isExitJudged = false
  const { name } = home.record()
  const launcher = makeLauncher(home)
  const { isRunning, runnable, shouldRun } = conditionsOf(parts, home, holds.why)
  const launch = Effect.fnUntraced(function* (reason: "join" | "restart", checked?: Runnable) {
    const profile = checked === undefined ? runnable() : Effect.succeed(checked)
    const result = yield* Effect.result(Effect.flatMap(profile, (one) => launcher.launch(one, reason)))
    const now = yield* monotonicMillis
    isExitJudged = result._tag === "Failure"
    if (result._tag === "Success") return void (restarts = afterStart(restarts, now))
    restarts = afterFailure(restarts, now, result.failure.message)
    return yield* result.failure
  })
  return {
    poll: Effect.gen(function* () {
      yield* noteData(home)
      if (!(yield* shouldRun)) return yield* Effect.map(endUnwanted(parts, home), () => void (restarts = noFailures))
      const held = yield* holds.enforce
      const runs = yield* isRunning
      const now = yield* monotonicMillis
      if (held !== undefined) {
        restarts = noFailures
        return noteState(held, now)
      }
      const isRemoved = !runs && !isExitJudged && parts.engine.saysRemoved?.(yield* launcher.output) === true
      isExitJudged = !runs
      restarts = isRemoved ? afterRemoval(now) : afterPoll(restarts, runs, now)
      noteState(runs ? "running" : isRemoved ? "stopped" : "exited", now)
      if (!runs || restarts === noFailures) yield* Effect.ignore(settleUpgrade(home, runs))
      if (runs && restarts === noFailures) yield* endProbation(home)
      if (runs) return yield* Effect.andThen(Effect.ignore(adoptFiles(parts, home)), whileRunning)
      if (now < restarts.notBefore || !parts.gate.allows(home.record().spec)) return
      yield* requireData(parts, home)
      yield* Effect.andThen(logRestart(home.record(), restarts), launch("restart"))
    }),
    start: Effect.fnUntraced(function* (role: "learner" | "voter", command: ReadonlyArray<string>) {
      const peers = parts.engine.peersIn(command)
      const profile = yield* runnable(peers)
      if (yield* isRunning) return yield* home.enable
      yield* storePeers(home, { role, peers }, command)
      yield* home.enable
      yield* launch(peers.length > 0 ? "join" : "restart", profile)
    }),
    restart: Effect.gen(function* () {
      const profile = yield* Effect.tap(runnable(), parts.disk.requireWritable)
      if (!(yield* shouldRun)) return yield* new Refused({ message: `${name} is stopped, so it cannot be restarted` })
      yield* endProcess(home.record().process)
      restarts = noFailures
      yield* launch("restart", profile)
    }),
    hasStayedUp: () => restarts === noFailures,
    /** Why the last start has failed, also before the replica counts as broken. */
    lastFailure: Effect.suspend(() => failureOf(restarts, holds.why(), launcher.describeExit)),
    state: Effect.suspend(() => stateOf(parts, home, restarts, launcher.describeExit))
  }
}

const failureOf = ({ cause, failures }: Restarts, hold: string | undefined, lastExit: Effect.Effect<string>) =>
  failures === 0 || (hold ?? cause) !== undefined ? Effect.succeed(hold ?? cause) : lastExit

const logRestart = ({ group, name }: ReplicaRecord, { failures }: Restarts) =>
  Effect.annotateLogs(Effect.logInfo("starting a replica that is not running"), {
    event: "replicas.restart",
    group,
    replica: name,
    failures
  })

const requireData = Effect.fnUntraced(function* ({ disk }: HostParts, home: ReplicaHome) {
  yield* disk.requireOpen
  if (yield* home.isStale)
    return yield* new DataDamaged({
      message: `${home.directory} is a stale copy, which lacks the later writes of its original`
    })
  if (!(yield* home.hasData) && home.record().hasHeldData)
    return yield* new DataDamaged({ message: `its data in ${home.pathOf("data")} is gone` })
})

/** `whyBroken` is set for a replica that cannot run. */
const stateOf = Effect.fnUntraced(function* (
  parts: HostParts,
  home: ReplicaHome,
  restarts: Restarts,
  lastExit: Effect.Effect<string>
) {
  if (home.record().isFounding) return { isRunning: false, whyBroken: undefined }
  if (yield* isAlive(home.record().process)) return { isRunning: true, whyBroken: undefined }
  const failing = restarts.failures >= failuresMax ? (restarts.cause ?? (yield* lastExit)) : undefined
  // Data that cannot be read must not fail the list of all replicas.
  const whyBroken = yield* Effect.match(requireData(parts, home), {
    onSuccess: () => failing,
    onFailure: ({ message }) => message
  })
  return { isRunning: false, whyBroken }
})

const windowMillis = 3_600_000

/** A crash loop must not change the node's report at every start. */
const countMax = 10

const noticeMillis = 2000

/** Counts how often a replica has ended without being told to. */
const countExits = (home: ReplicaHome) => {
  let times: ReadonlyArray<number> = []
  let last: string | undefined
  let wasRunning = false
  return {
    /** Takes the result of each poll, and each stop. */
    note: (state: "diskFull" | "exited" | "running" | "stopped", now = 0): void => {
      if (wasRunning && state === "exited") {
        const outcome = home.outcome()
        times = [...times, now].slice(-countMax)
        last = typeof outcome === "number" ? `exit code ${outcome}` : outcome
      }
      // A replica may exit before a poll finds its disk full.
      if (state === "diskFull") times = times.filter((at) => now - at > noticeMillis)
      wasRunning = state === "running"
    },
    wasRunning: () => wasRunning,
    recent: Effect.map(monotonicMillis, (now) => ({
      count: times.filter((at) => now - at < windowMillis).length,
      last
    }))
  }
}
