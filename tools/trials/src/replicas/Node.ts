/** One machine of the platform. It runs `examples/platform.ts` unchanged, so the trial knows how that keeps its files. */
import { execFileSync } from "node:child_process"
import { randomBytes } from "node:crypto"
import {
  appendFileSync,
  chownSync,
  existsSync,
  readdirSync,
  mkdirSync,
  readFileSync,
  rmSync,
  writeFileSync
} from "node:fs"
import { join } from "node:path"

import type { Replica } from "@coterie/rebalancer"
import { EngineProcess, pollUntil } from "@coterie/tools-engines"

import { agentVoters, type EngineName, replaceAfterMs } from "./core/planSeed.ts"
import { ask } from "./engines.ts"

/** What the nodes of a seed share. */
export interface Site {
  readonly engine: EngineName
  /** The path of the example. */
  readonly program: string
  /** The nodes' working directory. */
  readonly data: string
  readonly logs: string
}

const ipOf = (node: string): string => `127.0.1.${node.slice(1)}`
const [apiPort, peerPort] = [7480, 7481]

const key = randomBytes(32).toString("base64")

const configOf = (id: string, engine: EngineName) => ({
  cluster: "trial",
  node: { id, stateFolder: id },
  api: { ops: `${ipOf(id)}:${apiPort}` },
  peer: { listen: `${ipOf(id)}:${peerPort}` },
  membership: {
    mode: "swim",
    profile: "local",
    keys: [key],
    peers: agentVoters.map((voter) => ({ id: voter, address: `${ipOf(voter)}:${peerPort}` }))
  },
  backend: { kind: engine },
  replicas: { mode: "act", interval: "2s", replaceAfter: `${replaceAfterMs}ms`, giveUpAfter: "1m" },
  locality: { mode: "act" }
})

/** It is off at first. */
export class Node {
  readonly id: string
  readonly url: string
  isDrained = false
  readonly #site: Site
  readonly #agent: EngineProcess
  /** Marks the packets of its processes. */
  readonly #user: number
  /** Each start of the agent begins a process group, which the replicas that it starts belong to. */
  #processGroups: Array<number> = []
  /** By file. A replica's name and addresses never change. */
  readonly #records = new Map<string, Replica>()
  #lastPort = apiPort + 2

  constructor(id: string, site: Site) {
    this.id = id
    this.url = `http://${ipOf(id)}:${apiPort}`
    this.#site = site
    this.#user = 7000 + Number(id.slice(1))
    mkdirSync(join(site.data, id))
    chownSync(join(site.data, id), this.#user, 0)
    const config = join(site.data, `${id}.json`)
    writeFileSync(config, JSON.stringify(configOf(id, site.engine)), { mode: 0o600 })
    const asUser = `setpriv --reuid=${this.#user} --inh-caps=+dac_override,+fowner --ambient-caps=+dac_override,+fowner`
    this.#agent = new EngineProcess({
      id,
      command: ["env", ...asUser.split(" "), process.execPath, site.program, "agent", "--config", config],
      directory: site.data,
      logPath: join(site.logs, `${id}.log`)
    })
  }

  get isOn(): boolean {
    return this.#processGroups.length > 0
  }

  /** The replicas that its host has recorded. */
  get replicas(): ReadonlyArray<Replica> {
    return this.#files(".replica").flatMap((file) => {
      try {
        const replica = this.#records.get(file) ?? (JSON.parse(readFileSync(file, "utf8")) as Replica)
        this.#records.set(file, replica)
        return replica
      } catch {
        return [] // The host has just deleted it.
      }
    })
  }

  hasDataOf(replica: Replica): boolean {
    return existsSync(this.#home(replica))
  }

  /** Reserves addresses for one of a group's first voters. */
  reserve(group: string): Replica {
    const [ip, port] = [ipOf(this.id), (this.#lastPort += 2)]
    appendFileSync(join(this.#site.data, this.id, "ports"), `${group}@${this.id}\n`)
    return { group, name: this.id, url: `http://${ip}:${port}`, peerAddress: `${ip}:${port + 1}` }
  }

  /** The replica runs from the next boot on. */
  install(replica: Replica, command: string): void {
    writeFileSync(
      `${this.#home(replica)}.replica`,
      JSON.stringify({ ...replica, command: command.split(/\s+/) })
    )
  }

  /** Starts the agent, which starts the replicas, and waits until it has. */
  async start(): Promise<void> {
    this.#agent.start()
    if (this.#agent.pid !== undefined) this.#processGroups.push(this.#agent.pid)
    const hasStartedOrEnded = async () =>
      this.#agent.exit === undefined ? ask(`${this.url}/health/startup`).then(() => undefined) : undefined
    await pollUntil(hasStartedOrEnded, { timeoutMillis: 90_000, intervalMillis: 200 })
    if (this.#agent.exit !== undefined)
      throw new Error(`${this.id} did not start:\n${this.#agent.logTail(5)}`)
  }

  /** Kills the agent and leaves the replicas running. */
  crashAgent(): Promise<void> {
    return this.#agent.kill()
  }

  /** Kills every process at once. */
  async powerOff(): Promise<void> {
    for (const group of this.#processGroups.splice(0)) {
      try {
        process.kill(-group, "SIGKILL")
      } catch {
        // All of its processes have ended.
      }
    }
    await this.#agent.kill()
    for (const file of this.#files(".pid")) rmSync(file)
  }

  /** Drops the packets between it and the other nodes, while clients reach both sides. Returns the repair. */
  cut(): () => void {
    const [own, ip] = [`${this.#user}-${this.#user}`, ipOf(this.id)]
    const rules = [
      `pref 10 uidrange ${own} to ${ip} lookup local`,
      `pref 20 uidrange ${own} to 127.0.1.0/24 blackhole`,
      `pref 20 uidrange 7000-7099 to ${ip} blackhole`
    ]
    const apply = (verb: string) =>
      void execFileSync("ip", ["-batch", "-"], {
        input: rules.map((rule) => `rule ${verb} ${rule}\n`).join("")
      })
    apply("add")
    return () => apply("del")
  }

  #home({ group, name }: Replica): string {
    return join(this.#site.data, this.id, `${group}@${name}`)
  }

  #files(ending: string): ReadonlyArray<string> {
    const directory = join(this.#site.data, this.id)
    return readdirSync(directory).flatMap((name) => (name.endsWith(ending) ? `${directory}/${name}` : []))
  }
}
