/** What the trial asks of each engine. It uses none of Coterie's drivers. */
import { Agent } from "node:http"

import type { Replica } from "@coterie/rebalancer"
import { type Ask, askWith, etcdClient, type RaftClient, rqliteClient } from "@coterie/tools-engines"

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
export interface Engine extends Pick<RaftClient, "status"> {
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

/** Keeps its connections, because the judge must keep up on a busy machine. */
export const askThrough = (agent: Agent, authorization?: string): Ask =>
  askWith({ agent, timeoutMillis: 5000, ...(authorization !== undefined && { headers: { authorization } }) })

const askPlainly = askThrough(new Agent({ keepAlive: true }))

export { askPlainly as ask }

/** What does not depend on the engine. */
const throughClient = (ask: Ask, client: RaftClient): Pick<Engine, "command" | "members" | "read" | "status"> => ({
  status: client.status,
  read: client.readLocal,
  members: async (url) => {
    const members = await client.members(url)
    const named = (areVoters: boolean) => members.filter(({ isVoter }) => isVoter === areVoters).map(({ name }) => name)
    return { voters: named(true), learners: named(false) }
  },
  command: async (url) => (await ask<{ cmdline: Array<string> }>(`${url}/debug/vars`)).cmdline
})

const etcdAt = ({ name, peerAddress, url }: Replica): string =>
  `etcd --name=${name} --listen-client-urls=${url} --advertise-client-urls=${url}
    --listen-peer-urls=http://${peerAddress} --initial-advertise-peer-urls=http://${peerAddress}`

interface EtcdMember {
  readonly ID: string
  readonly name?: string
  readonly peerURLs: ReadonlyArray<string>
}

const etcd = (ask: Ask): Engine => ({
  ...throughClient(ask, etcdClient(ask)),
  flagsOf: (serial) => [`--auto-compaction-retention=${serial}h`, `--max-txn-ops=${200 + serial}`],
  bootstrap: (self, voters, flags) =>
    `${etcdAt(self)} ${flags.join(" ")} --initial-cluster-token=${self.group}
      --initial-cluster=${voters.map((voter) => `${voter.name}=http://${voter.peerAddress}`).join()}`,
  // No write needs to be large: a small disk has no room even for an empty log.
  write: etcdClient(ask).write,
  confirm: (url) => etcdClient(ask).call(url, "kv/range", { key: btoa("none") }),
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

/** The writes of a few seconds fill a page. */
const rowBytes = 200

const rqliteAt = ({ name, peerAddress, url }: Replica): string =>
  `rqlited -node-id=${name} -http-addr=${new URL(url).host} -raft-addr=${peerAddress}`

const rqlite = (ask: Ask): Engine => ({
  ...throughClient(ask, rqliteClient(ask)),
  flagsOf: (serial) => [`-auto-vacuum-int=${serial}h`, `-write-queue-capacity=${2000 + serial}`],
  bootstrap: (self, voters, flags) =>
    `${rqliteAt(self)} ${flags.join(" ")}
      -bootstrap-expect=${voters.length} -join=${voters.map((voter) => voter.peerAddress).join()} data`,
  write: (url, value, { isLarge = false, isTransaction = false, route = "execute" } = {}) =>
    rqliteClient(ask).sql(
      url,
      `${route}${isTransaction ? "?transaction" : ""}`,
      "CREATE TABLE IF NOT EXISTS w (value, padding)",
      `INSERT INTO w VALUES ('${value}', zeroblob(${isLarge ? largeWriteBytes : rowBytes}))`
    ),
  // Only the leader answers this without a redirection.
  confirm: (url) => rqliteClient(ask).sql(url, "query?level=strong&redirect", "SELECT 1"),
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
