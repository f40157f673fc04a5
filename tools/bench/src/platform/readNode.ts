/** What a node has used since its boot, from `/proc` and its agent's metrics. */
import { execFile } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"

import type { Machine } from "@coterie/tools-trials/replicas/builtIn/Machine"

import { processTree } from "../harness/processCost.ts"
import type { NodeCost } from "./PlatformRun.ts"

/** Linux counts processor time in ticks of this length. */
const tickMillis = 10

/** The files of `init` keep the API on the machine's loopback. */
export const askAgent = async ({ etc, id }: Machine, path: string): Promise<string> => {
  const token = readFileSync(join(etc, "operator.token"), "utf8").trim()
  const curl = ["curl", "-fsS", "--noproxy", "*", "--oauth2-bearer", token, `http://127.0.0.1:7480${path}`]
  const words = [`--net=/run/netns/${id}`, ...curl]
  return (await promisify(execFile)("nsenter", words, { maxBuffer: 2 ** 26 })).stdout
}

const agentOn = (machine: Machine): number => {
  const pid = machine.pidOf("agent")
  if (pid === undefined) throw new Error(`the agent of ${machine.id} has ended`)
  return pid
}

/** The ids of their processes. */
export const replicasOn = (machine: Machine): ReadonlyArray<number> =>
  processTree(agentOn(machine)).filter((pid) => /^(etcd|rqlited)\n/.test(readOrEmpty(`/proc/${pid}/comm`)))

/** Also gives the last term that the agent has led. */
export const readNode = async (machine: Machine): Promise<NodeCost & { readonly term: number }> => {
  const { id } = machine
  const agent = readProcess(agentOn(machine))
  const replicas = replicasOn(machine).map(readProcess)
  const metrics = await askAgent(machine, "/metrics")
  const requests = metrics.matchAll(/^\w*(?:etcd|rqlite)_requests_total\{.*path="([^"]*)".*\} (\d+)/gm)
  return {
    node: id,
    replicas: replicas.length,
    agentCpuMillis: agent.cpuMillis,
    agentBytes: agent.bytesOf("VmRSS"),
    requests: Object.fromEntries([...requests].map(([, path = "", count]) => [path, Number(count)])),
    engineCpuMillis: replicas.reduce((sum, { cpuMillis }) => sum + cpuMillis, agent.endedChildrenMillis),
    engineBytes: replicas.reduce((sum, { bytesOf }) => sum + bytesOf("RssAnon"), 0),
    term: Number(/^\w*election_term\S* (\d+)/m.exec(metrics)?.[1] ?? 0)
  }
}

const readProcess = (pid: number) => {
  const stat = readOrEmpty(`/proc/${pid}/stat`)
  const status = readOrEmpty(`/proc/${pid}/status`)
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
