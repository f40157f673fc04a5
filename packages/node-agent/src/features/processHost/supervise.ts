/** Keeps one replica as it was last told to be: running or stopped. */
import { monotonicMillis } from "@coterie/membership"
import { Effect, Exit, Fiber, Semaphore } from "effect"

import { errorIn } from "./core/errorIn.ts"
import {
  afterFailure,
  afterPoll,
  afterStart,
  failuresMax,
  noFailures,
  type Restarts
} from "./core/restarts.ts"
import { boundLog, logSince, logSize } from "./logFile.ts"
import { endProcess, isAlive } from "./processes.ts"
import type { Runnable } from "./profiles.ts"
import type { HostParts, ReplicaHome } from "./replicaHome.ts"

const pollInterval = "500 millis"

export type Supervised = Effect.Success<ReturnType<typeof supervise>>

export const supervise = Effect.fnUntraced(function* (parts: HostParts, home: ReplicaHome) {
  const turn = yield* Semaphore.make(1)
  const runner = makeRunner(parts, home)
  let founding: Fiber.Fiber<unknown, string> | undefined
  const poll = Effect.all([boundLog(home.pathOf("log")), runner.poll], { mode: "result" })
  return {
    home,
    /** Runs until it is interrupted. A poll that fails is repeated; `list` fails for the same causes. */
    watch: Effect.forever(Effect.andThen(turn.withPermit(poll), Effect.sleep(pollInterval))),
    state: runner.state,
    lastFailure: runner.lastFailure,
    start: (role: "learner" | "voter", command: ReadonlyArray<string>) =>
      turn.withPermit(runner.start(role, command)),
    restart: turn.withPermit(runner.restart),
    /** It also cancels a founding. */
    stop: Effect.suspend(() =>
      Effect.andThen(
        founding === undefined ? Effect.void : Fiber.interrupt(founding),
        turn.withPermit(Effect.andThen(home.disable, () => endProcess(home.record().process)))
      )
    ),
    /** Runs a founding, with the replica to itself. */
    found: Effect.fnUntraced(function* <A>(steps: Effect.Effect<A, string>) {
      const { name } = home.record()
      if (founding !== undefined) return yield* Effect.fail(`${name} has begun to found a group already`)
      const fiber = yield* Effect.forkChild(turn.withPermit(steps))
      founding = fiber
      const exit = yield* Fiber.await(fiber)
      founding = undefined
      return yield* Exit.hasInterrupts(exit)
        ? Effect.fail(`${name} was stopped while it founded its group`)
        : exit
    }),
    exclusively: <A>(work: Effect.Effect<A, string>) => turn.withPermit(work)
  }
})

/** Quotes only what the latest process has written, and hides the values of the flags that it had. */
const watchExits = (home: ReplicaHome) => {
  const log = home.pathOf("log")
  let last: { readonly offset: number; readonly flags: ReadonlyArray<string> } | undefined
  return {
    launch: Effect.fnUntraced(function* (profile: Runnable, reason: "join" | "restart") {
      last = { offset: yield* Effect.orElseSucceed(logSize(log), () => 0), flags: profile.flags }
      return yield* home.launch(profile, reason)
    }),
    describe: Effect.gen(function* () {
      const { flags = [], offset } = last ?? {}
      const output = offset === undefined ? "" : yield* Effect.orElseSucceed(logSince(log, offset), () => "")
      const line = errorIn(output, flags)
      return line === "" ? `it has exited; see ${log}` : `it has exited, and ${log} says: ${line}`
    })
  }
}

const conditionsOf = (profiles: HostParts["profiles"], home: ReplicaHome) => {
  const { name } = home.record()
  const isRunning = Effect.suspend(() => isAlive(home.record().process))
  const shouldRun = Effect.map(home.isEnabled, (isEnabled) => isEnabled && !home.record().isFounding)
  const [hasLostData, dataGone] = [lostDataIn(home), dataGoneIn(home)]
  const runnable = Effect.gen(function* () {
    if (home.record().isFounding) return yield* Effect.fail(`${name} has not finished founding its group`)
    if (yield* hasLostData) return yield* Effect.fail(`${name} cannot start, because ${dataGone}`)
    return yield* profiles.of(home.record())
  })
  return { isRunning, shouldRun, hasLostData, runnable }
}

const makeRunner = ({ engine, profiles }: HostParts, home: ReplicaHome) => {
  let restarts = noFailures
  const { group, name } = home.record()
  const { hasLostData, isRunning, runnable, shouldRun } = conditionsOf(profiles, home)
  const exits = watchExits(home)
  const launch = Effect.fnUntraced(function* (reason: "join" | "restart") {
    const result = yield* Effect.result(Effect.flatMap(runnable, (profile) => exits.launch(profile, reason)))
    const now = yield* monotonicMillis
    restarts =
      result._tag === "Success" ? afterStart(restarts, now) : afterFailure(restarts, now, result.failure)
    yield* Effect.fromResult(result)
  })
  return {
    poll: Effect.gen(function* () {
      const { hasHeldData, isFounding, process } = home.record()
      if (!hasHeldData && !isFounding && (yield* home.hasData))
        yield* Effect.ignore(home.save({ hasHeldData: true }))
      // An earlier agent may have died in the middle of a stop or a founding.
      if (!(yield* shouldRun))
        return yield* Effect.map(endProcess(process), () => void (restarts = noFailures))
      const [runs, now] = [yield* isRunning, yield* monotonicMillis]
      restarts = afterPoll(restarts, runs, now)
      if (runs || now < restarts.notBefore || (yield* hasLostData)) return
      const fields = { event: "replicas.restart", group, replica: name, failures: restarts.failures }
      yield* Effect.annotateLogs(Effect.logInfo("starting a replica that is not running"), fields)
      yield* launch("restart")
    }),
    start: Effect.fnUntraced(function* (role: "learner" | "voter", command: ReadonlyArray<string>) {
      yield* runnable
      if (yield* isRunning) return yield* home.enable
      const peers = engine.peersIn(command)
      if (peers.length > 0) yield* home.save({ member: { role, peers } })
      else if (command.length > 0 || home.record().member === undefined)
        return yield* Effect.fail(`the command for ${name} names no peers to join`)
      yield* home.enable
      yield* launch(peers.length > 0 ? "join" : "restart")
    }),
    restart: Effect.gen(function* () {
      yield* runnable
      if (!(yield* shouldRun)) return yield* Effect.fail(`${name} is stopped, so it cannot be restarted`)
      yield* endProcess(home.record().process)
      restarts = noFailures
      yield* launch("restart")
    }),
    /** Why the last start has failed, also before the replica counts as broken. */
    lastFailure: Effect.suspend(() =>
      restarts.failures === 0 || restarts.cause !== undefined
        ? Effect.succeed(restarts.cause)
        : exits.describe
    ),
    state: Effect.suspend(() => stateOf(home, restarts, exits.describe))
  }
}

const dataGoneIn = (home: ReplicaHome) => `its data in ${home.pathOf("data")} is gone`

const lostDataIn = (home: ReplicaHome) =>
  Effect.map(home.hasData, (hasData) => !hasData && home.record().hasHeldData)

/** `whyBroken` is set for a replica that cannot run. */
const stateOf = Effect.fnUntraced(function* (
  home: ReplicaHome,
  restarts: Restarts,
  lastExit: Effect.Effect<string>
) {
  if (home.record().isFounding) return { isRunning: false, whyBroken: undefined }
  if (yield* isAlive(home.record().process)) return { isRunning: true, whyBroken: undefined }
  const failing = restarts.failures >= failuresMax ? (restarts.cause ?? (yield* lastExit)) : undefined
  // Data that cannot be read must not fail the list of all replicas.
  const whyBroken = yield* Effect.match(lostDataIn(home), {
    onSuccess: (isLost) => (isLost ? dataGoneIn(home) : failing),
    onFailure: (why) => why
  })
  return { isRunning: false, whyBroken }
})
