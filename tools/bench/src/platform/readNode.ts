/** What a node has used since its boot, from `/proc` and its agent's metrics. */
import { readFileSync } from "node:fs"

import type { Node } from "@coterie/tools-trials/replicas/Node"

import { processTree } from "../failover/processCost.ts"
import type { NodeCost } from "./PlatformRun.ts"

/** Linux counts processor time in ticks of this length. */
const tickMillis = 10

/** Also gives the last term that the agent has led. */
export const readNode = async (node: Node): Promise<NodeCost & { readonly term: number }> => {
  const { id, pid, url } = node
  if (pid === undefined) throw new Error(`the agent of ${id} has ended`)
  const agent = readProcess(pid)
  const replicas = processTree(pid).slice(1).map(readProcess)
  const metrics = await (await fetch(`${url}/metrics`)).text()
  const requests = metrics.matchAll(/^\w*(?:etcd|rqlite)_requests_total\{.*path="([^"]*)".*\} (\d+)/gm)
  return {
    node: id,
    replicas: node.disk.replicas.length,
    agentCpuMillis: agent.cpuMillis,
    agentBytes: agent.bytesOf("VmRSS"),
    requests: Object.fromEntries([...requests].map(([, path = "", count]) => [path, Number(count)])),
    engineCpuMillis: replicas.reduce((sum, { cpuMillis }) => sum + cpuMillis, agent.endedChildrenMillis),
    engineBytes: replicas.reduce((sum, { bytesOf }) => sum + bytesOf("RssAnon"), 0),
    term: Number(/^\w*election_term\S* (\d+)/m.exec(metrics)?.[1] ?? 0)
  }
}

const readProcess = (pid: number) => {
  const [stat, status] = [readOrEmpty(`/proc/${pid}/stat`), readOrEmpty(`/proc/${pid}/status`)]
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ")
  const [user = 0, system = 0, childrenUser = 0, childrenSystem = 0] = fields.slice(11, 15).map(Number)
  return {
    cpuMillis: (user + system) * tickMillis,
    endedChildrenMillis: (childrenUser + childrenSystem) * tickMillis,
    bytesOf: (key: string) => 1024 * Number(new RegExp(`^${key}:\\s+(\\d+)`, "m").exec(status)?.[1] ?? 0)
  }
}

const readOrEmpty = (file: string): string => {
  try {
    return readFileSync(file, "utf8")
  } catch {
    return "" // The replica has just ended.
  }
}
