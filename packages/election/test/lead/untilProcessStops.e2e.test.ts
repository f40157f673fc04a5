import { spawn } from "node:child_process"
import { once } from "node:events"

import { it } from "vitest"

const program = `${process.env["COTERIE_PROGRAMS"]}/ownCleanup.js`

it.concurrent.for([
  ["keeps control when the signal comes again during the stop", "wait", "slow", [7, null]],
  ["keeps control when the signal comes again just after the stop", "wait", "quick", [7, null]],
  ["can end by sending itself the signal during the stop", "resend", "slow", [null, "SIGTERM"]],
  ["can end by sending itself the signal just after the stop", "resend", "quick", [null, "SIGTERM"]],
  ["can end by sending itself the signal after a blocking cleanup", "resend", "blocking", [null, "SIGTERM"]],
  ["finds no other listener during the stop", "if alone", "slow", [143, null]],
  ["finds no other listener just after the stop", "if alone later", "quick", [143, null]],
  ["is ended by a second signal that comes later", "late repeat", "slow", [null, "SIGTERM"]],
  ["can end through a `kill` that it has imported by name", "resend by name", "slow", [null, "SIGTERM"]],
  ["keeps control beside signal-exit when the signal comes again", "wait", "slow", [7, null], "first"],
  ["can end by sending itself the signal beside signal-exit", "resend", "slow", [null, "SIGTERM"], "first"],
  ["finds no other listener once signal-exit has unloaded", "if alone", "slow", [143, null], "unloads"],
  ["ends if it leaves the exit to signal-exit", "if alone later", "quick", [null, "SIGTERM"], "last"]
])(
  "a program that listens with once %s",
  async ([, exit, stop, ending, signalExit = ""], { expect, onTestFinished }) => {
    const child = spawn(process.execPath, [program, exit, stop, signalExit])
    onTestFinished(() => void child.kill("SIGKILL"))
    await once(child.stdout, "data")
    child.kill("SIGTERM")
    expect(await once(child, "exit")).toEqual(ending)
  }
)
