/**
 * The program that is the parent of the command. It ends the command and its descendants in time, whatever becomes of
 * `coterie lead`.
 *
 * Deadlines are moments on the machine's monotonic clock. A duration would be stale if its sender were stopped before
 * sending it.
 */
import { spawn } from "node:child_process"
import { writeSync } from "node:fs"
import { constants } from "node:os"
import { clearTimeout, setTimeout } from "node:timers"

import { keepDebuggerClosed } from "../../cli/process/keepDebuggerClosed.ts"
import { type Descendants, descendantsOf, markVariable, send, setLimitToMark } from "./descendants.ts"
import { ignored, passedOn } from "./signals.ts"

/** What `coterie lead` tells the watchdog. A closed channel means `lost`. */
export type Order =
  | {
      readonly kind: "run"
      readonly command: ReadonlyArray<string>
      readonly environment: Readonly<Record<string, string | undefined>>
      /** From SIGTERM to SIGKILL, when leadership ends. */
      readonly warningMillis: number
      /** From a signal to SIGKILL, while leadership lasts. */
      readonly handOverMillis: number
    }
  | { readonly kind: "renewed"; readonly killAtMillis: number }
  | { readonly kind: "lost" }
  | { readonly kind: "stop"; readonly signal: NodeJS.Signals }
  | { readonly kind: "pass"; readonly signal: NodeJS.Signals; readonly toGroup: boolean }

/** What the watchdog answers. */
export type Report =
  | { readonly kind: "started"; readonly pid: number }
  /** The watchdog may not send this signal to the command. */
  | { readonly kind: "refused"; readonly signal: NodeJS.Signals }
  /**
   * All descendants are gone. `code` is as in a shell, and `wasCut` says that the watchdog ended the command for the
   * lease's sake.
   */
  | { readonly kind: "ended"; readonly code: number; readonly wasCut: boolean; readonly problem?: string }
  /** Some descendants have outlived SIGKILL. */
  | { readonly kind: "survived"; readonly detail: string }

/** How often the watchdog checks for descendants that are ending. */
const pollMillis = 25

let leaseEndMillis = 0
let stopEndMillis = Infinity
let warningMillis = 0
let handOverMillis = 0
let wasCut = false
let hasKilled = false
const sent = new Set<NodeJS.Signals>()
let command: { readonly pid: number; readonly descendants: Descendants } | undefined
let code: number | undefined
let timer: NodeJS.Timeout | undefined

const now = () => Number(process.hrtime.bigint()) / 1e6

const report = (news: Report) => process.send?.(news, () => {})

const end = (last: Report) => {
  command = undefined
  process.send?.(last, (error: Error | null) => {
    // Only now: a full pipe would block this process.
    if (error !== null && last.kind === "survived") writeSync(2, `coterie: ${last.detail}\n`)
    process.exit()
  })
}

const pass = (signal: NodeJS.Signals, toGroup: boolean) => {
  if (command === undefined || code !== undefined) return
  if (send(toGroup ? -command.pid : command.pid, signal) === "EPERM") report({ kind: "refused", signal })
}

/**
 * Each signal goes out once: many programs take a second one as the order to end at once. As in systemd, SIGCONT lets a
 * stopped process act on it.
 */
const stop = (signal: NodeJS.Signals, withinMillis: number) => {
  stopEndMillis = Math.min(stopEndMillis, now() + withinMillis)
  if (command === undefined || sent.has(signal)) return
  sent.add(signal)
  if (code === undefined && send(command.pid, 0) === "EPERM") report({ kind: "refused", signal })
  command.descendants.signal(signal, "SIGCONT")
}

const poll = () => {
  clearTimeout(timer)
  if (command === undefined) return
  const { descendants } = command
  if (!process.connected || now() >= leaseEndMillis - warningMillis) {
    wasCut ||= stopEndMillis === Infinity
    stop("SIGTERM", warningMillis)
  }
  if (!hasKilled && now() >= Math.min(leaseEndMillis, stopEndMillis)) {
    hasKilled = true
    void descendants.kill().then((detail) => (detail === undefined ? poll() : end({ kind: "survived", detail })))
  }
  if (code !== undefined && descendants.areGone()) return end({ kind: "ended", code, wasCut })
  timer = setTimeout(poll, stopEndMillis === Infinity ? leaseEndMillis - warningMillis - now() : pollMillis)
}

const run = (order: Extract<Order, { kind: "run" }>) => {
  ;({ handOverMillis, warningMillis } = order)
  const mark = order.environment[markVariable] ?? ""
  setLimitToMark(mark)
  if (!process.connected || now() >= leaseEndMillis - warningMillis)
    return end({ kind: "ended", code: 0, wasCut: true })
  const [program = "", ...words] = order.command
  const child = spawn(program, words, { detached: true, stdio: "inherit", env: order.environment })
  const { pid } = child
  if (pid !== undefined) {
    command = { pid, descendants: descendantsOf(pid, mark) }
    report({ kind: "started", pid })
  }
  child.on("error", ({ code: problem = "" }: NodeJS.ErrnoException) =>
    end({ kind: "ended", code: problem === "ENOENT" ? 127 : 126, wasCut, problem })
  )
  child.on("exit", (status, signal) => {
    code = status ?? 128 + constants.signals[signal ?? "SIGKILL"]
    // Its descendants must not outlive the lease either.
    stop("SIGTERM", handOverMillis)
    poll()
  })
}

// Neither `killall node` nor a signal to a whole service may end the watchdog before the command.
process.title = "lead-watchdog"
for (const signal of ["SIGTERM", "SIGINT", ...passedOn, ...ignored]) process.on(signal, () => {})
keepDebuggerClosed()

process.on("disconnect", poll)
process.on("message", (order: Order) => {
  if (order.kind === "run") run(order)
  else if (order.kind === "renewed") leaseEndMillis = order.killAtMillis
  else if (order.kind === "lost") leaseEndMillis = Math.min(leaseEndMillis, now() + warningMillis)
  else if (order.kind === "pass") pass(order.signal, order.toGroup)
  else stop(order.signal, handOverMillis)
  poll()
})
