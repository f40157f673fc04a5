/**
 * `examples/platform.ts` on the nodes of a WAN. Its etcd groups begin on the first three nodes, and the other nodes
 * join later.
 */
import { execFile } from "node:child_process"
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import { parseArgs, promisify } from "node:util"

import { pollUntil } from "@coterie/tools-engines"
import { startWan, type Wan, type WanNode } from "@coterie/tools-wan"
import { Effect } from "effect"

import { clusterOf } from "../harness/clusterOf.ts"
import { Launcher } from "../harness/Launcher.ts"
import type { Program } from "../harness/Program.ts"
import { engines } from "../replicas/engines.ts"

/** What the trials read of `GET /v1/replicas`. */
export interface Report {
  readonly groups: ReadonlyArray<{
    readonly group: string
    readonly state: string
    readonly replicas: ReadonlyArray<{ readonly node?: string; readonly role: string; readonly url?: string }>
  }>
  readonly moves: ReadonlyArray<object>
  readonly planned: ReadonlyArray<object>
}

export const firstNodes = [0, 1, 2]

export const idOf = (node: number): string => `n${node + 1}`

const addressesOf = ({ address, index }: WanNode) => ({
  id: idOf(index),
  ops: `${address}:7480`,
  peer: `${address}:7481`
})

/** Its agents and replicas end with the WAN. */
export class Platform {
  /** It has a directory and a log for each node. */
  readonly directory = mkdtempSync(join(tmpdir(), "coterie-joins-"))
  readonly #configOf: ReturnType<typeof clusterOf>
  readonly #agents = new Map<number, Program>()
  readonly #wan: Wan
  readonly #launcher: Launcher

  constructor(wan: Wan, program: string) {
    this.#wan = wan
    this.#launcher = new Launcher(resolve(program), this.directory)
    const peers = firstNodes.map((node) => addressesOf(wan.node(node)))
    this.#configOf = clusterOf(peers, "swim")
  }

  /** Starts the first nodes, and waits until the groups are whole. */
  async bootstrap(groups: ReadonlyArray<string>, wrapper: ReadonlyArray<string> = []): Promise<Report> {
    for (const [index, group] of groups.entries()) this.#install(group, 7484 + 2 * index)
    const tenants = groups.map((group) => ({ group, replicas: firstNodes.length }))
    writeFileSync(join(this.directory, "tenants.json"), JSON.stringify(tenants))
    for (const node of firstNodes) this.start(node, wrapper)
    return this.restWith(firstNodes.length)
  }

  /** `wrapper` is a command that runs the agent's command. It gets the node's id first. */
  start(node: number, wrapper: ReadonlyArray<string> = []): void {
    const { directory } = this
    const id = idOf(node)
    const place = this.#wan.node(node)
    const config = this.#configOf(addressesOf(place), {
      node: { stateFolder: id },
      api: { allowPlaintext: true },
      backend: { kind: "etcd" },
      replicas: { mode: "act", interval: "2s", movesPerNode: 4 },
      locality: { mode: "act", interval: "2s", persistence: "2s", settle: "2s", cooldown: "5s" }
    })
    mkdirSync(join(directory, id), { recursive: true })
    const within = wrapper.length === 0 ? [] : [...wrapper, id]
    this.#agents.set(node, this.#launcher.agent(id, config, { directory, namespace: place.namespace, within }))
  }

  /** The node's directory as its running agent sees it, mounts included. */
  homeOf(node: number): string {
    return `/proc/${this.#agents.get(node)?.pid}/cwd/${idOf(node)}`
  }

  /** Sends a request from the first node. */
  curl(...words: ReadonlyArray<string>): Promise<string> {
    return this.#run("curl", "-sf", "--noproxy", "*", "-m", "10", ...words)
  }

  /** Runs a command of the agent on the first node. */
  ask(...words: ReadonlyArray<string>): Promise<string> {
    return this.#run(...this.#launcher.words, ...words, `--endpoint=${this.#endpoint}`)
  }

  /** Waits until so many nodes have replicas, every group is whole, and no move is running or planned. */
  async restWith(nodes: number): Promise<Report> {
    let report: Report = { groups: [], moves: [], planned: [] }
    const look = async () => {
      report = JSON.parse(await this.curl(`${this.#endpoint}/v1/replicas`)) as Report
      const { groups, moves, planned } = report
      const used = new Set(groups.flatMap(({ replicas }) => replicas.map(({ node }) => node)))
      const isDone = moves.length + planned.length === 0 && groups.every(({ state }) => state === "ok")
      return isDone && used.size === nodes ? undefined : JSON.stringify(report)
    }
    await pollUntil(look, { timeoutMillis: 180_000, intervalMillis: 1000 })
    return report
  }

  get #endpoint(): string {
    return `http://${this.#wan.node(0).address}:7480`
  }

  async #run(...words: ReadonlyArray<string>): Promise<string> {
    const [command, ...prefix] = this.#wan.node(0).execPrefix
    return (await promisify(execFile)(command, [...prefix, ...words])).stdout
  }

  /** Writes the first voters as the example records them. They start with their agents. */
  #install(group: string, port: number): void {
    const voters = firstNodes.map((node) => {
      const { address } = this.#wan.node(node)
      return {
        group,
        name: idOf(node),
        url: `http://${address}:${port}`,
        peerAddress: `${address}:${port + 1}`
      }
    })
    for (const voter of voters) {
      const home = join(this.directory, voter.name)
      const command = engines.etcd.bootstrap(voter, voters, []).split(/\s+/)
      mkdirSync(home, { recursive: true })
      appendFileSync(join(home, "ports"), `${group}@${voter.name}\n`)
      writeFileSync(join(home, `${group}@${voter.name}.replica`), JSON.stringify({ ...voter, command }))
    }
  }
}

/**
 * Runs a trial that returns its broken demands, and ends the process. `--program` names the platform example of another
 * checkout.
 */
export const runTrial = async (
  rttMillis: ReadonlyArray<ReadonlyArray<number>>,
  trial: (platform: Platform) => Promise<ReadonlyArray<string>>
): Promise<never> => {
  const { values } = parseArgs({ options: { program: { type: "string", default: "examples/platform.ts" } } })
  const { broken, directory } = await Effect.runPromise(
    Effect.scoped(
      Effect.flatMap(startWan({ nodes: rttMillis.length, rttMillis }), (wan) =>
        Effect.promise(async () => {
          const platform = new Platform(wan, values.program)
          console.log(`the logs are in ${platform.directory} until the trial has passed`)
          return { broken: await trial(platform), directory: platform.directory }
        })
      )
    )
  )
  console.log(broken.map((demand) => `FAILED: ${demand}`).join("\n") || "ok")
  if (broken.length === 0) rmSync(directory, { recursive: true })
  return process.exit(broken.length === 0 ? 0 : 1)
}
