/** Runs the operator's command. */
import { spawn } from "node:child_process"

import { Effect } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { isRunnable } from "../../../cli/process/isRunnable.ts"

/** Why the command could not be started; undefined if its program exists and may be executed. */
export const whyNotRunnable = ([program = ""]: ReadonlyArray<string>): string | undefined => {
  if (isRunnable(program)) return undefined
  if (program.includes("/")) return `the command cannot be run: ${program} is not an executable file`
  return `the command cannot be run: there is no program ${JSON.stringify(program)} in PATH; the command runs on this machine, without a shell`
}

/**
 * The program keeps the terminal, so that it can ask for a password; its output goes to the standard error output. It
 * gets SIGTERM if it is interrupted. Fails unless it ends with 0.
 */
export const runProgram = ([program = "", ...words]: ReadonlyArray<string>): Effect.Effect<void, CliFailure> =>
  Effect.callback((resume, signal) => {
    const fail = (detail: string) => resume(Effect.fail(new CliFailure({ code: exitCode.internal, detail })))
    spawn(program, words, { stdio: ["inherit", process.stderr, "inherit"], signal })
      .on("error", ({ message }) => fail(`the command cannot be run: ${message}`))
      .on("exit", (code, name) =>
        code === 0 ? resume(Effect.void) : fail(`the command ended with ${name ?? `exit code ${code}`}`)
      )
  })
