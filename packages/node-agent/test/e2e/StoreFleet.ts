/** Real agents beside the nodes of a real engine, whom a test hurts and heals. */
import { mkdtemp, rm, writeFile } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"

import type { EngineNode } from "@coterie/tools-engines"

import { newSwimKey } from "../../src/config/sections/swimKey.ts"
import { StatusReport } from "../builtIn.ts"
import { freePorts, type RunningAgent, startAgent } from "./AgentProcess.ts"
import { lifetimeNow } from "./lifetime.ts"

/** What is different about an agent that is configured wrongly. */
export interface AgentChange {
  readonly id?: string
  /** The section `backend`. */
  readonly backend?: string
  /** It has a key of its own. */
  readonly isStranger?: boolean
}

/** Agents by the names of the engine nodes beside them. */
export interface StoreFleet {
  readonly agents: ReadonlyMap<string, RunningAgent>
  /** Starts the agent beside a node as it should be, or changed; kills the one that runs there. */
  readonly start: (node: string, change?: AgentChange) => Promise<void>
  /** Kills the agent. */
  readonly kill: (node: string) => Promise<void>
  /** What the agent beside a node says. */
  readonly statusOf: (node: string) => Promise<StatusReport>
}

/** Starts an agent beside each node; `backend` writes the section of that name. */
export const startStoreFleet = async (
  nodes: ReadonlyArray<EngineNode>,
  backend: (node: EngineNode) => string
): Promise<StoreFleet> => {
  const atEnd = lifetimeNow()
  const folder = await mkdtemp(join(tmpdir(), "coterie-store-"))
  atEnd(() => rm(folder, { recursive: true, force: true }))
  const keysFile = join(folder, "swim.keys")
  const strangeKeysFile = join(folder, "strange.keys")
  for (const file of [keysFile, strangeKeysFile]) await writeFile(file, `${newSwimKey()}\n`, { mode: 0o600 })
  const ports = await freePorts(nodes.length)
  const agents = new Map<string, RunningAgent>()

  const kill = async (name: string) => {
    const agent = agents.get(name)
    agents.delete(name)
    agent?.child.kill("SIGKILL")
    await agent?.ended
  }
  const start = async (name: string, { backend: changed, id = name, isStranger = false }: AgentChange = {}) => {
    await kill(name)
    const index = nodes.findIndex((node) => node.id === name)
    const node = nodes[index]
    if (node === undefined) throw new Error(`no node ${name}`)
    // An agent lists itself by the name that it has.
    const peers = nodes
      .map((peer, at) => `{ id: ${at === index ? id : peer.id}, address: "127.0.0.1:${ports[at]}" }`)
      .join(", ")
    const configuration = `
cluster: e2e
node: { id: ${id}, stateFolder: "${folder}/state" }
api: { ops: "127.0.0.1:0" }
peer: { listen: "127.0.0.1:${ports[index]}" }
membership:
  { interval: 500ms, deadAfter: 3s, profile: local, keys_file: "${isStranger ? strangeKeysFile : keysFile}", peers: [${peers}] }
backend: ${changed ?? backend(node)}
drain: { readinessDelay: 0s, deadline: 10s }
`
    agents.set(name, await startAgent(configuration, {}, atEnd))
  }
  await Promise.all(nodes.map(({ id }) => start(id)))
  return {
    agents,
    kill,
    start,
    statusOf: (node) =>
      agents.get(node)?.read(StatusReport, "/v1/status") ?? Promise.reject(new Error(`no agent beside ${node}`))
  }
}
