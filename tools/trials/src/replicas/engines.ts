/** What the trial asks of each engine. It uses none of Coterie's drivers. */
import { Agent, type IncomingMessage, request } from "node:http"

import type { Replica } from "@coterie/rebalancer"

import type { MembersReading } from "./core/brokenPromises.ts"
import type { EngineName } from "./core/planSeed.ts"

/** Requests reject if they fail. */
export interface Engine {
  /** The command with which one of a group's first voters starts. */
  readonly bootstrap: (self: Replica, voters: ReadonlyArray<Replica>) => string
  readonly write: (url: string, value: number) => Promise<unknown>
  /** Every value, by a linearizable read. */
  readonly read: (url: string) => Promise<ReadonlyArray<number>>
  /** Rejects unless a majority confirms that this replica's list is current. */
  readonly members: (url: string) => Promise<Omit<MembersReading, "askedMs">>
}

/** `fetch` costs several times as much, and the judge must keep up on a busy machine. */
const agent = new Agent({ keepAlive: true })

/** Sends JSON if there is a body, and parses the response. A redirection is a failure. */
export const ask = async <Answer>(url: string, body?: unknown): Promise<Answer> => {
  const method = body === undefined ? "GET" : "POST"
  const headers = { "content-type": "application/json" }
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const sent = request(url, { agent, method, headers, timeout: 5000 }, resolve)
    sent.on("error", reject).on("timeout", () => sent.destroy(new Error(`${url}: no response within 5 s`)))
    sent.end(JSON.stringify(body))
  })
  let text = ""
  for await (const chunk of response) text += String(chunk)
  if (response.statusCode !== 200) throw new Error(`${url}: ${response.statusCode} ${text}`)
  return JSON.parse(text) as Answer
}

const etcd: Engine = {
  bootstrap: ({ group, name, peerAddress, url }, voters) =>
    `etcd --name=${name} --initial-cluster-token=${group} --listen-client-urls=${url} --advertise-client-urls=${url}
      --listen-peer-urls=http://${peerAddress} --initial-advertise-peer-urls=http://${peerAddress}
      --initial-cluster=${voters.map((voter) => `${voter.name}=http://${voter.peerAddress}`).join()}`,
  write: (url, value) => ask(`${url}/v3/kv/put`, { key: btoa(`w/${value}`) }),
  read: async (url) => {
    const range = { key: btoa("w/"), range_end: btoa("w0"), keys_only: true }
    const { kvs = [] } = await ask<{ kvs?: Array<{ key: string }> }>(`${url}/v3/kv/range`, range)
    return kvs.map(({ key }) => Number(atob(key).slice(2)))
  },
  members: async (url) => {
    // etcd 3.4 lists from local state, which is current after a linearizable read.
    await ask(`${url}/v3/kv/range`, { key: btoa("none") })
    type Member = { ID: string; name?: string; isLearner?: boolean }
    const { members } = await ask<{ members: Array<Member> }>(`${url}/v3/cluster/member/list`, {})
    const named = (areLearners: boolean) =>
      members.filter(({ isLearner = false }) => isLearner === areLearners).map(({ ID, name = ID }) => name)
    return { voters: named(false), learners: named(true) }
  }
}

/** rqlite reports a failed statement with status 200. */
const runSql = async (url: string, ...statements: ReadonlyArray<string>) => {
  type Answer = { error?: string; results?: Array<{ error?: string; values?: Array<[number]> }> }
  const { error, results = [] } = await ask<Answer>(url, statements)
  const failure = error ?? results.find((result) => result.error !== undefined)?.error
  if (failure !== undefined || results.length < statements.length) throw new Error(`${url}: ${failure}`)
  return results[0]?.values ?? []
}

const rqlite: Engine = {
  bootstrap: ({ name, peerAddress, url }, voters) =>
    `rqlited -node-id=${name} -http-addr=${new URL(url).host} -raft-addr=${peerAddress}
      -bootstrap-expect=${voters.length} -join=${voters.map((voter) => voter.peerAddress).join()} data`,
  write: (url, value) =>
    runSql(`${url}/db/execute`, "CREATE TABLE IF NOT EXISTS w (value)", `INSERT INTO w VALUES (${value})`),
  read: async (url) => (await runSql(`${url}/db/query?level=strong`, "SELECT value FROM w")).flat(),
  members: async (url) => {
    // Only the leader answers this without a redirection.
    await runSql(`${url}/db/query?level=strong&redirect`, "SELECT 1")
    type Status = { store: { nodes: Array<{ id: string; suffrage: string }> } }
    const { nodes } = (await ask<Status>(`${url}/status`)).store
    const named = (areVoters: boolean) =>
      nodes.filter(({ suffrage }) => /^voter$/i.test(suffrage) === areVoters).map(({ id }) => id)
    return { voters: named(true), learners: named(false) }
  }
}

/** By name. */
export const engines: Record<EngineName, Engine> = { etcd, rqlite }
