/** Runs a program to its end. */
import { execFile } from "node:child_process"

/** How a program ended, and what it printed. */
export interface Outcome {
  /** -1 if it was killed, or could not be started. */
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

/** Kills the program after the timeout. Never rejects. */
export const runCommand = ([program = "", ...words]: ReadonlyArray<string>, timeout = 60_000): Promise<Outcome> =>
  new Promise((resolve) => {
    const child = execFile(program, words, { timeout, killSignal: "SIGKILL" }, (error, stdout, stderr) => {
      if (error === null || typeof error.code === "number") resolve({ code: Number(error?.code ?? 0), stdout, stderr })
      else resolve({ code: -1, stdout, stderr: `${stderr}\n${error.killed === true ? "it hangs" : error.code}` })
    })
    child.stdin?.end()
  })

/** The lines that the program printed, on either stream. */
export const linesOf = ({ stderr, stdout }: Outcome): ReadonlyArray<string> =>
  `${stdout}\n${stderr}`.split("\n").filter((line) => line.trim() !== "")
