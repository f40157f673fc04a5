/** How to call each public function that takes options, by its name in `optionTakers`. */
import * as election from "@coterie/election"
import { explainWaitingEtcd, layerEtcd } from "@coterie/election/engine/etcd"
import { layerRqlite } from "@coterie/election/engine/rqlite"
import { postgresFence } from "@coterie/election/fence/postgres"
import { sqliteFence } from "@coterie/election/fence/sqlite"
import { openJobs } from "@coterie/election/jobs"
import { joinElection, lead } from "@coterie/election/lead"
import { layerEtcdMembers } from "@coterie/election/members/etcd"
import { layerRqliteMembers } from "@coterie/election/members/rqlite"
import { resolve, rule } from "@coterie/election/rules"
import { scheduledJob, ScheduledJobs } from "@coterie/election/ScheduledJobs"
import { layerEtcd as etcdStore } from "@coterie/election/store/etcd"
import { layerKubernetes } from "@coterie/election/store/kubernetes"
import { layerPostgres } from "@coterie/election/store/postgres"
import { layerRedis } from "@coterie/election/store/redis"
import { layerRqlite as rqliteStore } from "@coterie/election/store/rqlite"
import { layerSqlite } from "@coterie/election/store/sqlite"
import { startRqliteFake, TestCluster } from "@coterie/election/testing"
import * as locality from "@coterie/locality"
import * as membership from "@coterie/membership"
import { joinCluster } from "@coterie/membership/joinCluster"
import { HttpTransport, makeHttpSeal } from "@coterie/membership/transport/http"
import { UdpTransport } from "@coterie/membership/transport/udp"
import * as compose from "@coterie/node-agent/compose"
import { layerNats, natsShowsAgents } from "@coterie/node-agent/engine/nats"
import { layerValkey } from "@coterie/node-agent/engine/valkey"
import { layerNatsMembers } from "@coterie/node-agent/members/nats"
import { TestCluster as Agents } from "@coterie/node-agent/testing"
import * as rebalancer from "@coterie/rebalancer"
import { runShards } from "@coterie/rebalancer/runShards"
import { ShardCluster } from "@coterie/rebalancer/ShardCluster"
import { testShards } from "@coterie/rebalancer/testShards"
import { Context, Deferred, Effect, Layer, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

import { makeCluster } from "../../../../packages/node-agent/src/engines/valkey/driver/makeCluster.ts"
import { makeSurvey } from "../../../../packages/node-agent/src/engines/valkey/driver/makeSurvey.ts"
import { serviceOf } from "../../../../packages/node-agent/src/features/replicas/layer.ts"
import { makeEventLog } from "../../../../packages/node-agent/src/runtime/events/EventLog.ts"

const nothing = () => undefined
const within = (layer, use) => Effect.provide(Effect.suspend(use), layer)
const opening = (open, close, use) =>
  Effect.acquireUseRelease(
    Effect.promise(open),
    (one) => Effect.promise(async () => use(one)),
    (one) => Effect.promise(() => one[close]())
  )

const pool = { options: { host: import.meta.dirname }, totalCount: 0, waitingCount: 0 }
const jobs = { store: "sqlite::memory:", name: "shop" }
const withJobs = (use) => within(ScheduledJobs.layer(jobs), () => ScheduledJobs.use(use))

/** A server of the test's own, for whatever connects before it can be called. */
const withServer = (use) => Effect.flatMap(startRqliteFake({ voters: ["n1"] }), (fake) => use(fake.url("n1")))
const withDriver = (layer, use) => withServer((url) => within(layer(url), () => election.ConsensusGroups.use(use)))
const rqliteAt = (url) => layerRqlite({ groups: [{ name: "main", url }] })
const withReads = (use) =>
  withServer((url) => within(locality.Reads.layer({ store: `rqlite:${url}` }), () => locality.Reads.use(use)))
const withOpenReads = (use) =>
  withServer((url) => opening(() => locality.openReads({ store: `rqlite:${url}` }), "close", use))

const Kind = rebalancer.ShardKind.make({ name: "plain", shards: 1 })
const Entities = rebalancer.ShardKind.make({
  name: "entities",
  shards: 1,
  rpcs: RpcGroup.make(Rpc.make("Ping"), Rpc.make("Watch", { success: Schema.Finite, stream: true }))
})
const state = { open: nothing, catchUp: () => 0, read: () => 0 }
const withKind = (kind, use) => within(kind.layerLocal({ run: () => Effect.void }), use)
const withHost = (use) =>
  opening(
    () => testShards({ shards: 1, state, run: nothing }),
    "stop",
    ({ hosts }) => use(hosts[0])
  )

/** Ends as the effect does in the `run` of a shard. */
const inRun = (kind, effect) =>
  Effect.flatMap(Deferred.make(), (ended) =>
    within(kind.layerLocal({ run: () => Deferred.into(effect, ended) }), () => Deferred.await(ended))
  )

const snapshot = rebalancer.makeSnapshot({ dimensions: ["load"], nodes: [{ id: "a" }], shards: [] })
const replicas = serviceOf({}, nothing)
const agent = compose.makeAgent([])
const withAgent = (key, use) =>
  Effect.gen(function* () {
    const config = yield* agent.configFrom({ cluster: "test", node: { id: "a" }, api: { ops: "127.0.0.1:0" } })
    return yield* use(Context.get(yield* Layer.build(agent.layer(config)), key))
  })

export const optionCalls = {
  "election ConsensusGroups().inspect 0": (options) => withDriver(rqliteAt, (groups) => groups.inspect(options)),
  "election ConsensusGroups().transferLeadership 2": (options) =>
    withDriver(rqliteAt, (groups) => groups.transferLeadership("main", "n2", options)),
  "election FollowedElection.layer 0": election.FollowedElection.layer,
  "election InMemoryGroups.layer 0": election.InMemoryGroups.layer,
  "election LeaderDocument.make 0": election.LeaderDocument.make,
  "election LeaseElection.layer 0": election.LeaseElection.layer,
  "election LeasedQuorumElection.layer 0": election.LeasedQuorumElection.layer,
  "election SqlitePromiseStore.layer 0": election.SqlitePromiseStore.layer,
  "election StoreNote.layer 0": election.StoreNote.layer,
  "election VotersNote.layer 0": election.VotersNote.layer,
  "election abilitiesFor().inspect 0": (options) =>
    withDriver(rqliteAt, (groups) => election.abilitiesFor(groups, "main").inspect(options)),
  "election abilitiesFor().stepDown 1": (options) =>
    withDriver(
      () =>
        Layer.provide(
          election.InMemoryGroups.layerNode("a"),
          election.InMemoryGroups.layer({ groups: { main: { voters: ["a"] } }, untargeted: true })
        ),
      (groups) => election.abilitiesFor(groups, "main").stepDown("main", options)
    ),
  "election askLeader 1": (options) => election.askLeader({}, options),
  "election campaign 1": (options) => election.campaign(Effect.void, options),
  "election makeLeaderWork 2": (options) => election.makeLeaderWork("a", Stream.empty, options),
  "election/ScheduledJobs ScheduledJobs().runOnce 0": (options) =>
    withJobs(({ runOnce }) => runOnce(options, Effect.void)),
  "election/ScheduledJobs ScheduledJobs().schedule 0": (options) =>
    withJobs(({ schedule }) => schedule(options, Effect.void)),
  "election/ScheduledJobs ScheduledJobs.layer 0": ScheduledJobs.layer,
  "election/ScheduledJobs ScheduledJobs.layerOnStore 0": ScheduledJobs.layerOnStore,
  "election/ScheduledJobs scheduledJob 0": (options) =>
    Layer.provide(scheduledJob(options, Effect.void), ScheduledJobs.layer(jobs)),
  "election/engine/etcd explainWaitingEtcd 0": explainWaitingEtcd,
  "election/engine/etcd layerEtcd 0": layerEtcd,
  "election/engine/etcd layerEtcd 1": (hooks) => layerEtcd({ groups: 0 }, hooks),
  "election/engine/rqlite layerRqlite 0": layerRqlite,
  "election/engine/rqlite layerRqlite 1": (hooks) => layerRqlite({ groups: 0 }, hooks),
  "election/fence/postgres postgresFence 1": (options) => postgresFence({}, options),
  "election/fence/sqlite sqliteFence 0": sqliteFence,
  "election/jobs openJobs 0": openJobs,
  "election/jobs openJobs().runOnce 0": (options) =>
    opening(
      () => openJobs(jobs),
      "stop",
      ({ runOnce }) => runOnce(options, nothing)
    ),
  "election/lead joinElection 0": joinElection,
  "election/lead lead 0": (options) => lead(options, nothing),
  "election/members/etcd layerEtcdMembers 0": layerEtcdMembers,
  "election/members/etcd layerEtcdMembers 1": (hooks) => layerEtcdMembers({ groups: 0 }, hooks),
  "election/members/rqlite layerRqliteMembers 0": layerRqliteMembers,
  "election/members/rqlite layerRqliteMembers 1": (hooks) => layerRqliteMembers({ groups: 0 }, hooks),
  "election/rules resolve 1": (options) => resolve([], options),
  "election/rules rule 0": rule,
  "election/store/etcd layerEtcd 0": etcdStore,
  "election/store/kubernetes layerKubernetes 0": layerKubernetes,
  "election/store/postgres layerPostgres 0": layerPostgres,
  "election/store/redis layerRedis 0": layerRedis,
  "election/store/rqlite layerRqlite 0": rqliteStore,
  "election/store/sqlite layerSqlite 0": layerSqlite,
  "election/testing TestCluster.make 0": TestCluster.make,
  "election/testing startRqliteFake 0": startRqliteFake,

  "locality LeaderLocality().reconfigure 0": (options) =>
    withServer((url) =>
      within(Layer.provide(locality.LeaderLocality.layer(), [rqliteAt(url), locality.TcpConnectProbe.layer()]), () =>
        locality.LeaderLocality.use((placer) => placer.reconfigure(options))
      )
    ),
  "locality LeaderLocality.layer 0": locality.LeaderLocality.layer,
  "locality LeaderLocality.layer 1": (inputs) => locality.LeaderLocality.layer({}, inputs),
  "locality Reads().cache 0": (options) => withReads((reads) => reads.cache(options)),
  "locality Reads().run 2": (options) => withReads((reads) => reads.run("strong", () => Effect.void, options)),
  "locality Reads.layer 0": locality.Reads.layer,
  "locality SwimRttProbe.layer 0": locality.SwimRttProbe.layer,
  "locality TcpConnectProbe.layer 0": locality.TcpConnectProbe.layer,
  "locality UdpEchoProbe.layer 0": locality.UdpEchoProbe.layer,
  "locality openReads 0": locality.openReads,
  "locality openReads().cache 0": (options) => withOpenReads((reads) => reads.cache(options)),
  "locality openReads().run 2": (options) => withOpenReads((reads) => reads.run("strong", nothing, options)),
  "locality trackReplica 0": locality.trackReplica,

  "membership HeartbeatMembership.layer 0": membership.HeartbeatMembership.layer,
  "membership PeerCall.make 0": membership.PeerCall.make,
  "membership PeerCall.make().call 3": (limits) =>
    membership.PeerCall.make({ name: "ping" }).call({}, "a", undefined, limits),
  "membership Reachability.layer 0": membership.Reachability.layer,
  "membership StaticMembership.layer 0": membership.StaticMembership.layer,
  "membership StaticMembership.make 0": membership.StaticMembership.make,
  "membership SwimHeartbeats.layer 0": membership.SwimHeartbeats.layer,
  "membership SwimMembership.layer 0": membership.SwimMembership.layer,
  "membership VersionedDocument.make 0": membership.VersionedDocument.make,
  "membership/joinCluster joinCluster 0": joinCluster,
  "membership/transport/http HttpTransport.layer 0": HttpTransport.layer,
  "membership/transport/http HttpTransport.layerListening 0": HttpTransport.layerListening,
  "membership/transport/http makeHttpSeal 0": makeHttpSeal,
  "membership/transport/udp UdpTransport.layer 0": UdpTransport.layer,

  "node-agent/compose EngineHealth().inspect 0": (query) =>
    withAgent(compose.EngineHealth, (health) => health.inspect(query)),
  "node-agent/compose EngineHealth().poll 0": (freshness) =>
    withAgent(compose.EngineHealth, (health) => health.poll(freshness)),
  "node-agent/compose EventLog().cursor 0": (selection) => Effect.flatMap(makeEventLog, (log) => log.cursor(selection)),
  "node-agent/compose EventLog().recent 0": (selection) => Effect.flatMap(makeEventLog, (log) => log.recent(selection)),
  "node-agent/compose Health().watchLoop 0": (loop) =>
    within(compose.Health.layer(1), () => compose.Health.use((health) => health.watchLoop(loop))),
  "node-agent/compose defineEngine 0": compose.defineEngine,
  "node-agent/compose defineFeature 0": compose.defineFeature,
  "node-agent/compose defineTable 0": compose.defineTable,
  "node-agent/compose makeAgent().layer 1": (parts) => agent.layer({}, parts),
  "node-agent/compose makeAgent().main 0": (program) => agent.main(program),
  "node-agent/compose servePlain 3": (options) => compose.servePlain("GET", "/", Effect.void, options),
  "node-agent/compose statusField 0": compose.statusField,
  "node-agent/compose withHelp 0": compose.withHelp,
  "node-agent/engine/nats layerNats 0": layerNats,
  "node-agent/engine/nats layerNats 1": (hooks) => layerNats({}, hooks),
  "node-agent/engine/nats natsShowsAgents 0": natsShowsAgents,
  "node-agent/engine/valkey ValkeyCluster().reconfigure 0": (options) =>
    Effect.flatMap(makeCluster({ nodes: [] }), ({ service }) => service.reconfigure(options)),
  "node-agent/engine/valkey ValkeySurvey().take 1": (options) => makeSurvey({}).take(1000, options),
  "node-agent/engine/valkey layerValkey 0": layerValkey,
  "node-agent/features/replicas Replicas().create 1": (wanted) => replicas.create("acme", wanted),
  "node-agent/features/replicas Replicas().recover 1": (survivor) => replicas.recover("acme", survivor),
  "node-agent/members/nats layerNatsMembers 0": layerNatsMembers,
  "node-agent/testing TestCluster.make 0": Agents.make,
  "node-agent/testing TestCluster.run 0": (options) => Agents.run(options, function* () {}),
  "node-agent/testing TestCluster.run(test)(cluster).install 1": (release) =>
    Agents.run({ agent, stopped: ["a", "b", "c"] }, function* ({ install }) {
      yield* install("a", release)
    }),

  "rebalancer Planner().plan 0": (fields) =>
    within(rebalancer.Planner.layer(), () =>
      rebalancer.Planner.use((planner) => planner.plan({ ...snapshot, ...fields }))
    ),
  "rebalancer Planner.layer 0": rebalancer.Planner.layer,
  "rebalancer Rebalancer.layerPlacement 0": rebalancer.Rebalancer.layerPlacement,
  "rebalancer ShardDirectory.layer 0": rebalancer.ShardDirectory.layer,
  "rebalancer ShardKind.make 0": rebalancer.ShardKind.make,
  "rebalancer ShardKind.make().answer 1": (options) =>
    inRun(
      Kind,
      Kind.answer(() => Effect.succeed(0), options)
    ),
  "rebalancer ShardKind.make().call 2": (options) => withKind(Kind, () => Kind.call("key", 0, options)),
  "rebalancer EntityFaults().nextWrite 0": (fault) =>
    within(rebalancer.EntityStore.layerMemory, () => rebalancer.EntityFaults.use(({ nextWrite }) => nextWrite(fault))),
  "rebalancer EntityStore.layerSqlWith 0": rebalancer.EntityStore.layerSqlWith,
  "rebalancer ShardKind.make().client 1": (options) => withKind(Entities, () => Entities.client("key", options).Ping()),
  "rebalancer ShardKind.make().entities 1": (options) =>
    inRun(
      Entities,
      Entities.entities(() => Effect.succeed({}), options)
    ),
  "rebalancer ShardKind.make().layer 0": Kind.layer,
  "rebalancer ShardKind.make().layerLocal 0": Kind.layerLocal,
  "rebalancer ShardKind.make().read 2": (options) => withKind(Kind, () => Kind.read("key", 0, options)),
  "rebalancer ShardKind.make().subscribe 2": (options) =>
    withKind(Kind, () => Stream.runDrain(Kind.subscribe("key", 0, options))),
  "rebalancer ShardLease().answer 1": (options) =>
    inRun(
      Kind,
      rebalancer.ShardLease.use((lease) => lease.answer(nothing, options))
    ),
  "rebalancer ShardLease().stream 1": (options) =>
    inRun(
      Kind,
      rebalancer.ShardLease.use((lease) => lease.stream(nothing, options))
    ),
  "rebalancer findSnapshotFault 0": (fields) => Effect.fail(rebalancer.findSnapshotFault({ ...snapshot, ...fields })),
  "rebalancer makeLeaderPlanner 0": rebalancer.makeLeaderPlanner,
  "rebalancer makeSnapshot 0": rebalancer.makeSnapshot,
  "rebalancer makeSnapshotNodes 0": rebalancer.makeSnapshotNodes,
  "rebalancer makeSteadyPlanner 0": rebalancer.makeSteadyPlanner,
  "rebalancer makeWarmPlanner 1": (settings) => rebalancer.makeWarmPlanner(snapshot, settings),
  "rebalancer planShards 0": (fields) => rebalancer.planShards({ ...snapshot, ...fields }),
  "rebalancer planShards 1": (settings) => rebalancer.planShards(snapshot, settings),
  "rebalancer whatIf 1": (edit) => rebalancer.whatIf(snapshot, edit),
  "rebalancer/ShardCluster ShardCluster.layer 0": ShardCluster.layer,
  "rebalancer/runShards runShards 0": runShards,
  "rebalancer/runShards runShards().call 2": (options) => withHost((host) => host.call("key", 0, options)),
  "rebalancer/runShards runShards().read 2": (options) => withHost((host) => host.read("key", 0, options)),
  "rebalancer/runShards runShards().subscribe 2": (options) =>
    withHost((host) => Array.fromAsync(host.subscribe("key", 0, options))),
  "rebalancer/runShards runShards(input).run(owned).answer 1": (options) =>
    testShards({ shards: 1, run: (_, { answer }) => answer(nothing, options) }),
  "rebalancer/testShards testShards 0": testShards
}

/** Calls that the compiler does not show: their types depend on the user's, or have no optional field. */
export const furtherCalls = {
  "openStore with a pool": (fields) => Layer.unwrap(election.openStore({ pool, ...fields })),
  "lead with a pool": (fields) => lead({ store: { pool, ...fields }, name: "app" }, nothing),
  "openJobs with a pool": (fields) => openJobs({ store: { pool, ...fields }, name: "app" }),
  "a method of an entity": (options) => withKind(Entities, () => Entities.client("key").Ping(undefined, options)),
  "a stream of an entity": (options) =>
    withKind(Entities, () => Stream.runDrain(Entities.client("key").Watch(undefined, options))),
  "the state of a kind": (members) => Kind.layerLocal({ state: { ...state, ...members } }),
  tryCall: (options) => withHost(async (host) => Promise.reject(await host.tryCall("key", 0, options))),
  "Replicas.discard": (replica) => replicas.discard("acme", replica),
  "Replicas.set": (wanted) => replicas.set("acme", wanted)
}
