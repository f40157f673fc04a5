/**
 * The parent of the command: a process that ends the command's process group in time, whatever becomes of `coterie lead`.
 *
 * Deadlines are moments on the machine's monotonic clock. A duration would be stale if its sender were stopped before sending it.
 */
// oxlint-disable max-lines-per-function, unicorn/consistent-function-scoping -- `watch` is a whole program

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

/** What the watchdog answers. */
export type Report =
  | { readonly kind: "started"; readonly group: number }
  /** The group is gone. `code` is as in a shell, and `wasCut` says that the watchdog ended the command for the lease's sake. */
  | { readonly kind: "ended"; readonly code: number; readonly wasCut: boolean; readonly problem?: string }

/** Runs as `node -e` from its own source text, so it may use nothing outside its body. That way no bundle needs a second file. */
const watch = (): void => {
  const { spawn } = process.getBuiltinModule("node:child_process")
  const { constants } = process.getBuiltinModule("node:os")
  const timers = process.getBuiltinModule("node:timers")
  // Neither `killall node` nor a signal to a whole service may end it before the command.
  process.title = "lead-watchdog"
  for (const signal of ["SIGTERM", "SIGINT", "SIGHUP", "SIGQUIT", "SIGUSR1"]) process.on(signal, () => {})

  let [leaseEndMillis, stopEndMillis, warningMillis, handOverMillis] = [0, Infinity, 0, 0]
  let wasCut = false
  const sent = new Set<NodeJS.Signals>()
  let group: number | undefined
  let code: number | undefined
  let timer: NodeJS.Timeout | undefined

  const now = () => Number(process.hrtime.bigint()) / 1e6
  /** False if the group is empty. */
  const signalGroup = (signal: NodeJS.Signals | 0): boolean => {
    try {
      return group !== undefined && process.kill(-group, signal)
    } catch {
      return false
    }
  }
  const end = (report: Omit<Extract<Report, { kind: "ended" }>, "kind">) =>
    process.send?.({ kind: "ended", ...report } satisfies Report, () => process.exit())
  /** Many programs take a second signal as the order to end at once. */
  const signalOnce = (signal: NodeJS.Signals) => {
    if (!sent.has(signal)) signalGroup(signal)
    sent.add(signal)
  }
  const stop = (signal: NodeJS.Signals, withinMillis: number) => {
    signalOnce(signal)
    stopEndMillis = Math.min(stopEndMillis, now() + withinMillis)
  }
  const look = () => {
    timers.clearTimeout(timer)
    if (group === undefined) return
    if (!process.connected || now() >= leaseEndMillis - warningMillis) {
      wasCut ||= stopEndMillis === Infinity
      stop("SIGTERM", warningMillis)
    }
    if (now() >= Math.min(leaseEndMillis, stopEndMillis)) signalOnce("SIGKILL")
    // A killed child that nobody reaps stays in the group.
    if (code !== undefined && (sent.has("SIGKILL") || !signalGroup(0))) return void end({ code, wasCut })
    timer = timers.setTimeout(look, stopEndMillis === Infinity ? leaseEndMillis - warningMillis - now() : 10)
  }
  const run = (order: Extract<Order, { kind: "run" }>) => {
    ;({ handOverMillis, warningMillis } = order)
    if (!process.connected || now() >= leaseEndMillis - warningMillis)
      return void end({ code: 0, wasCut: true })
    const [program = "", ...words] = order.command
    const child = spawn(program, words, { detached: true, stdio: "inherit", env: order.environment })
    group = child.pid
    if (group !== undefined) process.send?.({ kind: "started", group } satisfies Report, () => {})
    child.on("error", ({ code: problem = "" }: NodeJS.ErrnoException) =>
      end({ code: problem === "ENOENT" ? 127 : 126, wasCut, problem })
    )
    child.on("exit", (status, signal) => {
      code = status ?? 128 + constants.signals[signal ?? "SIGKILL"]
      // Its children must not outlive the lease either.
      stop("SIGTERM", handOverMillis)
      look()
    })
  }

  process.on("disconnect", look)
  process.on("message", (order: Order) => {
    if (order.kind === "run") run(order)
    else if (order.kind === "renewed") leaseEndMillis = order.killAtMillis
    else if (order.kind === "lost") leaseEndMillis = Math.min(leaseEndMillis, now() + warningMillis)
    else stop(order.signal, handOverMillis)
    look()
  })
}

/** The program's text. */
export const watchdogSource = `(${watch.toString()})()`
