/** Runs an agent as a process of its own, and lists the modules that it loads. */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { text } from "node:stream/consumers"
import { setTimeout } from "node:timers/promises"

import { run } from "./UserFolder.ts"

/** Arguments that make Node print the URL of each module that it loads, on a line of the standard output. */
export const listModules: ReadonlyArray<string> = [
  "--import",
  `data:text/javascript,${encodeURIComponent(`
    import { registerHooks } from "node:module"
    registerHooks({ load: (url, context, next) => (console.log(url), next(url, context)) })`)}`
]

/**
 * Starts `node PROGRAM agent` as the only node of a cluster. Once it leads, calls `use` with a function that runs the
 * program's commands against it, and with its address. Then stops it, and returns the URLs of the modules that it
 * loaded. Throws unless it ends with exit code 0.
 */
export const withDaemon = async (
  program: ReadonlyArray<string>,
  environment: Readonly<Record<string, string>>,
  use: (command: (...words: ReadonlyArray<string>) => string, endpoint: string) => void | Promise<void>
): Promise<ReadonlyArray<string>> => {
  const folder = mkdtempSync(join(tmpdir(), "coterie-daemon-"))
  const env = { ...alone, COTERIE_NODE__STATE_FOLDER: folder, ...environment }
  const daemon = spawn(process.execPath, [...listModules, ...program, "agent"], {
    env,
    timeout: 170_000,
    killSignal: "SIGKILL"
  })
  const modules = text(daemon.stdout)
  const ended = once(daemon, "close")
  try {
    const endpoint = await endpointIn(daemon.stderr)
    daemon.stderr.resume()
    while (!(await fetch(`${endpoint}/leader`)).ok) await setTimeout(50)
    await use(
      (...words) =>
        run(process.execPath, [...program, ...words, "--endpoint", endpoint, "--timeout", "60s"], folder).stdout,
      endpoint
    )
  } finally {
    daemon.kill("SIGTERM")
    await ended
    rmSync(folder, { recursive: true, force: true })
  }
  if (daemon.exitCode !== 0) throw new Error(`the agent ended with ${daemon.exitCode ?? daemon.signalCode}`)
  return (await modules).split("\n")
}

const alone = {
  COTERIE_CLUSTER: "demo",
  COTERIE_NODE__ID: "n1",
  COTERIE_API__OPS: "127.0.0.1:0",
  COTERIE_PEER__LISTEN: "127.0.0.1:0",
  COTERIE_DRAIN__READINESS_DELAY: "0s"
}

const endpointIn = async (log: NodeJS.ReadableStream): Promise<string> => {
  const lines: Array<string> = []
  for await (const line of createInterface({ input: log })) {
    if (line.includes('"agent.started"')) return (JSON.parse(line) as { api: string }).api
    lines.push(line)
  }
  throw new Error(`the agent did not start:\n${lines.join("\n")}`)
}
