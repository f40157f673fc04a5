/** One machine of the platform. It runs `examples/platform.ts` unchanged. */
import { execFileSync } from "node:child_process"
import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { clusterOf } from "../harness/clusterOf.ts"
import { Program } from "../harness/Program.ts"
import { agentVoters, type EngineName, replaceAfterMs } from "./core/planSeed.ts"
import { Disk } from "./Disk.ts"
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
const apiPort = 7480
const peerPort = 7481

const addressesOf = (id: string) => ({ id, ops: `${ipOf(id)}:${apiPort}`, peer: `${ipOf(id)}:${peerPort}` })
const configOf = clusterOf(agentVoters.map(addressesOf), "swim")

const shortWaits = { interval: "2s", replaceAfter: `${replaceAfterMs}ms`, giveUpAfter: "1m" }

const sectionsOf = (id: string, { engine }: Site) => ({
  node: { stateFolder: id },
  membership: { profile: "local" },
  backend: { kind: engine },
  decommission: { enabled: true },
  replicas: { mode: "act", ...shortWaits },
  locality: { mode: "act" }
})

/** It is off at first. */
export class Node {
  readonly id: string
  readonly url: string
  readonly disk: Disk
  isDrained = false
  readonly #agent: Program
  /** Marks the packets of its processes. */
  readonly #user: number
  /** Each start of the agent begins a process group, which the replicas that it starts belong to. */
  #processGroups: Array<number> = []

  constructor(id: string, site: Site) {
    this.id = id
    this.url = `http://${ipOf(id)}:${apiPort}`
    this.#user = 7000 + Number(id.slice(1))
    this.disk = new Disk(join(site.data, id), this.#user, { ip: ipOf(id), port: apiPort })
    const config = join(site.data, `${id}.json`)
    writeFileSync(config, JSON.stringify(configOf(addressesOf(id), sectionsOf(id, site))), { mode: 0o600 })
    const asUser = `setpriv --reuid=${this.#user} --inh-caps=+dac_override,+fowner --ambient-caps=+dac_override,+fowner`
    this.#agent = new Program({
      id,
      command: ["env", ...asUser.split(" "), process.execPath, site.program, "agent", "--config", config],
      directory: site.data,
      logPath: join(site.logs, `${id}.log`)
    })
  }

  get isOn(): boolean {
    return this.#processGroups.length > 0
  }

  /** Its agent's process id. */
  get pid(): number | undefined {
    return this.#agent.pid
  }

  /** Starts the agent, which starts the replicas, and waits until it has. */
  async start(): Promise<void> {
    this.#agent.start()
    if (this.#agent.pid !== undefined) this.#processGroups.push(this.#agent.pid)
    await this.#agent.started(() => ask(`${this.url}/health/startup`))
  }

  /** Kills the agent and leaves the replicas running. */
  crashAgent(): Promise<void> {
    return this.#agent.kill()
  }

  /** Kills every process at once. */
  async powerOff(): Promise<void> {
    this.#signal("SIGKILL")
    this.#processGroups = []
    await this.#agent.kill()
    this.disk.forgetProcesses()
  }

  /** Its processes stand still meanwhile, so that the image is of one moment. */
  async takeImage(): Promise<void> {
    this.#signal("SIGSTOP")
    await this.disk.takeImage()
    this.#signal("SIGCONT")
  }

  /** Drops the packets between it and the other nodes, while clients reach both sides. Returns the repair. */
  cut(): () => void {
    const own = `${this.#user}-${this.#user}`
    const ip = ipOf(this.id)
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

  #signal(name: NodeJS.Signals): void {
    for (const group of this.#processGroups) {
      try {
        process.kill(-group, name)
      } catch {
        // All of its processes have ended.
      }
    }
  }
}
