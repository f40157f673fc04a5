/** Failover of etcd's own Raft, measured as for our contenders: from the fault until another member says that it leads. */
import { askWith, type EngineNode, etcdClient, pollUntil, startEtcdCluster } from "@coterie/tools-engines"
import type { Exit } from "@coterie/tools-trials/election/contenderCluster"
import type { FailoverTiming } from "@coterie/tools-trials/election/settings"
import { Duration, Effect } from "effect"

const client = etcdClient(askWith({ timeoutMillis: 300 }))

/** Waits until exactly one member says that it leads. */
const oneLeader = async (nodes: ReadonlyArray<EngineNode>): Promise<EngineNode> => {
  let leaders: ReadonlyArray<EngineNode> = []
  const look = async () => {
    const claims = await Promise.all(nodes.map((node) => client.leads(node).catch(() => false)))
    leaders = nodes.filter((_, index) => claims[index] === true)
    return leaders.length === 1 ? undefined : `${leaders.length} leaders`
  }
  await pollUntil(look, { timeoutMillis: 30_000, intervalMillis: 2 })
  return leaders[0] as EngineNode
}

const hurt = (node: EngineNode, exit: Exit): Effect.Effect<void> =>
  // etcd hands leadership over when it is asked to end.
  exit === "kill" ? node.kill : exit === "stop" ? node.pause : node.stop

const once = (nodes: ReadonlyArray<EngineNode>, exit: Exit) =>
  Effect.gen(function* () {
    const old = yield* Effect.promise(() => oneLeader(nodes))
    const rest = nodes.filter((node) => node !== old)
    const start = performance.now()
    // Watching begins with the fault: ending gracefully takes longer than the handover.
    const [took] = yield* Effect.all(
      [
        Effect.map(
          Effect.promise(() => oneLeader(rest)),
          () => performance.now() - start
        ),
        hurt(old, exit)
      ],
      { concurrency: "unbounded" }
    )
    yield* exit === "stop" ? old.resume : Effect.orDie(old.restart)
    yield* Effect.promise(() => oneLeader(nodes))
    return took
  })

/** Times in ms of so many failovers of a fresh cluster of three. */
export const etcdFailovers = (timing: FailoverTiming, exits: ReadonlyArray<Exit>) =>
  Effect.gen(function* () {
    const { nodes } = yield* startEtcdCluster({
      nodes: 3,
      heartbeatInterval: Duration.millis(timing.heartbeatMillis),
      electionTimeout: Duration.millis(timing.leaseMillis)
    })
    return yield* Effect.forEach(exits, (exit) => once(nodes, exit))
  }).pipe(Effect.scoped)
