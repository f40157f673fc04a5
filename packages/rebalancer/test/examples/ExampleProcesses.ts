/** The processes of an example, in a folder of their own. */
import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { onTestFinished } from "vitest"

/** Bundled before the tests begin. */
const programs = process.env["COTERIE_PROGRAMS"] ?? ""

/** The processes of one example by name. */
export class ExampleProcesses {
  readonly folder: string
  readonly #program: string
  readonly #running = new Map<string, ChildProcess>()
  /** What all of them printed. */
  output = ""

  private constructor(folder: string, program: string) {
    this.folder = folder
    this.#program = program
  }

  /** Prepares an example; its processes end with the test. */
  static async prepare(name: string): Promise<ExampleProcesses> {
    const folder = await mkdtemp(join(tmpdir(), "coterie-example-"))
    const processes = new ExampleProcesses(folder, join(programs, `${name}.js`))
    onTestFinished(async () => {
      await Promise.all([...processes.#running.keys()].map((id) => processes.stop(id, "SIGKILL")))
      await rm(folder, { recursive: true })
    })
    return processes
  }

  /** Starts a process. */
  start(id: string): void {
    this.#running.set(id, this.#spawn([id]))
  }

  /** The id of a running process. */
  pid(id: string): number | undefined {
    return this.#running.get(id)?.pid
  }

  /** Runs the program to its end. */
  async run(...args: ReadonlyArray<string>): Promise<void> {
    await once(this.#spawn(args), "exit")
  }

  /** Ends a process by a signal, and returns when it is gone. */
  async stop(id: string, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    const child = this.#running.get(id)
    this.#running.delete(id)
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return
    const ended = once(child, "exit")
    child.kill(signal)
    await ended
  }

  #spawn(args: ReadonlyArray<string>): ChildProcess {
    const child = spawn(process.execPath, [this.#program, ...args], {
      cwd: this.folder,
      stdio: ["ignore", "pipe", "pipe"]
    })
    child.stdout.on("data", (text) => (this.output += String(text)))
    child.stderr.on("data", (text) => (this.output += String(text)))
    return child
  }
}
