/**
 * The agents of the trial, one beside each node, from the files that `coterie init` and `coterie join` write. The trial
 * edits no file.
 */
import { execFile } from "node:child_process"
import { readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"

import { httpAnswer, listens } from "@coterie/tools-engines"
import { Effect, type Scope } from "effect"

import { Launcher } from "../harness/Launcher.ts"
import type { Program } from "../harness/Program.ts"
import { until } from "../harness/waiting.ts"
import { type LeadersReport, watchLeaders } from "./watchLeaders.ts"

/** Starts nothing yet; every process ends with the scope. */
export const makeAgents = (program: string, directory: string): Effect.Effect<Agents, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => new Agents(program, directory)),
    (agents) => Effect.promise(() => agents.close())
  )

/** What the agents went through. */
export interface AgentsReport extends LeadersReport {
  /** Edits and restarts of agents that the commands asked for. */
  readonly chores: number
}

/**
 * `init` and `join` give the agents of one host ports that are ten apart. These lie below the ports of `freePorts` and
 * of the system.
 */
const firstFreePort = async (): Promise<number> => {
  const first = 10_000 + 100 * Math.floor(Math.random() * 19)
  const ports = Array.from({ length: 20 }, (_, index) => first + 10 * Math.floor(index / 2) + (index % 2))
  return (await Promise.all(ports.map((port) => listens(port)))).includes(undefined) ? firstFreePort() : first
}

/** Agents and commands, as processes of the bundled program. */
export class Agents {
  readonly #launcher: Launcher
  readonly #place: { readonly within: ReadonlyArray<string> }
  readonly #directory: string
  readonly #agents = new Map<string, { readonly process: Program; readonly url: string }>()
  readonly #commands: Array<Program> = []
  #watch: ReturnType<typeof watchLeaders> | undefined

  /** Files go to `directory`. */
  constructor(program: string, directory: string) {
    this.#launcher = new Launcher(program, directory)
    this.#place = { within: [`STATE_DIRECTORY=${join(directory, "state")}`] }
    this.#directory = directory
  }

  /** Runs `init` with these words, and starts its agents. Returns their ids by the URLs of their nodes. */
  async start(words: string): Promise<ReadonlyMap<string, string>> {
    const line = `coterie init ${words} --allow-replace --cluster trial --port ${await firstFreePort()} --json`
    const { agents } = JSON.parse(await this.#shell(line)) as {
      agents: Array<{ id: string; backend: string }>
    }
    await Promise.all(agents.map(({ id }) => this.#startAgent(id)))
    await this.leader()
    this.#watch = watchLeaders(() => this.#running())
    return new Map(agents.map(({ backend, id }) => [backend, id]))
  }

  /** Pastes the line that `replace` has printed into a shell, and starts the new agent. */
  async join(id: string, printed: string): Promise<void> {
    await this.#shell(/^ *coterie join .*$/m.exec(printed)?.[0] ?? "echo no join command was printed >&2; false")
    await this.#startAgent(id)
  }

  /** Waits until every agent lists exactly these agents, and the leader counts a vote of each. */
  async settled(ids: ReadonlyArray<string>): Promise<void> {
    await until(`the agents to be ${ids.join(", ")}`, async () => {
      const answers = await Promise.all(ids.map((id) => httpAnswer(`${this.#agents.get(id)?.url}/v1/status`)))
      const lists = await Promise.all(ids.map((id) => httpAnswer(`${this.#agents.get(id)?.url}/v1/members`)))
      const listed = lists.map(({ body }) =>
        (JSON.parse(body) as { members: Array<{ id: string }> }).members.map(({ id }) => id)
      )
      const quorum = `"alive":${ids.length},"needed":${Math.floor(ids.length / 2) + 1}`
      return (
        listed.every((one) => one.join() === ids.toSorted().join()) &&
        answers.every(({ body }) => body.includes(quorum))
      )
    })
  }

  /** The agent that leads. */
  async leader(): Promise<string> {
    let leader = ""
    await until("a leader of the agents", async () => {
      leader = /"leader":"([^"]+)"/.exec((await httpAnswer(`${this.#endpoint()}/leader`)).body)?.[1] ?? ""
      return this.#running().has(leader)
    })
    return leader
  }

  /** Kills the agent that leads, and starts it again as a supervisor would. */
  async killLeader(): Promise<void> {
    const agent = this.#agents.get(await this.leader())
    await this.#watch?.excuse(async () => {
      await agent?.process.kill()
      agent?.process.start()
      await this.#answering(agent?.url)
    })
  }

  /** The agent's machine is gone, with its file and its state folder. */
  async destroy(id: string): Promise<void> {
    await this.#agents.get(id)?.process.kill()
    this.#agents.delete(id)
    for (const path of [`coterie-${id}.yaml`, `state/trial/${id}`]) rmSync(this.#path(path), { recursive: true })
  }

  /** Waits until a decommissioned agent has ended by itself. */
  ended(id: string): Promise<void> {
    return until(`the agent of ${id} to end with 0`, () => this.#agents.get(id)?.process.exit === "exit code 0")
  }

  /** Starts a command at an agent that the command does not name. */
  begin(line: string): { readonly printed: () => string; readonly ended: () => Promise<string | undefined> } {
    const words = line.split(" ")
    const command = this.#launcher.run([...words, `--endpoint=${this.#endpoint(words)}`], this.#place)
    this.#commands.push(command)
    const ended = () =>
      until(`the end of coterie ${line}`, () => command.exit !== undefined).then(
        () => command.exit,
        () => undefined
      )
    return { printed: command.printed, ended }
  }

  /** Runs a command to its end, which must have this exit code. Returns what it printed. */
  async run(line: string, code = 0): Promise<string> {
    const { ended, printed } = this.begin(line)
    const exit = await ended()
    if (exit !== `exit code ${code}`) throw new Error(`coterie ${line} ended with ${exit}:\n${printed()}`)
    return printed()
  }

  /** Ends the watch on the agents' leadership. */
  async report(): Promise<AgentsReport> {
    const printed = this.#commands.flatMap((command) => command.printed().split("\n"))
    const chores = printed.filter((line) => /^ +\d+\. .*(restart|membership\.peers)/.test(line)).length
    return { twoLeaders: 0, leaderlessMillis: 0, ...(await this.#watch?.stop()), chores }
  }

  /** Ends every process. */
  async close(): Promise<void> {
    await this.#watch?.stop()
    await this.#launcher.killAll()
  }

  async #startAgent(id: string): Promise<void> {
    const file = this.#path(`coterie-${id}.yaml`)
    const url = `http://${/ops: "?([\d.:]+)/.exec(readFileSync(file, "utf8"))?.[1]}`
    this.#agents.set(id, { process: this.#launcher.agent(id, file, this.#place), url })
    await this.#answering(url)
  }

  async #shell(line: string): Promise<string> {
    const script = `coterie() { "${this.#launcher.words.join('" "')}" "$@"; }; ${line}`
    return (await promisify(execFile)("sh", ["-c", script], { cwd: this.#directory })).stdout
  }

  #running = () =>
    new Map(
      [...this.#agents].flatMap(([id, { process, url }]) => (process.exit === undefined ? [[id, url] as const] : []))
    )
  #endpoint = (avoided: ReadonlyArray<string> = []) => [...this.#running()].find(([id]) => !avoided.includes(id))?.[1]
  #answering = (url: string | undefined) =>
    until(`an agent at ${url}`, async () => (await httpAnswer(`${url}/livez`)).status === 200)
  #path = (name: string) => join(this.#directory, name)
}
