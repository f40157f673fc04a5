/** One stop can arrive twice: a terminal or systemd signals the whole process group, and `npm start` passes its own signal on. */
import { constants } from "node:os"
import process from "node:process"
import { clearTimeout, setTimeout } from "node:timers"

/** For this long, a second signal counts as the same stop. */
const repeatMillis = 500

/**
 * Keeps these signals from ending the process for a moment, or until the result is called. `onRepeat` is told whether the program has sent
 * the signal to itself, which is a common way to exit after a cleanup. Node does not name a signal's sender, so this watches `process._kill`.
 * Every form of `process.kill` calls that, also one that was imported by name.
 */
export const holdRepeats = (
  signals: ReadonlyArray<NodeJS.Signals>,
  onRepeat: (signal: NodeJS.Signals, isOwn: boolean) => void
): (() => void) => {
  const listener = (signal: NodeJS.Signals): void => onRepeat(signal, false)
  const kill: unknown = Reflect.get(process, "_kill")
  const watchedKill = (pid: number, number: number): unknown => {
    const result: unknown = typeof kill === "function" && Reflect.apply(kill, process, [pid, number])
    const signal = signals.find((name) => constants.signals[name] === number)
    // Told at once, because Node drops a signal whose listener is gone before it is delivered.
    if (signal !== undefined && [0, process.pid].includes(Math.abs(pid))) onRepeat(signal, true)
    return result
  }
  const release = (): void => {
    clearTimeout(timer)
    for (const signal of signals) process.off(signal, listener)
    if (Reflect.get(process, "_kill") === watchedKill) Reflect.set(process, "_kill", kill)
  }
  const timer = setTimeout(release, repeatMillis).unref()
  for (const signal of signals) process.prependListener(signal, listener)
  Reflect.set(process, "_kill", watchedKill)
  return release
}
