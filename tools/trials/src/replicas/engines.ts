/** What the trial asks of each engine. It uses none of Coterie's drivers. */
import http, { type IncomingMessage } from "node:http"
import https from "node:https"

import type { Replica } from "@coterie/rebalancer"

import type { MembersReading } from "./core/brokenPromises.ts"
import type { EngineName } from "./core/planSeed.ts"
import { largeWriteBytes } from "./launcher.ts"

/** How a value is written. Only rqlite tells these apart. */
interface Manner {
  /** A large write does not fit on a small disk. */
  readonly isLarge: boolean
  readonly isTransaction: boolean
  readonly route: "execute" | "request"
}

/** Requests reject if they fail. */
export interface Engine {
  /** Flags that every replica of a group must keep. Their values differ between groups. */
  readonly flagsOf: (serial: number) => ReadonlyArray<string>
  /** The command with which one of a group's first voters starts. */
  readonly bootstrap: (self: Replica, voters: ReadonlyArray<Replica>, flags: ReadonlyArray<string>) => string
  readonly write: (url: string, value: string, manner?: Partial<Manner>) => Promise<unknown>
  /** Every value that this replica holds. It asks no other replica. */
  readonly read: (url: string) => Promise<ReadonlyArray<string>>
  /** Rejects unless a majority confirms that this replica is current. */
  readonly confirm: (url: string) => Promise<unknown>
  /** This replica's own list. */
  readonly members: (url: string) => Promise<Omit<MembersReading, "askedMs">>
  /** The command line of the process that answers at this URL. */
  readonly command: (url: string) => Promise<ReadonlyArray<string>>
  /** Lets a learner in, as an operator does. Gives its command, and a function that removes it. */
  readonly admit: (
    learner: Replica,
    voter: Replica
  ) => Promise<{ readonly command: string; readonly remove: (url: string) => Promise<unknown> }>
  /** A file without which a replica cannot start, as a pattern below its directory. */
  readonly vitalFile: string
  /** The file that holds the values, as such a pattern. */
  readonly databaseFile: string
}

/** Sends JSON if there is a body, and parses the response. A redirection is a failure. */
export type Ask = <Answer>(url: string, body?: unknown, method?: string) => Promise<Answer>

/** `fetch` costs several times as much, and the judge must keep up on a busy machine. */
export const askThrough =
  (agent: http.Agent, authorization?: string): Ask =>
  async <Answer>(url: string, body?: unknown, method = body === undefined ? "GET" : "POST") => {
    const json = body === undefined ? "" : JSON.stringify(body)
    const headers = {
      "content-type": "application/json",
      "content-length": Buffer.byteLength(json),
      ...(authorization !== undefined && { authorization })
    }
    const { request } = url.startsWith("https:") ? https : http
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const sent = request(url, { agent, method, headers, timeout: 5000 }, resolve)
      sent.on("error", reject).on("timeout", () => sent.destroy(new Error(`${url}: no response within 5 s`)))
      sent.end(json)
    })
    let text = ""
    for await (const chunk of response) text += String(chunk)
    if (response.statusCode !== 200 && response.statusCode !== 201)
      throw new Error(`${url}: ${response.statusCode} ${text}`)
    return JSON.parse(text || "{}") as Answer
  }

const askPlainly = askThrough(new http.Agent({ keepAlive: true }))

export { askPlainly as ask }

/** Both engines publish it. */
const commandAt = async (ask: Ask, url: string): Promise<ReadonlyArray<string>> =>
  (await ask<{ cmdline: Array<string> }>(`${url}/debug/vars`)).cmdline

const etcdAt = ({ name, peerAddress, url }: Replica): string =>
  `etcd --name=${name} --listen-client-urls=${url} --advertise-client-urls=${url}
    --listen-peer-urls=http://${peerAddress} --initial-advertise-peer-urls=http://${peerAddress}`

interface EtcdMember {
  readonly ID: string
  readonly name?: string
  readonly peerURLs: ReadonlyArray<string>
  readonly isLearner?: boolean
}

const etcd = (ask: Ask): Engine => ({
  flagsOf: (serial) => [`--auto-compaction-retention=${serial}h`, `--max-txn-ops=${200 + serial}`],
  bootstrap: (self, voters, flags) =>
    `${etcdAt(self)} ${flags.join(" ")} --initial-cluster-token=${self.group}
      --initial-cluster=${voters.map((voter) => `${voter.name}=http://${voter.peerAddress}`).join()}`,
  // No write needs to be large: a small disk has no room even for an empty log.
  write: (url, value) => ask(`${url}/v3/kv/put`, { key: btoa(`w/${value}`) }),
  read: async (url) => {
    const range = { key: btoa("w/"), range_end: btoa("w0"), keys_only: true, serializable: true }
    const { kvs = [] } = await ask<{ kvs?: Array<{ key: string }> }>(`${url}/v3/kv/range`, range)
    return kvs.map(({ key }) => atob(key).slice(2))
  },
  confirm: (url) => ask(`${url}/v3/kv/range`, { key: btoa("none") }),
  members: async (url) => {
    const { members } = await ask<{ members: Array<EtcdMember> }>(`${url}/v3/cluster/member/list`, {})
    const named = (areLearners: boolean) =>
      members.filter(({ isLearner = false }) => isLearner === areLearners).map(({ ID, name = ID }) => name)
    return { voters: named(false), learners: named(true) }
  },
  command: (url) => commandAt(ask, url),
  admit: async (learner, voter) => {
    const { member, members } = await ask<{ member: EtcdMember; members: Array<EtcdMember> }>(
      `${voter.url}/v3/cluster/member/add`,
      { peerURLs: [`http://${learner.peerAddress}`], isLearner: true }
    )
    const cluster = members.map(({ name = learner.name, peerURLs }) => `${name}=${peerURLs[0]}`)
    return {
      command: `${etcdAt(learner)} --initial-cluster=${cluster.join()} --initial-cluster-state=existing`,
      remove: (url) => ask(`${url}/v3/cluster/member/remove`, { ID: member.ID })
    }
  },
  vitalFile: "*/member/snap/db",
  databaseFile: "*/member/snap/db"
})

/** rqlite reports a failed statement with status 200. */
export const runSql = async (ask: Ask, url: string, ...statements: ReadonlyArray<string>) => {
  type Answer = { error?: string; results?: Array<{ error?: string; values?: Array<[string]> }> }
  const { error, results = [] } = await ask<Answer>(url, statements)
  const failure = error ?? results.find((result) => result.error !== undefined)?.error
  if (failure !== undefined || results.length < statements.length) throw new Error(`${url}: ${failure}`)
  return results[0]?.values ?? []
}

/** The writes of a few seconds fill a page. */
const rowBytes = 200

const rqliteAt = ({ name, peerAddress, url }: Replica): string =>
  `rqlited -node-id=${name} -http-addr=${new URL(url).host} -raft-addr=${peerAddress}`

const rqlite = (ask: Ask): Engine => ({
  flagsOf: (serial) => [`-auto-vacuum-int=${serial}h`, `-write-queue-capacity=${2000 + serial}`],
  bootstrap: (self, voters, flags) =>
    `${rqliteAt(self)} ${flags.join(" ")}
      -bootstrap-expect=${voters.length} -join=${voters.map((voter) => voter.peerAddress).join()} data`,
  write: (url, value, { isLarge = false, isTransaction = false, route = "execute" } = {}) =>
    runSql(
      ask,
      `${url}/db/${route}${isTransaction ? "?transaction" : ""}`,
      "CREATE TABLE IF NOT EXISTS w (value, padding)",
      `INSERT INTO w VALUES ('${value}', zeroblob(${isLarge ? largeWriteBytes : rowBytes}))`
    ),
  read: async (url) => (await runSql(ask, `${url}/db/query?level=none`, "SELECT value FROM w")).flat(),
  // Only the leader answers this without a redirection.
  confirm: (url) => runSql(ask, `${url}/db/query?level=strong&redirect`, "SELECT 1"),
  members: async (url) => {
    type Status = { store: { nodes: Array<{ id: string; suffrage: string }> } }
    const { nodes } = (await ask<Status>(`${url}/status`)).store
    const named = (areVoters: boolean) =>
      nodes.filter(({ suffrage }) => /^voter$/i.test(suffrage) === areVoters).map(({ id }) => id)
    return { voters: named(true), learners: named(false) }
  },
  command: (url) => commandAt(ask, url),
  admit: async (learner, voter) => ({
    command: `${rqliteAt(learner)} -raft-non-voter -join=${voter.peerAddress} data`,
    remove: (url) => ask(`${url}/remove`, { id: learner.name }, "DELETE")
  }),
  vitalFile: "*/raft.db",
  databaseFile: "*/db.sqlite"
})

/** By name, for a client that sends its requests in this way. */
export const enginesThrough: Record<EngineName, (ask: Ask) => Engine> = { etcd, rqlite }

/** By name, without TLS and credentials. */
export const engines: Record<EngineName, Engine> = { etcd: etcd(askPlainly), rqlite: rqlite(askPlainly) }
