/** The agents of the trial: three voters that stay, and one agent beside each node. They find each other by SWIM. */
import { execFileSync } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { EngineProcess, freePorts, httpAnswer, pollUntil } from "@coterie/tools-engines"
import { Effect, type Scope } from "effect"

const voters = ["a1", "a2", "a3"]

/** Waits for a condition of the trial, for two minutes at most. */
export const until = (what: string, holds: () => Promise<boolean> | boolean): Promise<void> =>
  pollUntil(async () => ((await holds()) ? undefined : what), { timeoutMillis: 120_000, intervalMillis: 100 })

/** Starts nothing yet; every process ends with the scope. */
export const makeAgents = (program: string, directory: string): Effect.Effect<Agents, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => new Agents(program, directory)),
    (agents) => Effect.promise(() => agents.close())
  )

/** Agents and commands, as processes of the bundled program. */
export class Agents {
  readonly #program: string
  readonly #directory: string
  readonly #agents = new Map<string, { readonly process: EngineProcess; readonly url: string }>()
  readonly #commands: Array<EngineProcess> = []
  #voterPorts: ReadonlyArray<number> = []

  /** Files go to `directory`. */
  constructor(program: string, directory: string) {
    this.#program = program
    this.#directory = directory
  }

  /** Starts the voters, with this `backend` if any, and an agent for each entry of `backends`. */
  async start(backends: ReadonlyMap<string, object>, ofVoters?: object): Promise<void> {
    writeFileSync(
      this.#path("keys"),
      execFileSync(process.execPath, [this.#program, "keyring", "generate"]),
      { mode: 0o600 }
    )
    this.#voterPorts = await freePorts(voters.length)
    await Promise.all([
      ...voters.map((id) => this.add(id, ofVoters)),
      ...[...backends].map(([id, backend]) => this.add(id, backend))
    ])
    await this.leader()
  }

  /** Starts an agent, whose engine need not run yet. */
  async add(id: string, backend: object | undefined): Promise<void> {
    const [api, peer] = await freePorts(2)
    const peers = voters.map((voter, index) => ({
      id: voter,
      address: `127.0.0.1:${this.#voterPorts[index]}`
    }))
    const configuration = {
      cluster: "trial",
      node: { id, stateFolder: this.#path("state") },
      api: { ops: `127.0.0.1:${api}` },
      peer: { listen: `127.0.0.1:${this.#voterPorts[voters.indexOf(id)] ?? peer}` },
      membership: { mode: "swim", keys_file: this.#path("keys"), peers },
      backend,
      decommission: { enabled: true }
    }
    writeFileSync(this.#path(`${id}.yaml`), JSON.stringify(configuration), { mode: 0o600 })
    const url = `http://127.0.0.1:${api}`
    this.#agents.set(id, {
      process: this.#spawn(`agent-${id}`, ["agent", "-c", this.#path(`${id}.yaml`)]),
      url
    })
    await this.#answering(url)
  }

  /** The agent that leads. */
  async leader(): Promise<string> {
    let leader = ""
    await until("a leader of the agents", async () => {
      leader =
        /"leader":"(\w+)"/.exec((await httpAnswer(`${this.#agents.get("a1")?.url}/leader`)).body)?.[1] ?? ""
      return leader !== ""
    })
    return leader
  }

  /** Kills the agent that leads, and starts it again as a supervisor would. */
  async killLeader(): Promise<void> {
    const agent = this.#agents.get(await this.leader())
    if (agent === undefined) return
    await agent.process.kill()
    agent.process.start()
    await this.#answering(agent.url)
  }

  /** How the agent ended; undefined while it runs. */
  exitOf(id: string): string | undefined {
    return this.#agents.get(id)?.process.exit
  }

  /** Starts a command at the first voter. */
  begin(line: string): { readonly printed: () => string; readonly ended: () => Promise<string | undefined> } {
    const command = this.#spawn(`command-${this.#commands.length}`, [
      ...line.split(" "),
      `--endpoint=${this.#agents.get("a1")?.url}`
    ])
    this.#commands.push(command)
    const printed = () => readFileSync(command.spec.logPath, "utf8")
    const ended = () =>
      until(`the end of coterie ${line}`, () => command.exit !== undefined).then(
        () => command.exit,
        () => undefined
      )
    return { printed, ended }
  }

  /** Runs a command to its end, which must have this exit code. Returns what it printed. */
  async run(line: string, code = 0): Promise<string> {
    const { ended, printed } = this.begin(line)
    const exit = await ended()
    if (exit !== `exit code ${code}`) throw new Error(`coterie ${line} ended with ${exit}:\n${printed()}`)
    return printed()
  }

  /** Ends every process. */
  async close(): Promise<void> {
    const agents = [...this.#agents.values()].map(({ process }) => process)
    await Promise.all([...agents, ...this.#commands].map((process) => process.kill()))
  }

  #spawn(id: string, words: ReadonlyArray<string>): EngineProcess {
    const spawned = new EngineProcess({
      id,
      command: [process.execPath, this.#program, ...words],
      logPath: this.#path(`${id}.log`)
    })
    spawned.start()
    return spawned
  }

  #answering = (url: string) =>
    until(`an agent at ${url}`, async () => (await httpAnswer(`${url}/livez`)).status === 200)
  #path = (name: string) => join(this.#directory, name)
}
