/**
 * Three agents that place primaries, each on the host of one of the first primaries. The trial knows them only by their
 * HTTP API.
 */
import { join } from "node:path"

import { pollUntil } from "@coterie/tools-engines"
import { Effect, Schema, type Scope } from "effect"

import { type Agent, startAgents } from "../../harness/Agent.ts"
import { onLoopback } from "../../harness/clusterOf.ts"
import { makeLauncher } from "../../harness/Launcher.ts"
import type { History } from "./core/History.ts"
import type { Setup } from "./core/script.ts"
import { agentLogin, hostAddress, type Node, type Servers } from "./Servers.ts"

const agentCount = 3

/** Bound for a busy machine; an idle one takes a few seconds. */
const patience = { timeoutMillis: 90_000, intervalMillis: 200 }

const Status = Schema.Struct({
  status: Schema.String,
  problems: Schema.Array(Schema.String),
  election: Schema.Struct({ isLeader: Schema.Boolean })
})

const Changes = Schema.Struct({
  changes: Schema.Array(
    Schema.Struct({
      group: Schema.optional(Schema.String),
      to: Schema.String,
      cause: Schema.optional(Schema.Struct({ kind: Schema.String }))
    })
  )
})

/** Starts the agents and waits until one leads. They are killed with the scope; their logs lie beside the servers'. */
export const startChaosAgents = Effect.fnUntraced(function* (
  program: string,
  { directory, nodes }: Servers,
  { preferredZone, zones }: Setup
): Effect.fn.Return<Agents, never, Scope.Scope> {
  const launcher = yield* makeLauncher(program, directory)
  const servers = nodes.slice(0, agentCount)
  const places = servers.map((server, index) => ({
    id: `a${index}`,
    host: hostAddress(server.host),
    settings: {
      node: { zone: zones[server.host], stateFolder: join(directory, "data", "agents") },
      backend: { kind: "valkey", url: `valkey://${server.address}`, ...agentLogin },
      rebalancer: { mode: "act", interval: "1s" },
      primaries: { mode: "act", cooldown: "1s", preferredZone }
    }
  }))
  const agents = new Agents(yield* startAgents(launcher, yield* onLoopback(places)), servers)
  yield* Effect.promise(() => agents.leader())
  return agents
})

/** Running agents. */
export class Agents {
  readonly #all: ReadonlyArray<Agent>
  /** The server of each agent. */
  readonly #servers: ReadonlyArray<Node>
  #orders = 0

  constructor(all: ReadonlyArray<Agent>, servers: ReadonlyArray<Node>) {
    this.#all = all
    this.#servers = servers
  }

  /** The id of the agent whose `backend.url` names the server, if there is one. */
  beside(server: Node): string | undefined {
    return this.#all[this.#servers.indexOf(server)]?.id
  }

  /** The problems in the status of each agent. */
  async problems(): Promise<ReadonlyArray<ReadonlyArray<string>>> {
    return (await Promise.all(this.#all.map(statusOf))).map(({ problems }) => problems)
  }

  /**
   * Gives an order, each time to another agent, and repeats it while no leader answers. Returns the refusal, if there
   * is one.
   */
  async order(method: "POST" | "DELETE", path: string, json?: unknown): Promise<string | undefined> {
    const running = this.#all.filter(({ process }) => process.exit === undefined)
    const { ask } = running[this.#orders++ % running.length] as Agent
    let refusal: string | undefined
    await pollUntil(async () => {
      const { body, status } = await ask(path, { method, ...(json !== undefined && { body: JSON.stringify(json) }) })
      refusal = status < 300 ? undefined : `${status} ${body}`
      return status >= 500 ? `${method} ${path}: ${refusal}` : undefined
    }, patience)
    return refusal
  }

  /** The failovers in the agents' history. */
  async failovers(): Promise<History["recorded"]> {
    const body = await (this.#all[0] as Agent).get("/v1/history?limit=1000")
    return Schema.decodeUnknownSync(Changes)(JSON.parse(body))
      .changes.filter(({ group }) => group !== undefined)
      .map(({ cause, to }) => ({ address: to, cause: cause?.kind }))
  }

  /** Kills the agent on the host with SIGKILL, if there is one. */
  async kill(host: number): Promise<void> {
    await this.#all.find((_, index) => this.#servers[index]?.host === host)?.process.kill()
  }

  /** Starts that agent again, and waits until an agent leads. */
  async restart(host: number): Promise<void> {
    this.#all.find((_, index) => this.#servers[index]?.host === host)?.process.start()
    await this.leader()
  }

  /** Kills the leader with SIGKILL, starts it again, and waits until an agent leads. Returns the id of the killed agent. */
  async killLeader(): Promise<string> {
    const { id, process } = await this.leader()
    await process.kill()
    process.start()
    await this.leader()
    return id
  }

  /** Waits until all agents have started and one leads. */
  async leader(): Promise<Agent> {
    let leader: Agent | undefined
    await pollUntil(async () => {
      if (this.#all.some(({ process }) => process.exit !== undefined)) return undefined
      const statuses = await Promise.all(this.#all.map(statusOf))
      leader = this.#all[statuses.findIndex(({ election }) => election.isLeader)]
      if (statuses.some(({ status }) => status === "starting")) return "an agent is starting"
      return leader === undefined ? "no agent leads" : undefined
    }, patience)
    // Rejects with the last words of an agent that has ended.
    await this.problems()
    return leader as Agent
  }
}

const statusOf = async ({ ask, id, process }: Agent): Promise<typeof Status.Type> => {
  if (process.exit !== undefined) throw new Error(`agent ${id} ended with ${process.exit}: ${process.logTail(5)}`)
  const { body } = await ask("/v1/status")
  return Schema.decodeUnknownSync(Status)(JSON.parse(body))
}
