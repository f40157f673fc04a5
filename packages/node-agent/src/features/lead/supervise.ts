/** Runs the command under a watchdog for as long as this process leads. */
import { spawn } from "node:child_process"

import { LeaderLease } from "@coterie/election"
import { Deferred, Duration, Effect, Option } from "effect"

import { CliFailure, exitCode } from "../../cli/exit.ts"
import { environment } from "../../cli/process/environment.ts"
import type { StopReason } from "../../cli/StopSignal.ts"
import { type Order, type Report, watchdogSource } from "./watchdog.ts"

/** What to run, and how to end it. */
export interface Supervision {
  readonly command: ReadonlyArray<string>
  readonly lease: Duration.Duration
  readonly handOver: Duration.Duration
  /** Completes when this process is to stop. */
  readonly stopped: Effect.Effect<StopReason>
}

type Ended = Extract<Report, { readonly kind: "ended" }>

/** Signals that the command would get if it were in this process's place. SIGUSR1 would otherwise start Node's debugger. */
const passedOn = ["SIGHUP", "SIGQUIT", "SIGUSR1", "SIGUSR2", "SIGWINCH"] as const

const nowMillis = () => Number(process.hrtime.bigint()) / 1e6

/**
 * Runs the command once, and returns when its process group is gone; so does an interruption. Without a renewal, the group gets SIGTERM after
 * three quarters of the lease and SIGKILL after nine tenths.
 */
export const supervise = Effect.fnUntraced(function* (
  { command, handOver, lease, stopped }: Supervision,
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
  const watchdog = yield* startWatchdog(() => Math.min(warningMillis, toldMillis - nowMillis()))
  const renew = Effect.map(killAtMillis, (millis) => {
    if (millis > toldMillis + 1) watchdog.send({ kind: "renewed", killAtMillis: (toldMillis = millis) })
  })
  yield* renew
  watchdog.send({
    kind: "run",
    command,
    environment: { ...environment, COTERIE_STORE: undefined, COTERIE_FENCING_TOKEN: String(token) },
    warningMillis,
    handOverMillis: Duration.toMillis(handOver)
  })
  yield* Effect.forkScoped(Effect.forever(Effect.delay(renew, leaseMillis / 20)))
  yield* Effect.forkScoped(Effect.map(stopped, (signal) => watchdog.send({ kind: "stop", signal })))
  return yield* watchdog.ended
}, Effect.scoped)

/** When the scope closes, the command's group is gone. This process kills the group itself if the watchdog has died, or takes longer than `patienceMillis`. */
const startWatchdog = Effect.fnUntraced(function* (patienceMillis: () => number) {
  const result = yield* Deferred.make<Ended, CliFailure>()
  let group: number | undefined
  const signalGroup = (signal: NodeJS.Signals) => {
    try {
      if (group !== undefined) process.kill(-group, signal)
    } catch {
      // The group is empty.
    }
  }
  const fail = (detail: string) => {
    signalGroup("SIGKILL")
    Deferred.doneUnsafe(result, Effect.fail(new CliFailure({ code: exitCode.internal, detail })))
  }
  const start = Effect.sync(() => {
    // In a session of its own, so that a signal to this process's group spares it.
    const child = spawn(process.execPath, ["-e", watchdogSource], {
      detached: true,
      stdio: ["inherit", "inherit", "inherit", "ipc"],
      env: { ...environment, COTERIE_STORE: undefined, NODE_OPTIONS: undefined }
    })
    child.on("message", (report: Report) => {
      group = report.kind === "started" ? report.group : undefined
      if (report.kind === "ended") Deferred.doneUnsafe(result, Effect.succeed(report))
    })
    child.on("error", ({ message }) => fail(`cannot start the watchdog: ${message}`))
    child.on("close", () => fail("the watchdog has died, so the command was killed"))
    for (const signal of passedOn) process.on(signal, signalGroup)
    return child
  })
  const child = yield* Effect.acquireRelease(start, (started) =>
    Effect.gen(function* () {
      started.send({ kind: "lost" } satisfies Order, () => {})
      // Long enough to read a report that arrived while this process was stopped: the id of the group may be in use again.
      const ended = yield* Effect.timeoutOption(
        Effect.exit(Deferred.await(result)),
        Math.max(20, patienceMillis())
      )
      if (Option.isNone(ended)) signalGroup("SIGKILL")
      started.kill("SIGKILL")
      for (const signal of passedOn) process.off(signal, signalGroup)
    })
  )
  return { ended: Deferred.await(result), send: (order: Order) => void child.send(order, () => {}) }
})
