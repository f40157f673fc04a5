/** The tables of docs/reference/options.md come from the libraries' declarations and their doc comments. */
import { expect, it } from "@effect/vitest"

import { declaration, membersOf } from "./declarations.ts"
import { referencePage, table, withGeneratedPart } from "./generatedPart.ts"
import { type Shape, shapeOf, statesDefault } from "./optionShape.ts"

/**
 * A table for each line: its heading, the file below `packages/`, and the name of the type or schema. A fourth word,
 * "members", marks a type that users receive instead of filling it in.
 */
const listed = [
  ["`lead` and `joinElection`", "election/src/lead/electionAt.ts", "LeadOptions"],
  ["`LeaderHandle`", "election/src/leadership/leaderHandle.ts", "LeaderHandle", "members"],

  ["`openJobs`", "election/src/jobs/jobOptions.ts", "OpenJobsOptions"],
  ["What `openJobs` returns", "election/src/jobs.ts", "Jobs", "members"],
  ["`runOnce`", "election/src/jobs/jobOptions.ts", "RunOnceOptions"],
  ["`JobStatus`", "election/src/jobs/jobStatus.ts", "JobStatus", "members"],

  ["`runShards`", "rebalancer/src/runShards.ts", "RunShardsOptions"],
  ["What `runShards` returns", "rebalancer/src/runShards.ts", "RunningShards", "members"],
  ["What `run` gets", "rebalancer/src/shards/promises/asyncAdapter.ts", "OwnedShardWithState", "members"],
  ["`state`", "rebalancer/src/shards/promises/promiseState.ts", "StateOptions"],
  ["`call`", "rebalancer/src/shards/promises/promiseApi.ts", "CallOptions"],
  ["`answer`", "rebalancer/src/shards/model/ShardLease.ts", "AnswerOptions"],
  ["What a handler gets", "rebalancer/src/shards/model/ShardLease.ts", "ShardCall", "members"],
  ["`subscribe`", "rebalancer/src/shards/streams/subscribe.ts", "SubscribeOptions"],
  ["What a generator gets", "rebalancer/src/shards/streams/streamHandler.ts", "StreamCall", "members"],
  ["`read`", "rebalancer/src/shards/promises/promiseState.ts", "ReadOptions"],
  ["`testShards`", "rebalancer/src/testShards.ts", "TestShardsOptions"],
  ["What `testShards` returns", "rebalancer/src/testShards.ts", "TestShards", "members"],
  ["`ShardKind.make`", "rebalancer/src/shards/kinds/Messages.ts", "ShardKindOptions"],
  ["`ShardCluster`", "rebalancer/src/ShardCluster.ts", "ShardClusterOptions"],
  ["`entities` of a kind", "rebalancer/src/shards/kinds/entities/Methods.ts", "EntityOptions"],
  ["`entities` with alarms", "rebalancer/src/shards/kinds/entities/Methods.ts", "AlarmOptions"],
  ["A kind's layer", "rebalancer/src/shards/node/layerOptions.ts", "ShardsOptionsInput"],

  ["`openReads`", "locality/src/openReads.ts", "OpenReadsOptions"],
  ["`reads.run`", "locality/src/reads/checkRead.ts", "ReadOptions"],
  ["The target of a read", "locality/src/openReads.ts", "AbortableTarget", "members"],
  ["`reads.cache`", "locality/src/openReads.ts", "CacheOptions"],

  ["`LeasedQuorumElection`", "election/src/strategies/leasedQuorum/LeasedQuorumOptions.ts", "LeasedQuorumOptions"],
  ["`LeaseElection`", "election/src/strategies/lease/LeaseElectionOptions.ts", "LeaseElectionOptions"],
  ["`TestCluster`", "election/src/testing/cluster/TestCluster.ts", "TestClusterOptions"],
  ["What `TestCluster.make` returns", "election/src/testing/cluster/TestCluster.ts", "TestCluster", "members"],
  ["`layerRedis`", "election/src/stores/redis/redis.ts", "RedisLeaseOptions"],
  ["`layerPostgres`", "election/src/stores/postgres/postgres.ts", "PostgresLeaseOptions"],
  ["`layerEtcd`", "election/src/stores/etcd/etcd.ts", "EtcdLeaseOptions"],
  ["`layerRqlite`", "election/src/stores/rqlite/rqlite.ts", "RqliteLeaseOptions"],
  ["`layerKubernetes`", "election/src/stores/kubernetes/kubernetes.ts", "KubernetesLeaseOptions"],
  ["`layerSqlite`", "election/src/stores/sqlite/sqlite.ts", "SqliteLeaseOptions"],
  ["`postgresFence`", "election/src/fence/postgres.ts", "PostgresFenceOptions"],
  ["`sqliteFence`", "election/src/fence/sqlite.ts", "SqliteFenceOptions"],

  ["`joinCluster`", "membership/src/join/joinOptions.ts", "JoinClusterOptions"],
  ["What `joinCluster` returns", "membership/src/joinCluster.ts", "Cluster", "members"],
  ["`SwimMembership`", "membership/src/swim/SwimOptions.ts", "SwimOptions"],
  ["`UdpTransport`", "membership/src/transport/udp.ts", "UdpTransportOptions"],
  ["`SwimHeartbeats`", "membership/src/heartbeat/SwimHeartbeats.ts", "SwimHeartbeatsOptions"],
  ["`HeartbeatMembership`", "membership/src/heartbeat/HeartbeatOptions.ts", "HeartbeatOptions"],
  ["`HttpTransport`", "membership/src/transport/httpClient.ts", "HttpClientOptions"],
  ["`listen` of `HttpTransport`", "membership/src/transport/HttpListener.ts", "HttpListenerOptions"],
  ["`makeHttpSeal`", "membership/src/transport/httpSeal.ts", "HttpSealOptions"],
  ["`Reachability`", "membership/src/Reachability.ts", "ReachabilityOptions"],
  ["`VersionedDocument`", "membership/src/document/VersionedDocument.ts", "VersionedDocumentOptions"],

  ["The driver of rqlite", "election/src/engines/rqlite/RqliteOptions.ts", "RqliteOptions"],
  ["The driver of etcd", "election/src/engines/etcd/EtcdOptions.ts", "EtcdOptions"],
  ["The driver of NATS", "node-agent/src/engines/nats/driver/NatsOptions.ts", "NatsOptions"],
  ["`LeaderLocality`", "locality/src/LocalityOptions.ts", "LocalityOptions"],

  ["`Rebalancer`", "rebalancer/src/sweep/RebalancerOptions.ts", "RebalancerOptions"],
  ["The planner", "rebalancer/src/planner/PlannerOptions.ts", "PlannerOptions"],
  ["A snapshot", "rebalancer/src/planner/core/model/snapshot.ts", "ClusterSnapshot"],
  ["A node of a snapshot", "rebalancer/src/planner/core/model/snapshot.ts", "SnapshotNode"],
  ["A tenant of a snapshot", "rebalancer/src/planner/core/model/snapshot.ts", "Tenant"],

  ["What `makeAgent` returns", "node-agent/src/makeAgent.ts", "CustomAgent", "members"],
  ["`defineFeature`", "node-agent/src/Feature.ts", "Feature"],
  ["`TestCluster` of agents", "node-agent/src/testing/TestCluster.ts", "TestClusterOptions"],
  ["A test cluster of agents", "node-agent/src/testing/TestCluster.ts", "TestCluster", "members"],
  ["`defineEngine`", "node-agent/src/engines/EngineKind.ts", "EngineKind"],
  ["An engine's session", "node-agent/src/engines/EngineSession.ts", "EngineSession"],
  ["`rule`", "election/src/engines/diagnosis/core/rule.ts", "RuleDeclaration"]
]

interface Option {
  readonly name: string
  readonly comment: string
  readonly shape: Shape
}

const optionsTable = (options: ReadonlyArray<Option>) =>
  table(
    ["option", "type", "meaning"],
    options.map(({ comment, name, shape }) => [
      `\`${name}\`${shape.isOptional === true ? "" : " (required)"}`,
      shape.type,
      comment
    ])
  )

const membersTable = (members: ReadonlyArray<Option>) =>
  table(
    ["member", "meaning"],
    members.map(({ comment, name }) => [`\`${name}\``, comment])
  )

const sections = listed.map(([heading, path, name, kind]) => {
  const declared = declaration(path, name)
  const options = membersOf(declared).map((member) => ({
    name: member.name,
    comment: member.comment,
    shape: shapeOf(member)
  }))
  return {
    heading,
    comment: declared.comment,
    options,
    tableOf: kind === "members" ? membersTable : optionsTable
  }
})

const optionsWhere = (isWrong: (option: Option) => boolean) =>
  sections.flatMap(({ heading, options }) => options.filter(isWrong).map(({ name }) => `${heading}: ${name}`))

it("every option has a doc comment", () => {
  expect(optionsWhere(({ comment }) => comment === "")).toEqual([])
})

it("every comment gives the default of its schema, with times in ms, s, min or h", () => {
  expect(optionsWhere(({ comment, shape }) => !statesDefault(comment, shape))).toEqual([])
})

it("the page of options says what the doc comments say", async () => {
  const page = referencePage("options.md")
  const paragraphs = sections
    .flatMap(({ comment, heading, options, tableOf }) => [`## ${heading}`, comment, tableOf(options)])
    .filter((paragraph) => paragraph !== "")
  await expect(withGeneratedPart(page, paragraphs)).toMatchFileSnapshot(page)
})
