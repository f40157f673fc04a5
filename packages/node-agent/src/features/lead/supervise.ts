/** Runs the command under a watchdog for as long as this process leads. */
import { LeaderLease } from "@coterie/election"
import { Deferred, Duration, Effect } from "effect"

import { CliFailure, exitCode } from "../../cli/exit.ts"
import { environment } from "../../cli/process/environment.ts"
import type { StopReason } from "../../cli/StopSignal.ts"
import { ProgramName } from "../../version.ts"
import { descendantsOf, markVariable, newMark } from "./descendants.ts"
import type { SignalRoute } from "./signals.ts"
import { spawnWatchdog } from "./spawnWatchdog.ts"
import type { Order, Report } from "./watchdog.ts"

/** What to run, and how to end it. */
export interface Supervision {
  readonly command: ReadonlyArray<string>
  readonly lease: Duration.Duration
  readonly handOver: Duration.Duration
  /** Completes when this process is to stop. */
  readonly stopped: Effect.Effect<StopReason>
  readonly signals: SignalRoute
}

type Ended = Extract<Report, { readonly kind: "ended" }>

const nowMillis = () => Number(process.hrtime.bigint()) / 1e6

/**
 * Runs the command once, and returns when it and its descendants are gone; so does an interruption. Without a renewal,
 * they get SIGTERM after three quarters of the lease and SIGKILL after nine tenths.
 */
export const supervise = Effect.fnUntraced(function* (
  { command, handOver, lease, signals, stopped }: Supervision,
  onStart: () => void
) {
  const { remaining, term, token = term } = yield* LeaderLease
  const leaseMillis = Duration.toMillis(lease)
  const warningMillis = 0.15 * leaseMillis
  // The clock is read first: a pause in between then makes the deadline earlier, never later.
  const killAtMillis = Effect.zipWith(
    Effect.sync(nowMillis),
    remaining,
    (now, left) => now + Duration.toMillis(left) - 0.05 * leaseMillis
  )
  while ((yield* killAtMillis) - nowMillis() < 2 * warningMillis) yield* Effect.sleep(leaseMillis / 50)

  onStart()
  let toldMillis = 0
  const mark = newMark()
  const watchdog = yield* startWatchdog(mark, signals, () => Math.min(warningMillis, toldMillis - nowMillis()))
  const renew = Effect.map(killAtMillis, (millis) => {
    if (millis > toldMillis + 1) watchdog.send({ kind: "renewed", killAtMillis: (toldMillis = millis) })
  })
  yield* renew
  watchdog.send({
    kind: "run",
    command,
    environment: {
      ...environment,
      COTERIE_STORE: undefined,
      COTERIE_FENCING_TOKEN: String(token),
      [markVariable]: mark
    },
    warningMillis,
    handOverMillis: Duration.toMillis(handOver)
  })
  yield* Effect.forkScoped(Effect.forever(Effect.delay(renew, leaseMillis / 20)))
  yield* Effect.forkScoped(Effect.map(stopped, (signal) => watchdog.send({ kind: "stop", signal })))
  return yield* watchdog.ended
}, Effect.scoped)

/**
 * When the scope closes, the command and its descendants are gone. This process kills them itself if the watchdog has
 * died, or takes longer than `timeoutMillis`.
 */
const startWatchdog = Effect.fnUntraced(function* (mark: string, signals: SignalRoute, timeoutMillis: () => number) {
  const program = yield* ProgramName
  const result = yield* Deferred.make<Ended, CliFailure>()
  const fail = (detail: string) =>
    Deferred.doneUnsafe(result, Effect.fail(new CliFailure({ code: exitCode.internal, detail })))
  const start = Effect.sync(() => {
    const child = spawnWatchdog()
    const send = (order: Order) => {
      // A paused watchdog would never end the command, while this process goes on renewing the lease.
      if (order.kind === "stop") child.kill("SIGCONT")
      child.send(order, () => {})
    }
    let command: number | undefined
    child.on("message", (report: Report) => {
      if (report.kind === "started") command = report.pid
      else if (report.kind === "ended") Deferred.doneUnsafe(result, Effect.succeed(report))
      else if (report.kind === "survived") abandon(`${program}: ${report.detail}`)
      else process.stderr.write(`${program}: this process may not send ${report.signal} to the command\n`)
    })
    child.on("error", ({ message }) => fail(`cannot start the watchdog: ${message}`))
    // After the last message, so a watchdog that has done its job is not mistaken for a dead one.
    child.on("close", () => {
      if (Deferred.isDoneUnsafe(result)) return
      void descendantsOf(command, mark)
        .kill()
        .then((detail) =>
          detail === undefined
            ? fail("the watchdog has died, so the command was killed")
            : abandon(`${program}: ${detail}`)
        )
    })
    signals.recipient = (signal, toGroup) => {
      // Until then this process still waits, and the command has nothing to reload.
      if (command !== undefined) send({ kind: "pass", signal, toGroup })
    }
    return { child, send }
  })
  const { send } = yield* Effect.acquireRelease(start, (started) =>
    Effect.gen(function* () {
      const ended = Effect.exit(Deferred.await(result))
      started.send({ kind: "lost" })
      yield* Effect.timeoutOption(ended, Math.max(0, timeoutMillis()))
      started.child.kill("SIGKILL")
      yield* ended
      signals.recipient = undefined
    })
  )
  return { ended: Deferred.await(result), send }
})

/**
 * Ends this process without releasing the lease, because a successor would start a second copy at once. Until the lease
 * expires, systemd or a container's runtime can end what is left.
 */
const abandon = (message: string): never => {
  process.stderr.write(`${message}\n`)
  return process.exit(exitCode.internal)
}
