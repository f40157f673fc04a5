/** Runs the operator's command. */
import { spawn } from "node:child_process"
import { accessSync, constants, statSync } from "node:fs"
import { delimiter, resolve } from "node:path"

import { Effect } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"

const isExecutable = (file: string): boolean => {
  try {
    accessSync(file, constants.X_OK)
    return statSync(file).isFile()
  } catch {
    return false
  }
}

/** Why the command could not be started; undefined if its program exists and may be executed. */
export const whyNotRunnable = ([program = ""]: ReadonlyArray<string>): string | undefined => {
  if (program.includes("/"))
    return isExecutable(program) ? undefined : `the command cannot be run: ${program} is not an executable file`
  const directories = (process.env["PATH"] ?? "/usr/bin:/bin").split(delimiter)
  if (directories.some((directory) => isExecutable(resolve(directory, program)))) return undefined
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
