/** A sharded key-value service. docs/developers/clustered-service.md starts it, and explains each step. */
import { createServer } from "node:http"
import { DatabaseSync } from "node:sqlite"
import { text } from "node:stream/consumers"

import { askLeader, campaign, Election, InMemoryGroups, LeaderLease } from "@coterie/election"
import { FilePromiseStore, HeartbeatLeaseTransport, LeasedQuorumElection } from "@coterie/election"
import { EngineProbe, HeartbeatRowExchange, LeaderLocality } from "@coterie/locality"
import { Membership, PeerCall, PeerCalls, Reachability } from "@coterie/membership"
import { SwimHeartbeats, SwimMembership, VersionedDocument } from "@coterie/membership"
import { UdpTransport } from "@coterie/membership/transport/udp"
import { defineFeature, makeAgent, required } from "@coterie/node-agent/compose"
import { drain } from "@coterie/node-agent/features/drain"
import { fencedDispatcher, rebalancer } from "@coterie/node-agent/features/rebalancer"
import { DispatchFailed, MigrationDispatcher, Placement, Planner, Rebalancer } from "@coterie/rebalancer"
import { ElectionGate, layerKickOnMembershipChange, makeSnapshot, shardOfKey } from "@coterie/rebalancer"
import { Context, Effect, Layer, Schedule, Schema, Stream } from "effect"

// Stands in for storage that every node can reach. All shards start on node a.
const shards = Array.from({ length: 12 }, (_, shard) => shard)
const db = new DatabaseSync("kv.db", { timeout: 5000 })
db.exec(`CREATE TABLE IF NOT EXISTS entries(key TEXT PRIMARY KEY, value TEXT, shard INTEGER);
  CREATE TABLE IF NOT EXISTS owners(shard INTEGER PRIMARY KEY, node TEXT DEFAULT 'a', token INTEGER DEFAULT 0);
  INSERT OR IGNORE INTO owners(shard) VALUES (${shards.join("), (")})`)
const sql = (query: string, ...values: Array<string | number>) => db.prepare(query).get(...values)
const ownerOf = (shard: number) => String(sql("SELECT node FROM owners WHERE shard = ?", shard)?.["node"])
const keysIn = (shard: number) => Number(sql("SELECT count(*) n FROM entries WHERE shard = ?", shard)?.["n"])

// 1. Membership and an election
const voters = ["a", "b", "c"]
const cluster = (self: string, port: number, seeds: Array<string>) =>
  LeasedQuorumElection.layer().pipe(
    Layer.provide([HeartbeatLeaseTransport.layer, FilePromiseStore.layer(`promise-${self}.json`)]),
    Layer.provideMerge([SwimHeartbeats.layer({ voters }), Reachability.layer()]),
    Layer.provideMerge(SwimMembership.layer({ cluster: "kv", self, seeds, plaintext: true })),
    Layer.provide(UdpTransport.layer({ port }))
  )

// 2. Settings
const Limits = Schema.Struct({ valueLengthMax: Schema.Int })
const setCall = PeerCall.make({ name: "kv.set", request: Limits, error: Schema.String })
const makeSettings = Effect.gen(function* () {
  const [election, calls] = [yield* Election, yield* PeerCalls]
  const initial = { value: { valueLengthMax: 100 }, version: 0 }
  const document = yield* VersionedDocument.make({ name: "kv.settings", schema: Limits, initial })
  const here = Effect.fn(function* (limits: typeof Limits.Type) {
    const [{ term }, { version }] = [yield* election.leadership, yield* document.current]
    if (!(yield* election.isLeader)) return yield* Effect.fail("the leader has changed")
    return yield* Effect.mapError(document.replace(limits, Math.max(version + 1, term * 1e6)), String)
  })
  yield* setCall.serve(calls, here)
  return { current: document.current, set: askLeader(setCall, { election, calls, here }) }
})
class Settings extends Context.Service<Settings, Effect.Success<typeof makeSettings>>()("kv/Settings") {}
const settings = Layer.effect(Settings, makeSettings)

// 3. Rebalancing
const cpuCall = PeerCall.make({ name: "kv.cpu", reply: Schema.Finite })
const conditions = { alive: "active", suspect: "suspect", dead: "dead", left: "dead" } as const
const makePlacement = Effect.gen(function* () {
  const [{ members, self }, calls] = [yield* Membership, yield* PeerCalls]
  const ownCpu = Effect.gen(function* () {
    const before = performance.eventLoopUtilization()
    yield* Effect.sleep("100 millis")
    return performance.eventLoopUtilization(before).utilization
  })
  yield* cpuCall.serve(calls, () => ownCpu)
  const cpuOf = (id: string) =>
    id === self ? ownCpu : Effect.orElseSucceed(cpuCall.call(calls, id), () => 0)
  const read = Effect.gen(function* () {
    const nodes = (yield* members).map(({ id, state }) =>
      Effect.map(cpuOf(id), (cpu) => ({ id, condition: conditions[state], cpu }))
    )
    return makeSnapshot({
      dimensions: ["keys"],
      nodes: yield* Effect.all(nodes, { concurrency: "unbounded" }),
      shards: shards.map((shard) => ({ replicas: [ownerOf(shard)], load: [1 + keysIn(shard)] }))
    })
  })
  return Placement.of({ read })
})
const placement = Layer.effect(Placement, makePlacement)

const makeDispatcher = Effect.gen(function* () {
  const { token = 0 } = yield* LeaderLease
  sql("UPDATE owners SET token = max(token, ?)", token)
  const change = "UPDATE owners SET node = ? WHERE shard = ? AND node = ? AND token = ? RETURNING shard"
  return MigrationDispatcher.of({
    dispatch: Effect.fn(function* (move) {
      if (sql(change, move.target, move.shard, move.source, token) === undefined)
        return yield* new DispatchFailed({ move, detail: "the move is out of date" })
      return yield* Effect.log(
        `shard ${move.shard} moved from ${move.source} to ${move.target} with token ${token}`
      )
    })
  })
})
const dispatcher = Layer.effect(MigrationDispatcher, makeDispatcher)

const loop = layerKickOnMembershipChange.pipe(
  Layer.provideMerge(Rebalancer.layerPlacement({ interval: "2s", backpressureCpu: 0.8 })),
  Layer.provide([dispatcher, Planner.layer()])
)
const balance = campaign(Rebalancer.use((sweeps) => sweeps.run()).pipe(Effect.provide(loop)))

// 4. Routing
const Entry = Schema.Struct({ key: Schema.String, value: Schema.optional(Schema.String) })
const Owned = Schema.Struct({ ...Entry.fields, owner: Schema.String })
const keyCall = PeerCall.make({ name: "kv.key", request: Entry, reply: Owned, error: Schema.String })
const put = "REPLACE INTO entries SELECT ?, ?, shard FROM owners WHERE shard = ? AND node = ? RETURNING key"
const makeRouter = Effect.gen(function* () {
  const [{ changes, self }, { calls }] = [yield* Membership, yield* Reachability]
  const here = Effect.fn(function* ({ key, value }: typeof Entry.Type) {
    const shard = shardOfKey(key, shards.length)
    const isOwner = value === undefined ? ownerOf(shard) === self : !!sql(put, key, value, shard, self)
    if (!isOwner) return yield* Effect.fail(`${self} does not own shard ${shard}`)
    const stored = sql("SELECT value FROM entries WHERE key = ?", key)?.["value"]?.toString()
    return { key, value: stored, owner: self }
  })
  yield* keyCall.serve(calls, here)
  const hints = new Map<number, string>()
  const forget = (id: string) => Effect.sync(() => hints.forEach((to, at) => to === id && hints.delete(at)))
  yield* Stream.runForEach(changes, ({ member }) => forget(member.id)).pipe(Effect.forkScoped)
  const attempt = Effect.fn(function* (entry: typeof Entry.Type) {
    const shard = shardOfKey(entry.key, shards.length)
    const owner = hints.get(shard) ?? ownerOf(shard)
    hints.set(shard, owner)
    const orForget = Effect.onError(() => forget(owner))
    return yield* owner === self ? orForget(here(entry)) : orForget(keyCall.call(calls, owner, entry))
  })
  const schedule = Schedule.upTo(Schedule.spaced("200 millis"), { duration: "30 seconds" })
  return (entry: typeof Entry.Type) => Effect.retry(attempt(entry), schedule)
})

const decodeLimits = Schema.decodeEffect(Schema.fromJsonString(Limits))
const listen = Effect.fn(function* (port: number) {
  const [route, { current, set }] = [yield* makeRouter, yield* Settings]
  const respond = Effect.fn(function* (key: string, value: string | undefined) {
    const { value: limits } = yield* current
    if (key === "") return value === undefined ? limits : yield* Effect.tap(decodeLimits(value), set)
    if ((value?.length ?? 0) > limits.valueLengthMax) return yield* Effect.fail("the value is too long")
    return yield* route({ key, value })
  })
  const server = createServer((request, response) => {
    void text(request)
      .then((body) =>
        Effect.runPromise(respond(request.url?.slice(1) ?? "", request.method === "PUT" ? body : undefined))
      )
      .then((reply) => response.end(`${JSON.stringify(reply)}\n`))
      .catch((error) => response.writeHead(500).end(`${String(error)}\n`))
  })
  yield* Effect.addFinalizer(() => Effect.sync(() => server.close()))
  server.listen(port, "127.0.0.1")
})

// 5. Leader placement
const rtt = (from: string, to: string) => (from === "a" || to === "a" ? "80 millis" : "2 millis")
const engine = Layer.unwrap(Membership.useSync(({ self }) => InMemoryGroups.layerNode(self))).pipe(
  Layer.provide(InMemoryGroups.layer({ groups: { index: { leader: "a", voters } }, rtt }))
)
const locality = LeaderLocality.layer({
  policy: "quorumLatency",
  mode: "act",
  interval: "1s",
  persistence: 0,
  settle: 0
}).pipe(Layer.provide([EngineProbe.layer, HeartbeatRowExchange.layer]))

const service = (port: number) =>
  Layer.mergeAll(
    Layer.effectDiscard(listen(port)),
    placement,
    ElectionGate.layerConsensusGroups,
    locality
  ).pipe(Layer.provide([settings, engine]))

// 6. The same layers in an agent
const kv = defineFeature({
  name: "kv",
  config: { kv: { port: required(Schema.Int, "Port of the key-value API.") } },
  layer: (config) => Layer.merge(Layer.orDie(service(config.kv.port)), fencedDispatcher(dispatcher))
})

const [mode, self = "a", gossipPort = "7001", port = "8001", ...seeds] = process.argv.slice(2)
if (mode === "node") {
  const peers = cluster(self, Number(gossipPort), seeds)
  await Effect.runPromise(Effect.provide(balance, Layer.provideMerge(service(Number(port)), peers)))
} else makeAgent([drain, kv, rebalancer]).main({ name: "kv" })
