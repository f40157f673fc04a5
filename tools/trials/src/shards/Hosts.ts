/** The trial's processes, each in its network namespace, and the history that they write. */
import type { ChildProcess } from "node:child_process"
import { once } from "node:events"
import { appendFileSync, closeSync, openSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { eventsOf, type HistoryEvent, type TrialReport } from "@coterie/tools-simulator/promises/shards/History"

import { startChild } from "../harness/children.ts"
import { now } from "../harness/now.ts"
import type { Command, HostSettings } from "./protocol.ts"

/** How to start a host. */
export interface HostPlan {
  /** The command, without its last argument: the settings. */
  readonly command: ReadonlyArray<string>
  readonly settings: Omit<HostSettings, "process" | "historyFile">
}

interface Running {
  readonly name: string
  readonly child: ChildProcess
  readonly exited: Promise<unknown>
  readonly onSigterm: HostSettings["onSigterm"]
  isEnding: boolean
}

/** Only for a process that hangs: the checker holds `stop()` to its own limit. */
const exitMillis = 20_000

/** Hosts by index. A host's process is replaced when it is started again. */
export class Hosts {
  readonly #folder: string
  readonly #plan: (host: number) => HostPlan
  readonly #running = new Map<number, Running>()
  /** The open history file of each process so far, with the unfinished line at its end. */
  readonly #files = new Map<string, { readonly descriptor: number; rest: string }>()
  readonly #events: Array<HistoryEvent> = []

  /** Histories and logs go to `folder`. */
  constructor(folder: string, plan: (host: number) => HostPlan) {
    this.#folder = folder
    this.#plan = plan
  }

  /** The names of the present processes, by host. */
  get names(): ReadonlyArray<string> {
    return [...this.#running.values()].map(({ name }) => name)
  }

  /** Everything that has happened so far, in the order of time. */
  events(): ReadonlyArray<HistoryEvent> {
    for (const file of this.#files.values()) {
      const lines = (file.rest + readFileSync(file.descriptor, "latin1")).split("\n")
      file.rest = lines.pop() ?? ""
      for (const line of lines) this.#events.push(JSON.parse(line) as HistoryEvent)
    }
    this.#events.sort((left, right) => left.at - right.at)
    return this.#events
  }

  /** Adds an event of the trial's own. */
  record<Report extends TrialReport>(report: Report): Report & { readonly at: number } {
    const event = { ...report, at: now() }
    this.#events.push(event)
    appendFileSync(join(this.#folder, "trial.jsonl"), `${JSON.stringify(event)}\n`)
    return event
  }

  /** The host whose process said last that it coordinates, if it still does. */
  coordinator(): number | undefined {
    const said = eventsOf(this.events(), "Coordinating").findLast(({ isCoordinator }) => isCoordinator)
    return [...this.#running].find(([, { name }]) => name === said?.process)?.[0]
  }

  /** Starts a process for the host. */
  start(host: number, release: Pick<HostSettings, "isBroken"> = {}): void {
    const { command, settings } = this.#plan(host)
    const { self } = settings.meeting
    const name = `${self}${[...this.#files.keys()].filter((other) => other.startsWith(self)).length + 1}`
    const historyFile = join(this.#folder, `${name}.jsonl`)
    this.#files.set(name, { descriptor: openSync(historyFile, "w+"), rest: "" })
    const argument = JSON.stringify({
      ...settings,
      ...release,
      process: name,
      historyFile
    } satisfies HostSettings)
    const log = openSync(join(this.#folder, `${name}.log`), "w")
    const child = startChild([...command, argument], { stdio: ["ignore", log, log, "ipc"] })
    closeSync(log)
    const running = {
      name,
      child,
      exited: once(child, "exit"),
      onSigterm: settings.onSigterm,
      isEnding: false
    }
    child.once("exit", (code, signal) => {
      if (!running.isEnding) this.record({ _tag: "BadExit", process: name, detail: `crashed (${signal ?? code})` })
    })
    this.#running.set(host, running)
  }

  /** Whether the host's process has got past `runShards`, and so takes commands and handles SIGTERM. */
  isUp(host: number): boolean {
    return eventsOf(this.events(), "Invoked").some(({ process }) => process === this.#at(host).name)
  }

  /** Sends a command; one to a process that has crashed is dropped. */
  send(host: number, command: Command): void {
    this.#at(host).child.send(command, () => {})
  }

  /** Stops or continues the host's process. */
  signal(host: number, signal: "SIGSTOP" | "SIGCONT"): void {
    this.#at(host).child.kill(signal)
  }

  /** Ends the host's process with SIGKILL. */
  async kill(host: number): Promise<void> {
    const running = this.#at(host)
    running.isEnding = true
    running.child.kill("SIGKILL")
    await running.exited
  }

  /** Ends the host's process with SIGTERM, and records a process that does not end cleanly. */
  async terminate(host: number): Promise<void> {
    const running = this.#at(host)
    const { child, name, onSigterm } = running
    running.isEnding = true
    if (!child.kill("SIGTERM")) return
    const deadline = setTimeout(() => child.kill("SIGKILL"), exitMillis)
    await running.exited
    clearTimeout(deadline)
    if (onSigterm === "nothing" ? child.signalCode === "SIGTERM" : child.exitCode === 0) return
    const detail =
      child.signalCode === "SIGKILL"
        ? `was still running ${exitMillis / 1000} s after SIGTERM`
        : `ended with ${child.signalCode ?? child.exitCode} after SIGTERM`
    this.record({ _tag: "BadExit", process: name, detail: `${detail} (its listener: ${onSigterm})` })
  }

  /** Kills all processes and closes their files. */
  async close(): Promise<void> {
    await Promise.all([...this.#running.keys()].map((host) => this.kill(host)))
    for (const { descriptor } of this.#files.values()) closeSync(descriptor)
  }

  #at(host: number): Running {
    const running = this.#running.get(host)
    if (running === undefined) throw new RangeError(`host ${host} has not been started`)
    return running
  }
}
