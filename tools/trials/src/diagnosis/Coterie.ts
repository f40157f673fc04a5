/** Coterie as an operator meets it: `coterie check`, agents with their `/v1/status`, and `coterie ok-to-stop`. */
import { writeFileSync } from "node:fs"
import { join } from "node:path"

import type { Finding } from "@coterie/election"
import { httpAnswer } from "@coterie/tools-engines"

import { clusterOf } from "../harness/clusterOf.ts"
import { Launcher } from "../harness/Launcher.ts"
import { runCommand } from "../harness/runCommand.ts"
import type { Look, Stop } from "./core/History.ts"
import type { Engine, Servers, Way } from "./Engine.ts"
import { password, type Server } from "./Server.ts"

/** What Coterie said, with the trial's names for members. */
export interface Verdict extends Pick<Look, "findings" | "isOk" | "said" | "unchecked"> {
  readonly stop: Pick<Stop, "answer" | "said">
}

interface StopReport {
  readonly isOk: boolean
  readonly members: ReadonlyArray<string>
  readonly reasons: ReadonlyArray<string>
}

/** The fields that the trial reads of the three reports. Release 0.1 has only the first two. */
interface Report extends Partial<StopReport> {
  readonly status?: string
  readonly problems?: ReadonlyArray<string>
  readonly findings?: ReadonlyArray<Finding>
  readonly unchecked?: Look["unchecked"]
  readonly okToStop?: StopReport
}

const opsAddress = (index: number) => `127.0.0.1:${7480 + 10 * index}`
const addressesOf = (index: number) => ({
  id: `a${index + 1}`,
  ops: opsAddress(index),
  peer: `127.0.0.1:${7481 + 10 * index}`
})

/** The `coterie` program, for one cluster. */
export class Coterie {
  readonly #launcher: Launcher
  readonly #engine: Engine
  readonly #servers: Servers
  readonly #folder: string
  readonly #passwordFile: string

  constructor(program: string, engine: Engine, servers: Servers, folder: string) {
    this.#launcher = new Launcher(program, folder)
    this.#engine = engine
    this.#servers = servers
    this.#folder = folder
    this.#passwordFile = join(folder, "password")
    writeFileSync(this.#passwordFile, password, { mode: 0o600 })
  }

  /** Starts an agent beside each of these servers. The trial asks the first. */
  startAgents(beside: ReadonlyArray<Server>): void {
    const { kind, login } = this.#engine
    const configOf = clusterOf(beside.map((_, index) => addressesOf(index)))
    const stateFolder = join(this.#folder, "data", "agents")
    for (const [index, server] of beside.entries()) {
      const config = configOf(addressesOf(index), {
        node: { stateFolder, ...(beside.length > 1 && { zone: server.zone }) },
        backend: {
          kind,
          url: this.#urlOf(server),
          ...(login !== "none" && { username: "coterie", password }),
          ...(login === "system" && { system: { username: "sys", password } }),
          ...(server.tls !== undefined && { tls: { ca: server.tls.certificate } })
        }
      })
      this.#launcher.agent(config.node.id, config)
    }
  }

  async status(): Promise<Verdict> {
    const answer = httpAnswer(`http://${opsAddress(0)}/v1/status`, { timeoutMillis: 15_000 })
    return this.#read(await answer.then(({ body }) => body, String))
  }

  check(entry: Server, without: ReadonlyArray<Server>): Promise<Verdict> {
    return this.#run([...this.#checkAt(entry, {}), ...without.flatMap((server) => ["--without", this.nameOf(server)])])
  }

  save(entry: Server, file: string, way: Way): Promise<Verdict> {
    return this.#run([...this.#checkAt(entry, way), "--save", file], way.within)
  }

  okToStop(selection: ReadonlyArray<string>): Promise<Verdict> {
    return this.#run(["ok-to-stop", ...selection, "--endpoint", opsAddress(0)])
  }

  /** What Coterie calls the server. */
  nameOf({ address, name }: Server): string {
    return this.#engine.isNamedByAddress === true ? address : name
  }

  #checkAt({ address, tls }: Server, way: Way): ReadonlyArray<string> {
    const { login } = this.#engine
    const usual = [
      ...(login === "none" ? [] : ["--username", "coterie", "--password-file", this.#passwordFile]),
      ...(login === "system" ? ["--system-username", "sys", "--system-password-file", this.#passwordFile] : [])
    ]
    return [
      "check",
      this.#urlOf({ address: way.address ?? address, tls }),
      ...(way.login ?? usual),
      ...(tls === undefined ? [] : ["--tls-ca", tls.certificate])
    ]
  }

  #urlOf({ address, tls }: Pick<Server, "address" | "tls">): string {
    return `${this.#engine.schemes[tls === undefined ? 0 : 1]}://${address}`
  }

  async #run(words: ReadonlyArray<string>, within: ReadonlyArray<string> = []): Promise<Verdict> {
    const { code, stderr, stdout } = await runCommand([...within, ...this.#launcher.words, ...words, "--json"])
    const isReport = stdout.startsWith("{") && !stdout.includes('"error/v1"')
    return this.#read(isReport ? stdout : `exit code ${code}: ${stderr.trim()}`)
  }

  #read(text: string): Verdict {
    const report = (text.startsWith("{") ? JSON.parse(text) : {}) as Report
    const ours = (names: ReadonlyArray<string>) =>
      names.map((given) => this.#servers.find(({ aliases }) => aliases.includes(given))?.name ?? given)
    const { isOk, members = [], reasons } = report.okToStop ?? report
    return {
      isOk: report.status === "ok",
      findings: (report.findings ?? []).map((finding) => Object.assign(finding, { members: ours(finding.members) })),
      unchecked: report.unchecked,
      said: report.problems?.join(" | ") ?? text,
      stop: {
        answer: isOk === undefined ? undefined : { isOk, members: ours(members) },
        said: reasons?.join(" | ") ?? text.slice(0, 200)
      }
    }
  }
}
