/**
 * One machine: namespaces of its own for the network, mounts and processes. It sees only its own /etc/coterie and
 * /var/lib/coterie.
 */
import { execFile, execFileSync } from "node:child_process"
import fs from "node:fs"
import { join } from "node:path"

import type { Replica } from "@coterie/rebalancer"
import { EngineProcess, pollUntil } from "@coterie/tools-engines"

import { Program } from "../../harness/Program.ts"
import { DataDisk, type DiskKind } from "./DataDisk.ts"

/** A replica's process, as the kernel shows it. */
export interface Running extends Replica {
  readonly pid: number
  readonly command: ReadonlyArray<string>
  /** Its working directory, as the trial sees it. */
  readonly home: string
}

/** How a command ended, and all that it printed. */
interface Outcome {
  readonly code: unknown
  readonly output: string
}

const ip = (line: string): string => execFileSync("ip", line.split(" "), { encoding: "utf8" })

/** The address of a machine such as n1. */
export const addressOf = (id: string): string => `10.87.0.${id.slice(1)}`

/** Makes the switch, at which the trial has an address too. Call it once, inside the seed's namespaces. */
export const startNetwork = (): void => {
  execFileSync("mount", ["-t", "tmpfs", "tmpfs", "/run"])
  ip("link add switch up type bridge")
  ip(`address add ${addressOf("n254")}/24 dev switch`)
}

/** Process 1 of a machine. It hides the other machines' disks, and then only reaps. */
const boot = `mount -t tmpfs tmpfs /run && mkdir /run/etc && cp -a /etc/ld.so.* /etc/passwd /run/etc && cp -a "$1/etc" /run/etc/coterie &&
  mkdir /run/data && mount --bind "$1/data" /run/data &&
  mount --bind /run/etc /etc && mount --bind "$1/lib" /var/lib && mount -t tmpfs tmpfs "$1/.." && touch /run/booted && sleep infinity; exit`

const dataDirectory = "/var/lib/coterie/replicas"

type Variables = Readonly<Record<string, string>>

const withTls = (url: string): Variables => ({
  COTERIE_ENDPOINT: url,
  COTERIE_CA_FILE: "/etc/coterie/ca.pem",
  COTERIE_TOKEN_FILE: "/etc/coterie/token"
})

/** It is off at first. */
export class Machine {
  readonly id: string
  readonly url: string
  /** Its /etc/coterie, from the next boot on. */
  readonly etc: string
  readonly #disk: string
  readonly #coterie: ReadonlyArray<string>
  readonly #variables: Variables
  readonly #log: string
  readonly #power: EngineProcess
  #agent: Program | undefined
  #dataDisk: DataDisk | undefined
  #systemDisk: DataDisk | undefined
  #replicas: ReadonlyArray<Running> = []
  #isSuspended = false

  /**
   * `coterie` is the program's command, and `variables` lead it to the agent. The machine's log goes into the
   * directory, and its disk below that.
   */
  constructor(id: string, folder: string, coterie: ReadonlyArray<string>, variables?: Variables) {
    this.id = id
    this.url = `https://${addressOf(id)}:7480`
    this.#disk = join(folder, "disks", id)
    this.etc = join(this.#disk, "etc")
    this.#coterie = coterie
    this.#variables = variables ?? withTls(this.url)
    this.#log = join(folder, `${id}.log`)
    for (const path of ["etc", "data", "lib/coterie/replicas"])
      fs.mkdirSync(join(this.#disk, path), { recursive: true })
    ip(`netns add ${id}`)
    ip(`link add ${id} up master switch type veth peer name eth0 netns ${id}`)
    ip(`-netns ${id} address add ${addressOf(id)}/24 dev eth0`)
    for (const link of ["lo", "eth0"]) ip(`-netns ${id} link set ${link} up`)
    const command = ["unshare", "--pid", "--mount-proc", "--kill-child", "sh", "-c", boot, "sh", this.#disk] as const
    this.#power = new EngineProcess({ id, command, namespace: id, logPath: this.#log })
  }

  get isOn(): boolean {
    return this.#power.pid !== undefined
  }

  /** Its agent is expected to respond. */
  get isUp(): boolean {
    return this.isOn && !this.#isSuspended
  }

  /** The cache may still show the files of a dead disk. */
  get hasLostData(): boolean {
    return this.#dataDisk?.isDead === true
  }

  get hasStalledDisk(): boolean {
    return (this.#dataDisk ?? this.#systemDisk)?.isStalled === true
  }

  get dataDisk(): DataDisk {
    const disk = this.#dataDisk ?? this.#systemDisk
    if (disk === undefined) throw new Error(`${this.id} has no disk of its own`)
    return disk
  }

  get #hasOneDisk(): boolean {
    return this.#systemDisk !== undefined && this.#dataDisk === undefined
  }

  /**
   * It holds the agent's state and the backups, and without a data disk also the replicas. Call it before the first
   * boot.
   */
  addSystemDisk(megabytes: number, kind?: DiskKind): void {
    this.#systemDisk = new DataDisk(join(this.#disk, "lib"), megabytes, kind)
    fs.mkdirSync(this.pathOf("replicas"), { recursive: true })
    execFileSync("sync", ["--file-system", this.#systemDisk.path])
  }

  /** Returns the repair. */
  freezeDisks(): () => void {
    const repairs = [this.#systemDisk?.freeze(), this.#dataDisk?.freeze()]
    return () => repairs.forEach((repair) => repair?.())
  }

  /** The lines that its agents have logged for this event. */
  logged(event: string): ReadonlyArray<string> {
    return fs
      .readFileSync(this.#log, "utf8")
      .split("\n")
      .filter((line) => line.includes(`"event":"${event}"`))
  }

  /** Without any disk, its data directory is on the trial's own file system. Call it before the first boot. */
  addDataDisk(megabytes: number, kind: DiskKind): void {
    this.#dataDisk = new DataDisk(join(this.#disk, "data"), megabytes, kind)
  }

  /** Rejects if anything has been created in the disk's place. */
  async mountDataDisk(): Promise<void> {
    const created = fs.readdirSync(dataDirectory.replace("/var", this.#disk))
    if (created.length > 0) throw new Error(`${this.id} has created ${created.join()} in place of its disk`)
    const { code, output } = await this.#run(["mount", "--bind", "/run/data", dataDirectory])
    if (code !== 0) throw new Error(output)
  }

  /** Returns the repair. */
  suspendAgent(): () => void {
    const nsenter = this.#agent?.pid ?? Number.NaN
    const agent = Number.parseInt(fs.readFileSync(`/proc/${nsenter}/task/${nsenter}/children`, "utf8"))
    process.kill(agent, "SIGSTOP")
    this.#isSuspended = true
    return () => {
      // nsenter stops itself when its child stops.
      for (const pid of [agent, nsenter]) process.kill(pid, "SIGCONT")
      this.#isSuspended = false
    }
  }

  /** Boots if it is off, starts the agent, and waits until that has started. */
  async start(hasStarted: (url: string) => Promise<unknown>, withoutDataDisk: boolean): Promise<void> {
    const mounts = !this.isOn && !withoutDataDisk && !this.#hasOneDisk
    this.#power.start()
    // It looks from outside, because a process that entered too early would become process 1, and its exit would end the machine.
    const root = `/proc/${this.#power.pid}/root`
    const hasBooted = () => (fs.existsSync(`${root}/run/booted`) ? undefined : `${this.id} has not booted`)
    await pollUntil(hasBooted, { timeoutMillis: 30_000 })
    if (mounts) await this.mountDataDisk()
    // The agent ends with nsenter, which is the process that the trial can kill.
    const words = ["setpriv", "--pdeathsig=KILL", ...this.#coterie, "agent", "-c", "/etc/coterie/coterie.yaml"]
    this.#agent = new Program({ id: this.id, command: this.#inside(words), logPath: this.#log })
    this.#agent.start()
    await this.#agent.started(() => hasStarted(this.url))
  }

  /** Kills the agent and leaves the replicas running. */
  async crashAgent(): Promise<void> {
    await this.#agent?.kill()
  }

  /** Kills every process at once. */
  async powerOff(): Promise<void> {
    await this.#power.kill()
    await pollUntil(() => this.#pids()[0], { timeoutMillis: 30_000 })
    await this.crashAgent()
  }

  /**
   * As `powerOff` for all of them at once, but their disks also lose what was not synced. It blocks until the disks are
   * back, so the trial never takes a disk without power for deleted data.
   */
  static async cutPower(machines: ReadonlyArray<Machine>): Promise<void> {
    const disks = machines.flatMap((one) => [one.#systemDisk ?? [], one.#dataDisk ?? []].flat())
    const signalAll = (signal: NodeJS.Signals) => {
      for (const machine of machines) machine.#eachProcess((pid) => [process.kill(Number(pid), signal)])
    }
    // No process may see its disk fail.
    signalAll("SIGSTOP")
    for (const disk of disks) disk.cutPower()
    signalAll("SIGKILL")
    for (const disk of disks) disk.restorePower()
    await Promise.all(machines.map((machine) => machine.powerOff()))
  }

  /** Empties its disks while it is off. It gets other ports, because the trial tells replicas apart by their URLs. */
  reinstall(): void {
    const paths = [this.pathOf("state"), this.pathOf("backups"), join(this.dataDisk.path, "{*,.*}")]
    for (const path of fs.globSync(paths)) fs.rmSync(path, { recursive: true })
    const file = join(this.etc, "coterie.yaml")
    const text = fs.readFileSync(file, "utf8")
    fs.writeFileSync(file, text.replace('"membership": {', '$& "join": true,').replace("20000-", "25000-"))
  }

  /** Runs a command of `coterie` here. */
  coterie(line: string, timeoutMs?: number): Promise<Outcome> {
    return this.#run([...this.#coterie, ...line.split(" ")], timeoutMs)
  }

  /** Edits the configuration until the next boot, and has the agent read it. */
  async reconfigure(edit: (text: string) => string): Promise<void> {
    const text = edit(fs.readFileSync(join(this.etc, "coterie.yaml"), "utf8"))
    fs.writeFileSync(join(`/proc/${this.#power.pid}/root`, "etc/coterie/coterie.yaml"), text)
    const { code, output } = await this.coterie("reload")
    if (code !== 0) throw new Error(output)
  }

  /** Drops its packets to these machines without a word. Returns the repair. */
  dropPacketsTo(others: ReadonlyArray<Machine>): () => void {
    const neighbours = others.map(({ id }) => `${addressOf(id)} dev eth0`)
    for (const neighbour of neighbours)
      ip(`-netns ${this.id} neighbour replace ${neighbour} lladdr 02:00:00:00:00:00 nud permanent`)
    return () => neighbours.forEach((neighbour) => ip(`-netns ${this.id} neighbour del ${neighbour}`))
  }

  /** A path below its /var/lib/coterie, as the trial sees it. */
  pathOf(path: string): string {
    return join(this.#disk, "lib/coterie", path)
  }

  pidOf(program: "agent" | "forwarder"): number | undefined {
    const pattern = program === "agent" ? /^(?!nsenter).*\bagent\b.-c/s : /^coterie-forwarder/
    return this.#eachProcess((pid) =>
      pattern.test(fs.readFileSync(`/proc/${pid}/cmdline`, "utf8")) ? [Number(pid)] : []
    )[0]
  }

  /** The replicas that run now. */
  get replicas(): ReadonlyArray<Running> {
    // The command line of a process that waits for its disk may not be readable until the disk is back.
    if (!this.hasStalledDisk) this.#replicas = this.#eachProcess((pid) => this.#replicaOf(pid))
    return this.#replicas
  }

  #eachProcess<A>(read: (pid: string) => ReadonlyArray<A>): ReadonlyArray<A> {
    return this.#pids().flatMap((pid) => {
      try {
        return read(pid)
      } catch {
        return [] // It has just ended.
      }
    })
  }

  #replicaOf(pid: string): ReadonlyArray<Running> {
    const command = fs.readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0")
    if (!/(etcd|rqlited)$/.test(command[0] ?? "")) return []
    const flag = (pattern: RegExp) => command.flatMap((word) => pattern.exec(word)?.[1] ?? [])[0]
    const name = flag(/^-+(?:name|node-id)=(.+)/)
    const address = flag(/^-+(?:listen-client-urls=https:\/\/|http-addr=)(.+)/)
    if (name === undefined || address === undefined) return []
    const directory = fs.readlinkSync(`/proc/${pid}/cwd`)
    const group = /\bt\d+\b/.exec(directory)?.[0] ?? ""
    const home = directory.replace(dataDirectory, this.#hasOneDisk ? this.pathOf("replicas") : join(this.#disk, "data"))
    return [{ group, name, url: `https://${address}`, peerAddress: "", pid: Number(pid), command, home }]
  }

  /** Those that are in its network namespace. */
  #pids(): ReadonlyArray<string> {
    const own = `net:[${fs.statSync(`/run/netns/${this.id}`).ino}]`
    return fs.readdirSync("/proc").filter((pid) => {
      try {
        return /^\d/.test(pid) && fs.readlinkSync(`/proc/${pid}/ns/net`) === own
      } catch {
        return false
      }
    })
  }

  #inside(words: ReadonlyArray<string>): readonly [string, ...ReadonlyArray<string>] {
    const at = `/proc/${this.#power.pid}/ns`
    return ["nsenter", `--net=${at}/net`, `--mount=${at}/mnt`, `--pid=${at}/pid_for_children`, ...words]
  }

  #run(words: ReadonlyArray<string>, timeout: number = 120_000): Promise<Outcome> {
    const [program, ...rest] = this.#inside(words)
    const env = { ...process.env, ...this.#variables }
    return new Promise((resolve) => {
      execFile(program, rest, { env, timeout }, (error, stdout, stderr) =>
        resolve({
          code: error === null ? 0 : (error.code ?? error.signal),
          output: `${stderr}${stdout}`.trim()
        })
      )
    })
  }
}
