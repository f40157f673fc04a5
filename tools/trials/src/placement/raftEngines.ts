/** rqlite and etcd in a trial. Each has one group, and timing for links of 256 ms. */
import { Agent } from "node:http"

import {
  askWith,
  type EngineNode,
  etcdClient,
  type RaftClient,
  rqliteClient,
  startEtcdCluster,
  startRqliteCluster
} from "@coterie/tools-engines"
import { Effect } from "effect"

import { makeLead } from "../harness/makeLead.ts"
import { placements } from "../harness/placements.ts"
import type { TrialCluster, TrialEngine } from "./TrialEngine.ts"

/** The client keeps its connections, and waits longer than any handover should take. */
const asClient = askWith({ agent: new Agent({ keepAlive: true }), timeoutMillis: 15_000 })

const asJudge = askWith({ timeoutMillis: 5000 })

const clusterOf = Effect.fnUntraced(function* (
  judge: RaftClient,
  nodes: ReadonlyArray<EngineNode>,
  leader: number,
  clientAt: (url: string) => ReturnType<TrialCluster["client"]>
): Effect.fn.Return<TrialCluster> {
  const urlOf = (node: number) => nodes[node]?.url ?? ""
  yield* makeLead(judge, nodes[leader] as EngineNode, nodes)
  yield* Effect.promise(async () => judge.prepare?.(urlOf(leader)))
  const members = yield* Effect.promise(() => judge.members(urlOf(leader)))
  const memberIds = nodes.map(({ id }) => members.find(({ name }) => name === id)?.id)
  return {
    nodes,
    ids: nodes.map(({ id }) => id),
    client: (node) => clientAt(urlOf(node)),
    look: async (node) => {
      const { leader: id, term } = await judge.status(urlOf(node))
      const listed = (await judge.members(urlOf(node))).map((member) => JSON.stringify(member))
      return {
        leaders: new Map([["default", id === undefined ? undefined : memberIds.indexOf(id)]]),
        term,
        configuration: listed.toSorted().join(", ")
      }
    },
    refusals: () => []
  }
})

/** Its client's reads are weak, so the leader answers them. */
export const rqliteEngine: TrialEngine = {
  name: "rqlite",
  groupsMax: 1,
  backend: { kind: "rqlite", url: "http://127.0.0.1:4001" },
  allowedRequests: new Set([
    "GET /status",
    "GET /nodes",
    "GET /debug/vars",
    "GET /readyz",
    // Before a handover, the agent compares the replicas, so that none with other data leads.
    "GET /db/query",
    "GET /leader",
    "POST /leader"
  ]),
  transferRequest: "POST /leader",
  requestName: ({ method, path }) => `${method} ${path}`,
  start: (wan, { leader }) =>
    Effect.gen(function* () {
      const { nodes } = yield* startRqliteCluster({
        raftTimeout: "2 seconds",
        raftElectionTimeout: "5 seconds",
        firstLeader: leader,
        placements: placements(wan, ({ address }) => `${address}:4002`),
        startTimeoutMillis: 120_000
      })
      const { sql, write } = rqliteClient(asClient)
      return yield* clusterOf(rqliteClient(asJudge), nodes, leader, (url) => ({
        write: () => write(url, "value"),
        read: () => sql(url, "query?level=weak", "SELECT COUNT(*) FROM w")
      }))
    })
}

/** Its client's reads are linearizable. With pre-vote, which newer versions have on, a healed partition deposes nobody. */
export const etcdEngine: TrialEngine = {
  name: "etcd",
  groupsMax: 1,
  backend: { kind: "etcd", url: "http://127.0.0.1:2379" },
  allowedRequests: new Set([
    // Where etcd itself says how far its peers are.
    "GET /metrics",
    // The diagnosis: a linearizable read, and the peer port of a member that is unwell.
    "POST /v3/kv/range",
    "POST /etcdserverpb.KV/Range",
    "GET /members",
    // Before a handover, the agent compares the members' keys and flags, so that none with other data leads.
    "POST /v3/maintenance/hashkv",
    "POST /etcdserverpb.Maintenance/HashKV",
    "GET /debug/vars",
    "POST /v3/maintenance/status",
    "POST /v3/cluster/member/list",
    "POST /v3/maintenance/transfer-leadership",
    // The same reads over gRPC, which the driver tries when a member's gateway does not answer.
    "POST /etcdserverpb.Maintenance/Status",
    "POST /etcdserverpb.Cluster/MemberList"
  ]),
  transferRequest: "POST /v3/maintenance/transfer-leadership",
  requestName: ({ method, path }) => `${method} ${path}`,
  start: (wan, { leader }) =>
    Effect.gen(function* () {
      const { nodes } = yield* startEtcdCluster({
        heartbeatInterval: "300 millis",
        electionTimeout: "3 seconds",
        extraArguments: ["--pre-vote"],
        placements: placements(wan),
        startTimeoutMillis: 120_000
      })
      const { read, write } = etcdClient(asClient)
      return yield* clusterOf(etcdClient(asJudge), nodes, leader, (url) => ({
        write: () => write(url, "value"),
        read: () => read(url)
      }))
    })
}
