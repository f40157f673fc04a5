/** SIGTERM and SIGINT of this process. */
import { performance } from "node:perf_hooks"

import { Effect } from "effect"

import { exitCode } from "../exit.ts"
import type { StopReason, StopSignal } from "../StopSignal.ts"

/**
 * One stop can arrive twice: a terminal or systemd signals the whole process group, and `npm start` passes its own
 * signal on.
 */
const repeatMillis = 500

/**
 * Listens from now on. The first signal goes to the command that claimed it, or else calls `interrupt`; a later one
 * ends the process at once.
 */
export const listenForSignals = (interrupt: () => void): StopSignal["Service"] => {
  let claimed: ((reason: StopReason) => void) | undefined
  let receivedAtMillis: number | undefined
  let ignoresRepeats = false
  let deferTo: ((signal: StopReason) => void) | undefined

  const onSignal = (signal: StopReason) => {
    if (deferTo !== undefined) return deferTo(signal)
    receivedAtMillis ??= performance.now()
    if (performance.now() - receivedAtMillis > repeatMillis && !ignoresRepeats) process.exit(exitCode.interrupted)
    if (claimed === undefined) interrupt()
    else claimed(signal)
  }
  const onHangUp = () => onSignal("SIGTERM")
  process.on("SIGTERM", onSignal)
  process.on("SIGINT", onSignal)

  return {
    claim: Effect.sync(() => {
      const signalled = new Promise<StopReason>((resolve) => {
        claimed = resolve
      })
      return Effect.promise(() => signalled)
    }),
    ignoreRepeats: Effect.sync(() => void (ignoresRepeats = true)),
    defer: (onFirst) => {
      let pending: StopReason | undefined
      const begin = () => {
        process.on("SIGHUP", onHangUp)
        deferTo = (signal) => {
          if (pending === undefined) onFirst()
          pending = signal
        }
      }
      const end = () => {
        process.off("SIGHUP", onHangUp)
        deferTo = undefined
        if (pending !== undefined) onSignal(pending)
      }
      return Effect.acquireRelease(Effect.sync(begin), () => Effect.sync(end))
    },
    endWithin: (millis, code) =>
      Effect.sleep(millis).pipe(Effect.andThen(Effect.sync(() => process.exit(code))), Effect.forkDetach, Effect.asVoid)
  }
}
