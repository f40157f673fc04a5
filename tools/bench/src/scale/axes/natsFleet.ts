/** Three NATS servers with many replicated streams, and an agent beside each. */
import { once } from "node:events"
import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { askText, type NatsCluster, natsRequest, pollUntil } from "@coterie/tools-engines"
import { node, scopedChild } from "@coterie/tools-trials/harness/children"
import { clusterOf, onLoopback } from "@coterie/tools-trials/harness/clusterOf"
import { retry } from "@coterie/tools-trials/harness/waiting"
import { Effect } from "effect"

import { median } from "../../harness/median.ts"
import type { Cost } from "../costMeter.ts"

/** An agent keeps its readings for a second. After this pause, it must ask its peers and the engine again. */
export const freshMillis = 1100

/** Creates streams of three replicas. They are in memory, so that the disk does not set the pace. */
export const createStreams = ({ nodes }: NatsCluster, count: number) =>
  Effect.forEach(
    Array.from({ length: count }, (_, index) => `S${index}`),
    (name) => {
      const question = { body: { name, num_replicas: 3, storage: "memory" }, timeoutMillis: 10_000 }
      return Effect.promise(() =>
        retry(() => natsRequest(nodes[0]?.url ?? "", `$JS.API.STREAM.CREATE.${name}`, question), 120_000)
      )
    },
    { concurrency: 16, discard: true }
  )

interface StreamInfo {
  readonly cluster?: { readonly leader?: string }
}

/** How long NATS takes to give a stream another leader when it is asked directly: the median of nine. */
export const stepDownSeconds = ({ nodes }: NatsCluster) =>
  Effect.tryPromise(async () => {
    const url = nodes[0]?.url ?? ""
    const leader = async (timeoutMillis: number) =>
      (await natsRequest<StreamInfo>(url, "$JS.API.STREAM.INFO.S0", { timeoutMillis })).cluster?.leader
    const times: Array<number> = []
    while (times.length < 9) {
      const before = await leader(10_000)
      const startMillis = performance.now()
      await natsRequest(url, "$JS.API.STREAM.LEADER.STEPDOWN.S0")
      // A request during the election gets no response, so a long timeout would be measured instead.
      const check = async () => ([before, undefined].includes(await leader(25)) ? "no new leader" : undefined)
      await pollUntil(check, { timeoutMillis: 30_000, intervalMillis: 5 })
      times.push((performance.now() - startMillis) / 1000)
    }
    return median(times)
  })

/** Starts the agents, and waits until each one answers. They end with the scope. */
export const startAgents = Effect.fnUntraced(function* (cluster: NatsCluster, locality: object) {
  const { directory, nodes, systemUser } = cluster
  const places = yield* onLoopback(nodes.map(({ id, url }) => ({ id, url })))
  const configOf = clusterOf(places)
  const agents = yield* Effect.forEach(places, (place) => {
    const file = join(directory, `coterie-${place.id}.yaml`)
    const config = configOf(place, { backend: { kind: "nats", url: place.url, system: systemUser }, locality })
    writeFileSync(file, JSON.stringify(config), { mode: 0o600 })
    return startAgent(file, place.ops)
  })
  for (const { get } of agents) yield* Effect.promise(() => retry(() => get("/v1/steering"), 120_000))
  return agents
})

/** An agent that is running. */
export type Agent = Effect.Success<ReturnType<typeof startAgent>>

const startAgent = Effect.fnUntraced(function* (file: string, endpoint: string) {
  const child = yield* scopedChild([...node, join(import.meta.dirname, "natsAgent.ts"), "agent", "-c", file], {
    stdio: ["ignore", "ignore", "ignore", "ipc"]
  })
  const ask = (method: "DELETE" | "GET" | "POST", path: string) =>
    askText(`http://${endpoint}${path}`, { method, timeoutMillis: 30_000 })
  return {
    endpoint,
    get: (path: string) => ask("GET", path),
    post: (path: string) => ask("POST", path),
    delete: (path: string) => ask("DELETE", path),
    kill: () => child.kill("SIGKILL"),
    cost: async () => {
      child.send("cost")
      return (await once(child, "message", { signal: AbortSignal.timeout(30_000) }))[0] as Cost
    }
  }
})

/** The sum of all series of an agent's metric. */
export const metricOf = async ({ get }: Agent, name: string): Promise<number> =>
  [...(await get("/metrics")).matchAll(new RegExp(`^coterie_${name}(?:\\{.*\\})? (\\S+)$`, "gm"))].reduce(
    (sum, [, value]) => sum + Number(value),
    0
  )

/** Waits until a metric exceeds the count. It asks only once a second, because each request adds to the agent's cost. */
export const untilAbove = (agent: Agent, name: string, count: number): Effect.Effect<void> =>
  Effect.promise(() =>
    pollUntil(async () => ((await metricOf(agent, name)) > count ? undefined : `${name} is at most ${count}`), {
      timeoutMillis: 120_000,
      intervalMillis: 1000
    })
  )
