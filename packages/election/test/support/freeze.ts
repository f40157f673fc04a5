import { readdirSync, readFileSync } from "node:fs"
import { platform } from "node:process"

/**
 * Stops a process, and returns when every thread of it stands still: the signal alone returns some milliseconds
 * earlier.
 */
export const freeze = (pid: number): void => {
  process.kill(pid, "SIGSTOP")
  if (platform !== "linux") return
  // A thread that waits for the disk stops only when its write is done.
  const deadline = performance.now() + 60_000
  while (!readdirSync(`/proc/${pid}/task`).every((thread) => standsStill(pid, thread))) {
    if (performance.now() > deadline) throw new Error(`process ${pid} goes on after SIGSTOP`)
  }
}

/** A thread that has ended never shows as stopped: it is gone, or a zombie while its parent is frozen. */
const standsStill = (pid: number, thread: string): boolean => {
  try {
    const stat = readFileSync(`/proc/${pid}/task/${thread}/stat`, "utf8")
    return /^\) [TZX]/.test(stat.slice(stat.lastIndexOf(")")))
  } catch {
    return true
  }
}
