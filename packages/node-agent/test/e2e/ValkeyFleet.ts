/** Real agents beside a real Valkey or Redis Cluster, logged in with no more rights than the manual names. */
import { execFile } from "node:child_process"
import { dirname } from "node:path"
import { promisify } from "node:util"

import {
  type EngineNode,
  locateCompanion,
  requireEngine,
  startRedis8Cluster,
  startValkeyCluster
} from "@coterie/tools-engines"
import { assert } from "@effect/vitest"
import { Effect } from "effect"

import { newSwimKey } from "../../src/config/sections/swimKey.ts"
import { ValkeyStoreReport } from "../../src/features/slots/engineApi.ts"
import { StatusReport } from "../builtIn.ts"
import { agreedLeader } from "./AgentCluster.ts"
import { agentConfig, configFile, eventually, freePorts, run, type RunningAgent, startAgent } from "./AgentProcess.ts"

/** The two makes of server. */
export const makes = [
  {
    engine: "valkey",
    client: "valkey-cli",
    start: startValkeyCluster,
    moving: "+cluster|getslotmigrations +cluster|migrateslots"
  },
  { engine: "redis8", client: "redis-cli", start: startRedis8Cluster, moving: "+cluster|migration" }
].map((make) => Object.assign(make, requireEngine(make.engine, `agents beside a cluster of ${make.engine}`)))

const reading = "+info +config|get +cluster|shards +cluster|nodes +cluster|info +cluster|slot-stats"

type Mode = "advise" | "act"

/** Where clients reach a server. */
export const addressOf = ({ ports }: EngineNode) => `127.0.0.1:${ports["client"]}`

/** Waits until the condition holds for what is read. */
export const until = <A>(read: () => Promise<A>, holds: (value: A) => boolean) =>
  Effect.promise(() => eventually(read, holds))

/**
 * Three primaries with a replica each, and an agent for each server in `beside`; servers count from 0, primaries first.
 * All share one host, and no agent's `backend.url` is the address that its server announces.
 */
export const startFleet = Effect.fn(function* (
  make: (typeof makes)[number],
  { beside, mode }: { readonly beside: ReadonlyArray<number>; readonly mode: Mode | ReadonlyArray<Mode> }
) {
  const cluster = yield* make.start({
    replicasPerPrimary: 1,
    extraConfiguration: () => `user coterie on >secret ${reading} ${make.moving}\ncluster-slot-stats-enabled yes`
  })
  const servers = [...cluster.primaries, ...cluster.replicas]
  const agents = yield* Effect.promise(async () => {
    const keys = await configFile(`${newSwimKey()}\n`)
    const ports = await freePorts(beside.length)
    const peers = ports.map((port, index) => `{ id: n${index + 1}, address: "http://127.0.0.1:${port}" }`)
    const started = beside.map(async (server, index) => {
      const settings = `
membership: { interval: 500ms, deadAfter: 6s, keys_file: "${keys}", peers: [${peers.join(", ")}] }
election: { lease: 6s }
backend: { kind: valkey, url: "valkey://localhost:${servers[server]?.ports["client"]}", username: coterie, password: secret }
rebalancer: { mode: ${typeof mode === "string" ? mode : mode[index]}, interval: 2s }`
      const id = `n${index + 1}`
      return [
        id,
        await startAgent(agentConfig(id, settings, ports[index]), { COTERIE_NODE__ZONE: `z${index + 1}` })
      ] as const
    })
    return new Map(await Promise.all(started))
  })
  yield* Effect.promise(() => agreedLeader(agents))
  const agent = (id: string): RunningAgent => agents.get(id) ?? assert.fail(`no agent ${id}`)
  const at = (id: string) => ({
    coterie: (...args: ReadonlyArray<string>) => Effect.promise(() => run([...args, "--endpoint", agent(id).url])),
    status: () => agent(id).read(StatusReport, "/v1/status"),
    shards: async () => (await agent(id).read(ValkeyStoreReport, "/v1/store")).valkey?.shards ?? []
  })
  yield* until(at("n1").shards, (shards) => {
    const rows = shards.flatMap((shard) => shard.servers)
    return (
      rows.flatMap((row) => row.agents).length === beside.length &&
      rows.filter((row) => row.replicating === true).length === 3 &&
      shards.length === 3
    )
  })
  /** Runs the command at the end of a sentence, as an operator would paste it. */
  const follow = (sentence = "") =>
    Effect.promise(() =>
      promisify(execFile)("/bin/sh", ["-c", sentence.slice(sentence.indexOf(make.client))], {
        env: { PATH: dirname(locateCompanion(make.engine, make.client) ?? "") }
      })
    )
  return { cluster, servers, agents, agent, at, follow }
})
