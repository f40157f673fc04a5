/** Hosts that fail and return, with their servers and their agent. */
import type { Timeline } from "../../harness/Timeline.ts"
import { holdsWithin } from "../../harness/waiting.ts"
import type { Agents } from "./Agents.ts"
import type { Observer } from "./Observer.ts"
import { type Node, readInfo, type Servers } from "./Servers.ts"
import type { Workload } from "./Workload.ts"

/** What a run consists of. */
export interface Stage {
  readonly servers: Servers
  readonly agents: Agents
  readonly observer: Observer
  readonly workload: Workload
  readonly timeline: Timeline
}

/** How long each kind of wait may take, in milliseconds. A failover takes `cluster-node-timeout` and a little more. */
const waits = { sync: 60_000, failOver: 25_000, placement: 45_000 }

/**
 * Kills all on the host with SIGKILL, and returns whether replicas took its shards over. Replication is asynchronous,
 * so the writers and the moves rest until every replica has all data. A lost host is then no excuse for a lost write.
 */
export const loseHost = async (stage: Stage, host: number): Promise<boolean> => {
  const { agents, observer, servers, timeline, workload } = stage
  await holdsWithin(waits.sync, () => !observer.isMoving)
  await workload.whileResting(async () => {
    await awaitSync(stage)
    await Promise.all([...onHost(servers.members, host).map((node) => servers.kill(node)), agents.kill(host)])
  })
  timeline.note(`host ${host} is gone`)
  return holdsWithin(waits.failOver, () => onHost(observer.primaries, host).length === 0)
}

/** Starts the host again, and waits until its servers have their data. */
export const returnHost = async (stage: Stage, host: number): Promise<void> => {
  const { agents, servers, timeline } = stage
  const gone = onHost(servers.nodes, host).filter(({ state }) => state === "down")
  await Promise.all([...gone.map((node) => servers.restart(node)), agents.restart(host)])
  timeline.note(`host ${host} is back`)
}

/** Whether every host came to hold at most one primary. */
export const awaitSpread = ({ observer }: Stage): Promise<boolean> =>
  holdsWithin(
    waits.placement,
    () => new Set(observer.primaries.map(({ host }) => host)).size === observer.primaries.length
  )

const onHost = (nodes: ReadonlyArray<Node>, host: number) => nodes.filter((node) => node.host === host)

const awaitSync = ({ observer, servers }: Stage) =>
  Promise.all(
    observer.primaries.map(async (primary) => {
      const written = await offsetOf(primary)
      for (const replica of servers.members.filter(({ shard }) => shard === primary.shard))
        await holdsWithin(waits.sync, async () => (await offsetOf(replica)) >= written)
    })
  )

const offsetOf = async (node: Node): Promise<number> => {
  const field = await readInfo(node, "replication")
  return field("master_link_status") === "down" ? -1 : Number(field("master_repl_offset"))
}
