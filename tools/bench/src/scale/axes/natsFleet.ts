/** Three NATS servers with many replicated streams, and an agent beside each. */
import { fork } from "node:child_process"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { freePorts, httpAnswer, type NatsCluster, natsRequest, pollUntil } from "@coterie/tools-engines"
import { Effect } from "effect"

import { median } from "../../harness/median.ts"
import type { Cost } from "../costMeter.ts"

/** An agent keeps its readings for a second. After this pause, it must ask its peers and the engine again. */
export const freshMillis = 1100

/** Polls until the check returns undefined. */
export const until = (check: () => Promise<string | undefined>, timeoutMillis = 120_000) =>
  Effect.tryPromise(() => pollUntil(check, { timeoutMillis, intervalMillis: 1000 }))

/** Creates streams of three replicas. They are in memory, so that the disk does not set the pace. */
export const createStreams = ({ nodes }: NatsCluster, count: number) =>
  Effect.forEach(
    Array.from({ length: count }, (_, index) => `S${index}`),
    (name) =>
      until(async () => {
        const body = { name, num_replicas: 3, storage: "memory" }
        await natsRequest(nodes[0]?.url ?? "", `$JS.API.STREAM.CREATE.${name}`, {
          body,
          timeoutMillis: 10_000
        })
        return undefined
      }),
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
  const ports = yield* Effect.promise(() => freePorts(2 * nodes.length))
  const peers = nodes.map(({ id }, index) => ({ id, address: `http://127.0.0.1:${ports[index]}` }))
  const keys = [randomBytes(32).toString("base64")]
  const agents = yield* Effect.forEach(nodes, ({ id, url }, index) => {
    const endpoint = `127.0.0.1:${ports[nodes.length + index]}`
    const file = join(directory, `coterie-${id}.yaml`)
    const config = {
      cluster: "scale",
      node: { id, stateFolder: join(directory, `state-${id}`) },
      api: { ops: endpoint },
      peer: { listen: `127.0.0.1:${ports[index]}` },
      membership: { keys, peers },
      backend: { kind: "nats", url, system: systemUser },
      locality
    }
    writeFileSync(file, JSON.stringify(config), { mode: 0o600 })
    return startAgent(file, endpoint)
  })
  for (const { get } of agents) yield* until(() => get("/v1/steering").then(() => undefined))
  return agents
})

/** An agent that is running. */
export type Agent = Effect.Success<ReturnType<typeof startAgent>>

const startAgent = Effect.fnUntraced(function* (file: string, endpoint: string) {
  const child = yield* Effect.acquireRelease(
    Effect.sync(() =>
      fork(new URL("natsAgent.ts", import.meta.url), ["agent", "-c", file], {
        stdio: ["ignore", "ignore", "ignore", "ipc"]
      })
    ),
    (started) => Effect.sync(() => started.kill("SIGKILL"))
  )
  const ask = async (method: "DELETE" | "GET" | "POST", path: string) => {
    const { body, status } = await httpAnswer(`http://${endpoint}${path}`, { method, timeoutMillis: 30_000 })
    if (status >= 300) throw new Error(`${path} answered ${status} ${body}`)
    return body
  }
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
