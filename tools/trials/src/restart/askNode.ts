/** What a node says about itself. The checker asks the engines, not Coterie. */
import { type EngineNode, httpAnswer, natsRequest } from "@coterie/tools-engines"
import { Redis } from "ioredis"

import type { Kind } from "./scenarios.ts"

const infoOf = async ({ url }: EngineNode): Promise<string> => {
  const client = new Redis(url, { retryStrategy: null, commandTimeout: 5000 })
  return client.info().finally(() => client.disconnect())
}

const isPrimary = async (node: EngineNode) => (await infoOf(node)).includes("role:master")

/** Whether the node leads data that the writer writes. */
export const leads: Readonly<Record<Kind, (node: EngineNode) => Promise<boolean>>> = {
  valkey: isPrimary,
  sentinel: isPrimary,
  rqlite: async ({ url }) => /"state":\s*"Leader"/.test((await httpAnswer(`${url}/status`)).body),
  etcd: async ({ url }) => /^etcd_server_is_leader 1/m.test((await httpAnswer(`${url}/metrics`)).body),
  nats: async ({ id, url }) => {
    const { cluster } = await natsRequest<{ cluster: { leader?: string } }>(url, "$JS.API.STREAM.INFO.WRITES")
    return cluster.leader === id
  }
}

/** The version that a server of NATS or Redis runs. */
export const runningVersion = async (node: EngineNode): Promise<string | undefined> => {
  const { monitor } = node.ports
  const text = monitor === undefined ? await infoOf(node) : (await httpAnswer(`http://127.0.0.1:${monitor}/varz`)).body
  return /(?:redis_version:|"version":\s*")([\d.]+)/.exec(text)?.[1]
}
