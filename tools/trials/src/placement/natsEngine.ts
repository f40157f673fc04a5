/**
 * NATS JetStream in a trial: file streams of five and three replicas, and a client that publishes to the first and
 * waits for the acknowledgement.
 */
import { readFileSync } from "node:fs"

import {
  askWith,
  type EngineNode,
  type NatsCluster,
  natsThrough,
  pollUntil,
  startNatsCluster
} from "@coterie/tools-engines"
import { Effect } from "effect"

import { placements } from "../harness/placements.ts"
import { demand, retry } from "../harness/waiting.ts"
import type { FirstPlacement, Look, TrialCluster, TrialEngine } from "./TrialEngine.ts"

interface Stream {
  readonly config: { readonly name: string }
  readonly cluster: {
    readonly raft_group: string
    readonly leader?: string
    readonly replicas: ReadonlyArray<{ readonly name: string }>
  }
}

/** What the list of streams shows on one page, less one. */
const groupsMax = 255
const mainStream = "TRIAL"
const streamName = (index: number): string => (index === 0 ? mainStream : `G${index}`)

const stepDown = "$JS.API.STREAM.LEADER.STEPDOWN.*"

/** Requests for which an agent has a permission, by the kind that its counter names. */
const requestSubjects: Readonly<Record<string, string>> = {
  StreamList: "$JS.API.STREAM.LIST",
  ConsumerList: "$JS.API.CONSUMER.LIST.*",
  Info: "$JS.API.STREAM.INFO.*",
  Account: "$JS.API.INFO",
  RollCall: "$SYS.REQ.ACCOUNT.PING.STATZ",
  // Servers before 2.12 don't name the account when a client connects.
  User: "$SYS.REQ.USER.INFO",
  StepDown: stepDown,
  Ping: "PING"
}

/** The server refuses, and logs, whatever else an agent might publish. */
const accounts = `
accounts {
  SYS { users: [{ user: sys, password: sys }] }
  APP {
    jetstream: enabled
    users: [
      { user: app, password: app }
      { user: agent, password: agent, permissions: {
        publish: ${JSON.stringify(Object.values(requestSubjects).filter((subject) => subject !== "PING"))}
        subscribe: ["_INBOX.>"]
      } }
    ]
  }
}`

const connectionTo = ({ url }: EngineNode) => ({ servers: url })

const request = natsThrough(connectionTo, 10_000)

/** With the usual deadline of NATS clients. */
const asClient = natsThrough(connectionTo, 5000)

/** Every stream. Rejects while one has no leader that responds. */
const list = async (via: EngineNode): Promise<ReadonlyArray<Stream>> => {
  const { missing = [], streams } = await request<{ streams: Array<Stream>; missing?: Array<string> }>(
    via,
    "$JS.API.STREAM.LIST"
  )
  demand(missing.length === 0, `no answer from ${missing.length} streams`)
  return streams
}

const look = async (via: EngineNode, monitor: string, ids: ReadonlyArray<string>): Promise<Look> => {
  // The main stream first.
  const streams = (await list(via)).toSorted(
    (a, b) => Number(b.config.name === mainStream) - Number(a.config.name === mainStream)
  )
  const raft = await askWith()<Record<string, Record<string, { term: number }>>>(`${monitor}/raftz?acc=APP`)
  const group = streams[0]?.cluster.raft_group ?? ""
  return {
    leaders: new Map(
      streams.map(({ cluster: { leader }, config }) => [
        config.name,
        leader === undefined || leader === "" ? undefined : ids.indexOf(leader)
      ])
    ),
    term: raft["APP"]?.[group]?.term ?? 0,
    configuration: streams
      .map((stream) => `${stream.config.name} ${replicasOf(stream).join(" ")}`)
      .toSorted()
      .join(", ")
  }
}

const replicasOf = ({ cluster: { leader = "", replicas } }: Stream): ReadonlyArray<string> =>
  [leader, ...replicas.map(({ name }) => name)].filter((name) => name !== "").toSorted()

/**
 * Creates a stream, on all servers or, every second one, on three; again while there is no answer, as a young cluster
 * still elects its leaders.
 */
const create = (via: EngineNode, index: number, servers: number): Promise<void> => {
  const name = streamName(index)
  const stream = {
    name,
    subjects: [name.toLowerCase()],
    storage: "file",
    num_replicas: index % 2 === 0 ? servers : 3
  }
  return retry(() => request(via, `$JS.API.STREAM.CREATE.${name}`, stream))
}

/**
 * Looks in a row, 2 s apart, that must find every stream where it should start: a young cluster holds elections of its
 * own.
 */
const steadyLooks = 5

/** Puts the first `misplaced` streams of all servers under the one leader, and takes the others from it. */
const place = async (
  via: EngineNode,
  { leader, misplaced }: FirstPlacement,
  ids: ReadonlyArray<string>
): Promise<void> => {
  const wanted = new Set(Array.from({ length: misplaced }, (_, index) => streamName(2 * index)))
  const target = ids[leader] ?? ""
  let steady = 0
  await pollUntil(
    async () => {
      const wrong = (await list(via)).filter(
        ({ cluster, config }) => (cluster.leader === target) !== wanted.has(config.name)
      )
      await Promise.all(
        wrong.map((stream, index) => {
          const others = replicasOf(stream).filter((id) => id !== target)
          const preferred = wanted.has(stream.config.name) ? target : others[index % others.length]
          return request(via, `$JS.API.STREAM.LEADER.STEPDOWN.${stream.config.name}`, {
            placement: { preferred }
          })
        })
      )
      steady = wrong.length === 0 ? steady + 1 : 0
      return steady === steadyLooks ? undefined : `${wrong.length} streams are not where they should start`
    },
    { timeoutMillis: 120_000, intervalMillis: 2000 }
  )
}

const clusterOf = ({ monitorUrls, nodes }: NatsCluster): TrialCluster => {
  const ids = nodes.map(({ id }) => id)
  const at = (node: number) => nodes[node] as EngineNode
  return {
    nodes,
    ids,
    client: (node) => ({
      write: () => asClient(at(node), "trial", "value"),
      // The last message, which the leader answers.
      read: () => asClient(at(node), `$JS.API.STREAM.MSG.GET.${mainStream}`, { last_by_subj: "trial" })
    }),
    look: (node) => look(at(node), monitorUrls[node] ?? "", ids),
    refusals: () =>
      nodes.flatMap(({ logPath }) =>
        [...readFileSync(logPath, "utf8").matchAll(/user:agent.*Violation - Subject "([^"]*)"/g)].map(
          ([, subject]) => `refused ${subject}`
        )
      )
  }
}

/** NATS JetStream with file streams. */
export const natsEngine: TrialEngine = {
  name: "nats",
  groupsMax,
  backend: { kind: "nats", url: "nats://127.0.0.1:4222", username: "agent", password: "agent" },
  allowedRequests: new Set(Object.values(requestSubjects)),
  transferRequest: stepDown,
  requestName: ({ kind = "" }) => requestSubjects[kind] ?? kind,
  start: (wan, placement) =>
    Effect.gen(function* () {
      const cluster = yield* startNatsCluster({
        placements: placements(wan),
        extraConfiguration: accounts,
        startTimeoutMillis: 120_000
      })
      const trial = clusterOf(cluster)
      const via = cluster.nodes[placement.leader] as EngineNode
      yield* Effect.forEach(
        Array.from({ length: placement.groups }, (_, index) => index),
        (index) => Effect.promise(() => create(via, index, cluster.nodes.length)),
        { concurrency: 8, discard: true }
      )
      yield* Effect.promise(() => place(via, placement, trial.ids))
      // That a stream has a leader is known before every server knows where to send its messages.
      yield* Effect.promise(() => retry(() => request(via, "trial", "value")))
      return trial
    })
}
