/** The processes of an example, in a folder of their own and on ports that are free. */
import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises"
import { tmpdir } from "node:os"
import { basename, join } from "node:path"

import { freePorts } from "@coterie/tools-engines"
import { onTestFinished } from "vitest"

/** Bundled before the tests begin. */
const programs = process.env["COTERIE_PROGRAMS"] ?? ""

/** The processes of one example by name. */
export class ExampleProcesses {
  readonly folder: string
  readonly #program: string
  readonly #ports: ReadonlyMap<string, number>
  readonly #running = new Map<string, ChildProcess>()
  /** What all of them printed. */
  output = ""

  private constructor(folder: string, program: string, ports: ReadonlyMap<string, number>) {
    this.folder = folder
    this.#program = program
    this.#ports = ports
  }

  /** Prepares an example; its processes end with the test. */
  static async prepare(name: string): Promise<ExampleProcesses> {
    const folder = await mkdtemp(join(tmpdir(), "coterie-example-"))
    const source = await readFile(join(programs, `${name}.js`), "utf8")
    const written = [...new Set(source.match(/(?<=127\.0\.0\.1:)\d{4}\b/g))]
    const free = await freePorts(written.length)
    const ports = new Map(written.map((port, index) => [port, free[index] ?? 0]))
    // Beside the bundle, where what it imports is.
    const program = join(programs, `${basename(folder)}.js`)
    await writeFile(
      program,
      source.replace(/(?<=127\.0\.0\.1:)\d{4}\b/g, (port) => `${ports.get(port)}`)
    )
    const processes = new ExampleProcesses(folder, program, ports)
    onTestFinished(async () => {
      await Promise.all([...processes.#running.keys()].map((id) => processes.stop(id, "SIGKILL")))
      await Promise.all([rm(program), rm(folder, { recursive: true })])
    })
    return processes
  }

  /** The port that stands in for one of the source. */
  port(written: number): number {
    return this.#ports.get(`${written}`) ?? 0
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
