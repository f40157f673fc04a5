/** A program that listens with `once`. It exits after a long cleanup, or with `resend`, by sending itself the signal. */
import { execFileSync } from "node:child_process"
import process, { argv, kill, stdout } from "node:process"

import onExit from "signal-exit"

import { untilProcessStops } from "../../src/lead/untilProcessStops.ts"

const [, , exit, stop, signalExit] = argv
const unload = ["first", "unloads"].includes(signalExit) ? onExit(() => {}) : undefined
const hook = untilProcessStops()
setTimeout(() => {}, 60_000)

const exitIfAlone = () => process.listenerCount("SIGTERM") === 0 && process.exit(143)

process.once("SIGTERM", () => {
  setTimeout(() => process.exit(7), 6000)
  if (stop === "quick") hook.ended()
  else setTimeout(hook.ended, 300)
  // A signal of another kind is no wish to exit.
  process.kill(process.pid, "SIGCONT")
  // This blocks for longer than a second signal is held back.
  if (stop === "blocking") execFileSync("sleep", ["0.6"])
  if (signalExit === "unloads") unload()
  if (exit === "resend") process.kill(process.pid, "SIGTERM")
  else if (exit === "resend by name") kill(process.pid, "SIGTERM")
  else if (exit === "if alone") exitIfAlone()
  else if (exit === "if alone later") setTimeout(exitIfAlone, 100)
  else if (exit === "late repeat") setTimeout(() => execFileSync("sh", ["-c", `kill ${process.pid}`]), 700)
  // Another process repeats the signal, as npm does.
  else execFileSync("sh", ["-c", `kill ${process.pid}`])
})
if (signalExit === "last") onExit(() => {})
stdout.write("ready")
