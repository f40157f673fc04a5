/**
 * Valkey's replacement: each primary has a new replica, and is decommissioned under a writer while the leading agent is
 * killed.
 */
import { type EngineNode, startValkeyCluster, startWriter } from "@coterie/tools-engines"
import { Effect } from "effect"

import { until } from "../harness/waiting.ts"
import { makeAgents } from "./Agents.ts"
import type { ReplaceReport } from "./replaceAll.ts"

const addressOf = ({ ports }: EngineNode) => `127.0.0.1:${ports["client"]}`

/**
 * The plain transfers are a `CLUSTER FAILOVER` in each shard, after which the first replicas are the primaries that
 * leave.
 */
export const replacePrimaries = Effect.fnUntraced(function* (program: string) {
  const cluster = yield* startValkeyCluster({ replicasPerPrimary: 1, nodeTimeout: "15 seconds" })
  const { primaries: staying, replicas: leaving } = cluster
  const written = {
    engine: "valkey",
    nodes: new Map([...leaving, ...staying].map((node) => [node.id, node]))
  } as const
  const agents = yield* makeAgents(program, cluster.directory)
  const ids = yield* Effect.promise(() => agents.start(staying.map(addressOf)[0] ?? ""))
  const agentOf = (node: EngineNode) => [...ids].find(([url]) => url.endsWith(addressOf(node)))?.[1] ?? ""

  const baseline = yield* startWriter(written)
  for (const replica of leaving) {
    yield* cluster.command(replica, "CLUSTER", "FAILOVER")
    const role = Effect.delay(cluster.command(replica, "ROLE"), "1 second")
    yield* Effect.timeout(Effect.repeat(role, { until: (reply) => String(reply).startsWith("master") }), "1 minute")
  }
  const transfers = yield* baseline.stop

  const writer = yield* startWriter(written)
  const startedMillis = performance.now()
  for (const node of leaving) {
    const id = agentOf(node)
    yield* Effect.promise(async () => {
      // Refused until the former primary is in sync again.
      await until(
        `${id} to pass the check`,
        async () => (await agents.begin(`decommission ${id} --dry-run`).ended()) === "exit code 0"
      )
      await agents.run(`decommission ${id} --detach`)
      await agents.killLeader()
      await agents.run(`decommission ${id}`)
      await agents.ended(id)
    })
    yield* node.stop
  }
  const seconds = (performance.now() - startedMillis) / 1000
  const report: ReplaceReport = { transfers, seconds, replacements: yield* writer.stop }
  yield* Effect.promise(() => agents.settled(staying.map(agentOf)))
  return { ...report, agents: yield* Effect.promise(() => agents.report()) }
})
