/** Three agents beside rqlite, on a network whose links the trial slows down. */
import { askWith, rqliteClient, startRqliteCluster } from "@coterie/tools-engines"
import { startWan, type Wan } from "@coterie/tools-wan"
import { Effect, Schedule } from "effect"

import { type Agent, startAgents } from "../harness/Agent.ts"
import { onWan } from "../harness/clusterOf.ts"
import { logDirectory } from "../harness/directories.ts"
import { makeLauncher } from "../harness/Launcher.ts"
import { placements } from "../harness/placements.ts"
import { waitUntil } from "../harness/waiting.ts"
import { readThroughHaproxy } from "./readThroughHaproxy.ts"
import { awaitRecovery, type Cluster, during, type Fault } from "./Scenario.ts"

const settings = {
  backend: { kind: "rqlite", url: "http://127.0.0.1:4001" },
  locality: { interval: "2s" },
  reads: { enabled: true }
}

/** Starts the cluster; it ends with the scope. */
export const startLeaders = Effect.fnUntraced(function* (bin: string) {
  const wan = yield* startWan({ nodes: 3, rttMillis: 0 })
  const { nodes } = yield* startRqliteCluster({ placements: placements(wan), startTimeoutMillis: 120_000 })
  const places = wan.nodes.map((node) => Object.assign(onWan(node), { settings }))
  const agents = yield* startAgents(yield* makeLauncher(bin, yield* logDirectory("alerts")), places)
  const [n1, n2, n3] = agents
  const [e1, e2, e3] = nodes
  if (!n1 || !n2 || !n3 || !e1 || !e2 || !e3) return yield* Effect.die("the trial needs three nodes")

  const lead = (to: string) =>
    waitUntil(`${to} leads the group`, async () => {
      const body = JSON.stringify({ to })
      await n1.ask("/v1/groups/default/transfer", { method: "POST", body })
      return (await rqliteClient(askWith()).status(e1.url)).leader === to
    })
  const restartInTurn = Effect.forEach(agents, (agent, index) =>
    Effect.all([agent.stop, nodes[index]?.restart ?? Effect.void, agent.start(), awaitRecovery(agent)])
  ).pipe(Effect.orDie)

  const faults: ReadonlyArray<Fault> = [
    {
      name: "an engine node is killed",
      alerts: ["CoterieEngineDown", "CoterieQuorumAtRisk", "CoterieReplicaBehind", "CoterieDegraded"],
      isQuick: true,
      cause: during(e3.kill, e3.restart)
    },
    {
      name: "two engine nodes are killed",
      alerts: ["CoterieGroupWithoutLeader"],
      cause: during(Effect.all([e2.kill, e3.kill]), Effect.all([e2.restart, e3.restart], { concurrency: 2 }))
    },
    {
      name: "the leader changes again and again",
      alerts: ["CoterieLeaderFlapping"],
      cause: repeatedly(Effect.forEach(["n1", "n2"], (to) => Effect.delay(lead(to), "3 seconds")))
    },
    {
      name: "the leader is 80 ms from the others",
      alerts: ["CoterieLeaderFarAway"],
      cause: Effect.andThen(lead("n1"), during(delayFirstNode(wan, 40), delayFirstNode(wan, 0)))
    },
    {
      name: "the leader's node is drained in mode advise",
      alerts: ["CoterieDrainStuck"],
      cause: Effect.andThen(lead("n1"), during(drain(n1, "POST"), drain(n1, "DELETE")))
    },
    ...agentFaults(n1, n2, n3)
  ]
  return {
    targets: places.map(({ ops }) => ops),
    rollingRestart: readThroughHaproxy(nodes, restartInTurn),
    faults
  } satisfies Cluster
})

const agentFaults = (n1: Agent, n2: Agent, n3: Agent): ReadonlyArray<Fault> => [
  {
    name: "an agent is killed",
    alerts: ["CoterieTargetDown", "CoterieMemberDead"],
    cause: during(n3.kill, n3.start())
  },
  {
    name: "two agents are killed",
    alerts: ["CoterieNoLeader"],
    cause: during(Effect.all([n2.kill, n3.kill]), Effect.all([n2.start(), n3.start()], { concurrency: 2 }))
  },
  {
    name: "all agents are killed",
    alerts: ["CoterieAllTargetsDown"],
    mayFire: ["CoterieNoLeader"],
    cause: during(
      Effect.all([n1.kill, n2.kill, n3.kill]),
      Effect.all([n1.start(), n2.start(), n3.start()], { concurrency: 3 })
    )
  },
  {
    name: "an agent is its own only voter",
    alerts: ["CoterieTwoLeaders", "CoterieElectionConfigDiffers"],
    mayFire: ["CoterieNoLeader"],
    cause: during(n3.start({ changes: { election: { voters: ["n3"] } } }), n3.start())
  },
  {
    name: "a wrong file is reloaded",
    alerts: ["CoterieReloadFailed"],
    cause: during(n2.reload({ locality: { mode: "acts" } }), n2.reload())
  },
  {
    name: "the disk of the log is full",
    alerts: ["CoterieLogLinesDropped"],
    // Each reload writes a line.
    cause: Effect.andThen(during(n2.start({ isDiskFull: true }), n2.start()), repeatedly(n2.reload()))
  },
  {
    name: "an agent crashes again and again",
    alerts: ["CoterieAgentRestarting"],
    cause: repeatedly(Effect.uninterruptible(n3.start()))
  }
]

const repeatedly = (step: Effect.Effect<unknown>) =>
  Effect.forkScoped(Effect.repeat(step, Schedule.spaced("2 seconds")))

const delayFirstNode = (wan: Wan, delayMillis: number) =>
  Effect.orDie(Effect.forEach([1, 2], (other) => wan.setPair(0, other, { delayMillis })))

const drain = (agent: Agent, method: "POST" | "DELETE") =>
  waitUntil(
    `${method} of a drain is accepted`,
    async () => (await agent.ask(`/v1/members/${agent.id}/drain`, { method })).status < 300
  )
