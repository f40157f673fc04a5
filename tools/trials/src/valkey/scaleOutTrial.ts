/** The trial of growing: a fourth shard joins three under light, even traffic, and an agent with `mode: act` fills it. */
import { join } from "node:path"

import { type EngineNode, freePorts, type ValkeyCluster } from "@coterie/tools-engines"
import { Effect, Schedule } from "effect"

import { agentSources } from "../harness/bundleAgent.ts"
import { makeLauncher } from "../harness/Launcher.ts"
import { preload } from "./preload.ts"
import type { Results } from "./Results.ts"
import { type Server, startCluster } from "./Server.ts"
import { SlotClient } from "./SlotClient.ts"
import { slotTags } from "./slotTags.ts"

/** The slots moved over the fewest that reach the same balance, at most. */
const excessMax = 1.15

/** The busiest primary over the mean, at most. */
const busiestMax = 1.05

/** The trial ends when no slot has moved for this long: four plans. */
const quietMillis = 25_000

/** Every slot has the same keys and the same chance of a write, so a primary's true load is its number of slots. */
export const scaleOutTrial = Effect.fnUntraced(function* (server: Server) {
  const servers = yield* startCluster[server]({ replicasPerPrimary: 1 })
  const newShard = yield* startCluster[server]({ primaries: 1, replicasPerPrimary: 1 })
  yield* Effect.promise(() => preload(servers, 3))
  const client = yield* Effect.acquireRelease(
    Effect.sync(() => new SlotClient(servers.primaries.map(addressOf))),
    (open) => Effect.sync(() => open.close())
  )
  yield* Effect.forkScoped(writeLightly(client))
  yield* startAgent(servers)
  // The agent has taken a reading or two by then, and is still far from sure about the loads.
  yield* Effect.sleep("15 seconds")
  const before = yield* Effect.promise(() => client.owners())
  yield* addShard(servers, newShard)
  const { after, betweenOld, moved } = yield* watchMoves(client, before)

  const most = Math.max(...countsOf(after))
  const busiest = (4 * most) / after.length
  const fewest = countsOf(before).reduce((sum, count) => sum + Math.max(0, count - most), 0)
  const report = { moved, betweenOld, busiest, fewest, excess: moved / fewest }
  return {
    header: ["slots moved", "between old primaries", "busiest / mean", "fewest for that balance", "moved / fewest"],
    rows: [[String(moved), String(betweenOld), busiest.toFixed(3), String(fewest), report.excess.toFixed(3)]],
    reports: [report],
    broken: [
      ...(busiest <= busiestMax ? [] : [`the busiest primary has ${busiest.toFixed(3)} times the mean`]),
      ...(report.excess <= excessMax ? [] : [`${moved} slots moved, and ${fewest} would do`])
    ]
  } satisfies Results
}, Effect.scoped)

const addressOf = ({ ports }: EngineNode): string => `127.0.0.1:${ports["client"]}`

const countsOf = (owners: ReadonlyArray<string>): ReadonlyArray<number> =>
  [...Map.groupBy(owners, (owner) => owner).values()].map(({ length }) => length)

/** About 400 writes a second: in one reading, most slots get none. */
const writeLightly = (client: SlotClient) => {
  const tags = slotTags()
  const write = () => {
    const slot = Math.floor(Math.random() * tags.length)
    return client.write(slot, "SET", `${tags[slot]}data:0`, "y".repeat(100))
  }
  return Effect.repeat(
    Effect.promise(() => Promise.all(Array.from({ length: 20 }, write))),
    Schedule.fixed("50 millis")
  )
}

const startAgent = Effect.fnUntraced(function* ({ directory, primaries }: ValkeyCluster) {
  const [peer, ops] = (yield* Effect.promise(() => freePorts(2))).map((port) => `127.0.0.1:${port}`)
  const launcher = yield* makeLauncher(agentSources, directory)
  launcher.agent("a", {
    cluster: "scale-out",
    node: { id: "a", stateFolder: join(directory, "data", "agent") },
    peer: { listen: peer },
    api: { ops },
    backend: { kind: "valkey", url: `valkey://${primaries.map(addressOf)[0]}` },
    rebalancer: { mode: "act", interval: "5s" }
  })
})

/** Empties both servers of a one-shard cluster, and has them join the other cluster as a primary and its replica. */
const addShard = Effect.fnUntraced(function* (cluster: ValkeyCluster, { command, primaries, replicas }: ValkeyCluster) {
  const primary = primaries[0] as EngineNode
  const replica = replicas[0] as EngineNode
  const seed = cluster.primaries[0] as EngineNode
  for (const node of [replica, primary]) yield* command(node, "CLUSTER", "RESET", "HARD")
  for (const node of [replica, primary])
    yield* command(node, "CLUSTER", "MEET", "127.0.0.1", String(seed.ports["client"]), String(seed.ports["bus"]))
  const id = String(yield* command(primary, "CLUSTER", "MYID"))
  yield* Effect.repeat(command(replica, "CLUSTER", "NODES"), {
    schedule: Schedule.spaced("100 millis"),
    until: (nodes) => String(nodes).includes(id)
  })
  yield* command(replica, "CLUSTER", "REPLICATE", id)
})

/** Counts every change of an owner that clients see, until the slots have come to rest. */
const watchMoves = Effect.fnUntraced(function* (client: SlotClient, before: ReadonlyArray<string>) {
  const old = new Set(before)
  const seen = { after: before, moved: 0, betweenOld: 0 }
  // The first move may take longer: the new replica must sync.
  let endsAt = performance.now() + 4 * quietMillis
  while (performance.now() < endsAt) {
    const owners = yield* Effect.delay(
      Effect.promise(() => client.owners()),
      "250 millis"
    )
    const arrivals = owners.filter((owner, slot) => owner !== seen.after[slot])
    if (arrivals.length === 0) continue
    seen.moved += arrivals.length
    seen.betweenOld += arrivals.filter((owner) => old.has(owner)).length
    seen.after = Object.assign([...seen.after], owners)
    endsAt = performance.now() + quietMillis
  }
  return seen
})
