/** Three agents beside a Valkey Cluster of three primaries with a replica each. */
import { type EngineNode, startValkeyCluster, type ValkeyCluster } from "@coterie/tools-engines"
import { Effect, Schedule } from "effect"

import { type Agent, startAgents } from "../harness/Agent.ts"
import { onLoopback } from "../harness/clusterOf.ts"
import { logDirectory } from "../harness/directories.ts"
import { makeLauncher } from "../harness/Launcher.ts"
import { waitUntil } from "../harness/waiting.ts"
import { awaitRecovery, type Cluster, during, type Fault } from "./Scenario.ts"

/** Starts the cluster; it ends with the scope. */
export const startSlots = Effect.fnUntraced(function* (bin: string) {
  const cluster = yield* startValkeyCluster({
    replicasPerPrimary: 1,
    // Longer than a restart, so that every primary stays one. From 10 s on, the agent refuses to move slots.
    nodeTimeout: "9 seconds",
    startTimeoutMillis: 120_000,
    extraConfiguration: () => "user coterie on >secret +@all\ncluster-slot-stats-enabled yes"
  })
  const { primaries, replicas } = cluster
  const places = yield* onLoopback(
    primaries.map(({ ports: { client } }, index) => ({
      id: `n${index + 1}`,
      settings: {
        backend: {
          kind: "valkey",
          url: `valkey://127.0.0.1:${client}`,
          username: "coterie",
          password: "secret"
        },
        rebalancer: { interval: "10s" }
      }
    }))
  )
  const agents = yield* startAgents(yield* makeLauncher(bin, yield* logDirectory("alerts")), places)
  const restartInTurn = Effect.forEach(agents, (each, index) =>
    Effect.all([each.stop, replicas[index]?.restart ?? Effect.void, each.start(), awaitRecovery(each)])
  )
  return {
    targets: places.map(({ ops }) => ops),
    rollingRestart: Effect.as(Effect.orDie(restartInTurn), []),
    faults: faultsOf(cluster, agents)
  } satisfies Cluster
})

const faultsOf = (cluster: ValkeyCluster, agents: ReadonlyArray<Agent>): ReadonlyArray<Fault> => {
  const { command, primaries, replicas } = cluster
  const [agent] = agents
  const [first, second] = primaries
  const [replica] = replicas
  if (!agent || !first || !second || !replica) throw new Error("the trial needs three shards")

  const setRights = (rule: string) =>
    Effect.forEach([...primaries, ...replicas], (server) => command(server, "ACL", "SETUSER", "coterie", rule))
  const openSlot = Effect.flatMap(command(second, "CLUSTER", "MYID"), (id) =>
    command(first, "CLUSTER", "SETSLOT", "0", "MIGRATING", String(id))
  )
  return [
    {
      name: "a slot is left open",
      alerts: ["CoterieSlotMovesBlocked", "CoterieEngineAtRisk"],
      cause: during(openSlot, command(first, "CLUSTER", "SETSLOT", "0", "STABLE"))
    },
    {
      name: "the agents' user loses its rights",
      alerts: ["CoterieValkeyUnreachable"],
      cause: during(setRights("-@all"), setRights("+@all"))
    },
    {
      name: "a replica is killed",
      alerts: ["CoterieValkeyServerDown"],
      cause: during(replica.kill, replica.restart)
    },
    {
      name: "a primary and its replica are killed",
      alerts: ["CoterieSlotsUnserved", "CoterieEngineOutage"],
      isQuick: true,
      cause: during(
        Effect.all([replica.kill, first.kill]),
        Effect.all([first.restart, replica.restart], { concurrency: 2 })
      )
    },
    {
      name: "one primary gets all writes",
      alerts: ["CoterieSlotsUneven"],
      cause: Effect.andThen(writeOnlyTo(first, cluster), during(Effect.void, applyPlan(agent)))
    }
  ]
}

/** Writes keys of the first third of the slots until the scope closes. A key that has moved away is skipped. */
const writeOnlyTo = Effect.fnUntraced(function* (server: EngineNode, { command }: ValkeyCluster) {
  const keys = yield* Effect.filter(
    Array.from({ length: 300 }, (_, index) => `key${index}`),
    (key) => Effect.map(command(server, "CLUSTER", "KEYSLOT", key), (slot) => Number(slot) < 5000)
  )
  const write = Effect.forEach(keys, (key) => Effect.exit(command(server, "SET", key, "x".repeat(1000))), {
    concurrency: "unbounded"
  })
  yield* Effect.forkScoped(Effect.repeat(write, Schedule.spaced("200 millis")))
})

/** What `coterie rebalance apply` does. */
const applyPlan = ({ ask }: Agent) =>
  Effect.andThen(
    waitUntil("a plan is accepted", async () => {
      const { plan } = JSON.parse((await ask("/v1/balance")).body) as { plan: string }
      return (await ask("/v1/balance/run", { method: "POST", body: JSON.stringify({ plan }) })).status === 202
    }),
    waitUntil("the slots have moved", async () => !(await ask("/v1/balance/run")).body.includes('"running"'))
  )
