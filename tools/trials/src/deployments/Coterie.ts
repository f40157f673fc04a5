/** Coterie as an operator meets it: the program, perhaps with agents, and the command that restarts a node. */
import { createServer } from "node:net"
import { constants } from "node:os"
import { setTimeout as pause } from "node:timers/promises"

import { httpAnswer } from "@coterie/tools-engines"

import { clusterOf } from "../harness/clusterOf.ts"
import { Launcher } from "../harness/Launcher.ts"
import type { Program } from "../harness/Program.ts"
import type { Timeline } from "../harness/Timeline.ts"
import { demand, retry } from "../harness/waiting.ts"
import type { Outcome } from "./core/brokenDemands.ts"
import { type Deployment, leaderOf } from "./Deployment.ts"
import type { Node } from "./Node.ts"
import type { Site } from "./Site.ts"

/** A signal for a command, so long after its first output. */
export interface Interruption {
  readonly signal: "SIGINT" | "SIGTERM" | "SIGHUP"
  readonly afterMillis: number
}

/** How a command ended. */
export type Ending = Pick<Outcome, "code" | "command" | "isThrottled" | "ledAtStop" | "said">

const cooldown = "3s"
/** Several cooldowns, so that agents have time to interfere. */
const slowCommandMillis = 15_000
/** Longer than the failure timeouts, apart from Sentinel's default. */
const longDowntimeMillis = 10_000

const managerPort = 7000
const askManager = `exec 3<>/dev/tcp/127.0.0.1/${managerPort}; echo "$1" >&3; read -r code <&3; exit $code`

const opsOf = ({ port }: Node) => `127.0.0.1:${port + 8}`
const addressesOf = (node: Node) => ({ id: node.name, ops: opsOf(node), peer: `127.0.0.1:${node.port + 9}` })

const flagsOf = (prefix: string, keys: object = {}) =>
  Object.entries(keys).map(([key, value]) => `--${prefix}${key.replace("_", "-")}=${value}`)

/** The keys that let agents move this engine's leaders, primaries and slots. */
const actingOn = (kind: string): object => {
  if (kind !== "valkey" && kind !== "sentinel") return { locality: { mode: "act" } }
  return { primaries: { mode: "act", cooldown }, ...(kind === "valkey" && { rebalancer: { mode: "act" } }) }
}

/** Lets it run for 10 ms in every 100 ms, as a container's CPU limit of 100m does. */
const throttle = async (child: Program): Promise<void> => {
  while (child.exit === undefined) {
    child.signal("SIGSTOP")
    await pause(90)
    child.signal("SIGCONT")
    await pause(10)
  }
}

/** The `coterie` program, for one deployment. */
export class Coterie {
  /** What one run of the restart command stops. */
  readonly by: "node" | "host" | "zone"
  /** The agent that commands ask, if there are agents. */
  agent: Node | undefined
  /** Runs in each turn of a restart, while the turn's nodes are down. */
  whileDown: ((nodes: ReadonlyArray<Node>) => void) | undefined
  readonly #site: Site
  readonly #deployment: Deployment
  readonly #timeline: Timeline
  readonly #launcher: Launcher
  /** The leaders when the command began. Only their turns are slow, which keeps a seed short. */
  #leaders: ReadonlyArray<Node | undefined> = []
  #ledAtStop: Array<string> = []
  #restarting: Promise<unknown> = Promise.resolve()

  constructor(site: Site, deployment: Deployment, timeline: Timeline) {
    this.by = site.has("by-zone") ? "zone" : site.has("by-host") ? "host" : "node"
    this.agent = deployment.withAgent[0]
    this.#site = site
    this.#deployment = deployment
    this.#timeline = timeline
    this.#launcher = new Launcher(site.job.coterie, site.job.folder)
    site.write("restart.sh", askManager)
    createServer((socket) =>
      socket
        .on("error", () => undefined)
        .once("data", (line) => {
          this.#restarting = this.#restart(String(line).trim()).then((code) => socket.end(`${code}\n`))
        })
    ).listen(managerPort, "127.0.0.1")
  }

  /**
   * The end of a command line of `coterie restart`. Like `systemctl restart`, it returns when the new processes have
   * been started.
   */
  get restartCommand(): ReadonlyArray<string> {
    return ["--", "bash", "restart.sh", `{${this.by}}`]
  }

  /** The nodes that a value of `{node}`, `{host}` or `{zone}` stands for. */
  nodesCalled(word: string): ReadonlyArray<Node> {
    return this.#deployment.nodes.filter(
      (node) => node.isCalled(word) || [node.host.ip, node.host.name, node.host.zone].includes(word)
    )
  }

  /** Starts the agents, if any, and waits until they have a leader. */
  async startAgents(): Promise<void> {
    const { entries, kind, login, systemLogin, withAgent } = this.#deployment
    const configOf = clusterOf(withAgent.map(addressesOf))
    for (const node of withAgent) {
      const servers = entries.length > 1 ? entries.map((entry) => this.#urlOf(entry)) : undefined
      const config = configOf(addressesOf(node), {
        node: { stateFolder: `${node.data}-agent`, ...(this.by === "zone" && { zone: node.host.zone }) },
        decommission: { enabled: true },
        ...(this.#site.has("acting-agents") && actingOn(kind)),
        drain: { readinessDelay: "100ms" },
        backend: { kind, url: this.#urlOf(node), servers, ...login, system: systemLogin, tls: this.#tls }
      })
      this.#launcher.agent(node.name, config)
    }
    for (const node of withAgent) await retry(() => httpAnswer(`http://${opsOf(node)}/health/ready`))
    if (this.agent !== undefined)
      await retry(async () => demand((await this.run(["leader"])).code === 0, "the agents have no leader"))
  }

  /** Runs a command to its end, and waits for a restart that it has asked for. */
  async run([name = "", ...words]: ReadonlyArray<string>, interruption?: Interruption): Promise<Ending> {
    const { beIdle, groups } = this.#deployment
    await beIdle?.()
    this.#leaders = await Promise.all(groups.map((group) => leaderOf(group).catch(() => undefined)))
    this.#ledAtStop = []
    const { folder: directory, plan } = this.#site.job
    const child = this.#launcher.run([name, ...this.#accessFor(name), ...words], { directory })
    const { isThrottled = false } = plan
    if (isThrottled) void throttle(child)
    const command = [name, ...words].join(" ")
    this.#timeline.note(`$ coterie ${command}`)
    const printed = () => child.printed().trim()
    if (interruption !== undefined) {
      while (child.exit === undefined && printed() === "") await pause(20)
      const at = performance.now() + interruption.afterMillis
      while (child.exit === undefined && performance.now() < at) await pause(20)
      if (child.signal(interruption.signal)) this.#timeline.note(interruption.signal)
    }
    while (child.exit === undefined) await pause(50)
    await this.#restarting
    const how = child.exit.split(" ").at(-1) ?? ""
    const code = how in constants.signals ? 128 + constants.signals[how as NodeJS.Signals] : Number(how)
    this.#timeline.note(`${child.exit}\n${printed()}`)
    return { command, code, isThrottled, said: printed(), ledAtStop: this.#ledAtStop.join("; ") || undefined }
  }

  async #restart(word: string): Promise<number> {
    const nodes = this.nodesCalled(word)
    this.#timeline.note(`restarting "${word}": ${nodes.map(({ name }) => name).join(" ")}`)
    const hasLed = nodes.some((node) => this.#leaders.includes(node))
    if (hasLed && this.#site.has("slow-command", "acting-agents")) await pause(slowCommandMillis)
    for (const { leads, members, name, onlyCopy } of this.#deployment.groups)
      for (const node of nodes.filter((one) => onlyCopy === undefined && members.includes(one)))
        if (await leads(node).catch(() => false)) this.#ledAtStop.push(`${node.name} led ${name} when it stopped`)
    await Promise.all(nodes.map((node) => node.stop()))
    await pause(hasLed && this.#site.has("long-downtime", "spare-replica") ? longDowntimeMillis : 1000)
    this.whileDown?.(nodes)
    for (const node of nodes) node.start()
    return nodes.length > 0 ? 0 : 1
  }

  #accessFor(command: string): ReadonlyArray<string> {
    if (this.agent !== undefined && command !== "check") return [`--endpoint=${opsOf(this.agent)}`]
    const { entries, login, systemLogin } = this.#deployment
    return [
      ...entries.map((node) => (command === "check" ? "" : "--engine=") + this.#urlOf(node)),
      ...flagsOf("", login),
      ...flagsOf("system-", systemLogin),
      ...flagsOf("tls-", this.#tls)
    ]
  }

  get #tls(): object | undefined {
    const files = this.#site.tls?.coterie
    return (
      files && {
        ca: files.authority,
        ...(this.#site.isMutual && { cert: files.certificate, key: files.key })
      }
    )
  }

  #urlOf(node: Node): string {
    return `${this.#deployment.scheme}://${node.address()}`
  }
}
