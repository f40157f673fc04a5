/**
 * The main script of the single executable. It runs `bin.js`, or the script that `nodeCommand` has put on the command
 * line.
 */
import { createRequire } from "node:module"

import { keepDebuggerClosed } from "../cli/process/keepDebuggerClosed.ts"
import { embeddedFolder, runningFile } from "../cli/process/nodeCommand.ts"
import { mountEmbeddedFiles, textOf } from "./embeddedFiles.ts"

/** The other flags are V8's, which hold for the whole process. */
const isNodeFlag = (flag: string): boolean => process.allowedNodeEnvironmentFlags.has(flag)

/** Runs an embedded script with the `argv` that Node would give it. */
const run = (script: string, args: ReadonlyArray<string>): void => {
  process.argv = [process.execPath, script, ...args]
  mountEmbeddedFiles()
  // The main script of an executable may import only Node's own modules.
  createRequire(embeddedFolder)("./import.js")
}

/**
 * The executable takes no flags for Node, neither from its command line nor from NODE_OPTIONS. A thread does take them,
 * `--permission` included. So a script that needs flags runs in a thread, and this one only waits for it.
 */
const runWithFlags = (script: string, args: ReadonlyArray<string>, flags: ReadonlyArray<string>): void => {
  // A debugger would run in this thread, which has no restrictions.
  keepDebuggerClosed()
  for (const flag of flags) if (!isNodeFlag(flag)) process.getBuiltinModule("node:v8").setFlagsFromString(flag)
  const { Worker } = process.getBuiltinModule("node:worker_threads")
  const thread = new Worker(textOf("start.cjs"), {
    eval: true,
    // `--permission` lets a program read its own script. Without `--eval`, Node would take the current directory for that script.
    execArgv: ["--eval", "0", ...flags.filter(isNodeFlag)],
    argv: [script, "--", ...args],
    // The script uses the descriptors itself. Streams in this thread would make them non-blocking.
    stdout: true,
    stderr: true
  })
  thread.on("exit", (code) => process.exit(code))
}

const [, , script = "", ...rest] = process.argv
if (script.startsWith(embeddedFolder)) {
  const flags = rest.slice(0, rest.indexOf("--"))
  const args = rest.slice(rest.indexOf("--") + 1)
  // Otherwise `ps` would call this process "exe".
  if (process.title === runningFile) process.title = ["coterie", script.split("/").at(-1), ...rest].join(" ")
  if (flags.length === 0) run(script, args)
  else runWithFlags(script, args, flags)
} else run(`${embeddedFolder}bin.js`, process.argv.slice(2))
