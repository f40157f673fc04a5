/** Child processes that talk to us over pipes. One that needs only a log file is a `Program`. */
import { type ChildProcess, spawn, type SpawnOptions } from "node:child_process"
import { once } from "node:events"
import { createInterface } from "node:readline"

import { locateCommand } from "@coterie/tools-engines"
import { Effect, type Scope } from "effect"

const setpriv = locateCommand("setpriv")

/** A stopped child does not notice that we are gone, so the kernel must kill it then. */
const boundToUs = setpriv === undefined ? [] : [setpriv, "--pdeathsig", "KILL", "--"]

/** The command that runs a module, from the sources of Coterie's packages unless it is a bundle. */
export const node: ReadonlyArray<string> = [process.execPath, "--conditions=@coterie/source"]

interface ChildOptions extends Pick<SpawnOptions, "env" | "stdio"> {
  /** Gets each line of its output, which must be a pipe. */
  readonly onLine?: (line: string) => void
}

/** Starts a child that does not outlive this process. */
export const startChild = (command: ReadonlyArray<string>, { onLine, ...options }: ChildOptions): ChildProcess => {
  const [program = "", ...words] = [...boundToUs, ...command]
  // Linux shares the processors by session, and each engine has its own. In ours, all children would get one share.
  const child = spawn(program, words, { detached: setpriv !== undefined, ...options })
  // A child may be killed while it is being told something.
  child.stdin?.on("error", () => {})
  if (onLine !== undefined && child.stdout !== null) createInterface({ input: child.stdout }).on("line", onLine)
  return child
}

/** Sends SIGKILL, and waits until the child has ended. */
export const killChild = async (child: ChildProcess | undefined): Promise<void> => {
  if (child?.kill("SIGKILL") === true) await once(child, "exit")
}

/** Starts a child that is killed when the scope closes. */
export const scopedChild = (
  command: ReadonlyArray<string>,
  options: ChildOptions
): Effect.Effect<ChildProcess, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => startChild(command, options)),
    (child) => Effect.promise(() => killChild(child))
  )
