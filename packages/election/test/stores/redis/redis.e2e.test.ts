// @effect-diagnostics missingEffectError:off
/** The store in real servers. `trial:election -- --over redis` has the failovers and cuts. */
import dns from "node:dns"
import { connect, createServer } from "node:net"
import { pipeline } from "node:stream"

import { skippable } from "@coterie/membership/testing"
import { freePorts, type RedisSetup, requireEngine, selfSigned, startRedisSetup } from "@coterie/tools-engines"
import { assert, describe, it, layer, vi } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Redacted, Schedule } from "effect"

import { LeaseStore } from "../../../src/index.ts"
import { layerRedis } from "../../../src/stores/redis/redis.ts"
import { leaseStoreContract } from "../../../src/testing/index.ts"
import { present } from "../../support/present.ts"

class Setup extends Context.Service<Setup, RedisSetup>()("@coterie/election/test/store/redis.e2e.test/Setup") {}

type Store = LeaseStore["Service"]

const storeAt = (url: string) => layerRedis({ url: Redacted.make(url) })
/** The store of another process. */
const open = (url: string) => Effect.map(Layer.build(storeAt(url)), Context.get(LeaseStore))
const often = { schedule: Schedule.spaced(50), times: 600 }

const tryTaking = Effect.fnUntraced(function* (store: Store, name: string, holder: string, ttlMillis = 300) {
  const from = yield* store.read(name)
  const epoch = yield* store.takeOver(name, { from, holder, ttlMillis, epochMin: (from?.epoch ?? 0) + 1 })
  return epoch === undefined ? undefined : { holder, epoch }
})

const take = (...given: Parameters<typeof tryTaking>) =>
  tryTaking(...given).pipe(
    Effect.filterOrFail((by) => by !== undefined),
    Effect.retry(often)
  )

const problemOf = (url: string) =>
  Effect.flatMap(open(url), (store) =>
    Effect.map(Effect.flip(tryTaking(store, "problem", "a")), ({ message }) => message)
  )

/** The lines that an effect logs. */
const logOf = Effect.fnUntraced(function* <E, R>(effect: Effect.Effect<unknown, E, R>) {
  const logged: Array<string> = []
  yield* Effect.provide(effect, Logger.layer([Logger.make(({ message }) => void logged.push(String(message)))]))
  return logged
})

/** What a new process logs while it takes a lease. */
const logAt = (url: string, name: string) => logOf(Effect.flatMap(open(url), (store) => take(store, name, "a")))

/** Takes a command away from a server's users until the scope ends. */
const forbid = (server: RedisSetup["servers"][number], command: string) =>
  Effect.acquireRelease(server.command("ACL", "SETUSER", "default", `-${command}`), () =>
    server.command("ACL", "SETUSER", "default", `+${command}`)
  )

const start = (extraConfiguration = "") => startRedisSetup({ engine: "redis", topology: "single", extraConfiguration })

/** The texts must be equally long, because a reply begins with its length. */
const replacing = (real: string, imitated: string) =>
  async function* (chunks) {
    for await (const chunk of chunks) yield String(chunk).replace(real, imitated)
  }

/** One address, as a managed service has it: new connections go to `target()`, and open ones stay where they are. */
const addressFor = Effect.fnUntraced(function* (target: () => string) {
  const [port] = yield* Effect.promise(() => freePorts(1))
  const relay = createServer((client) =>
    pipeline(client, connect(Number(new URL(target()).port), "127.0.0.1"), client, () => {})
  )
  yield* Effect.acquireRelease(
    Effect.callback<void>((resume) => void relay.listen(port, "127.0.0.1", () => resume(Effect.void))),
    () => Effect.sync(() => relay.close())
  )
  return `redis://127.0.0.1:${port}`
})

/** The server copies the primary, and then becomes a primary again. */
const follow = ([replica]: RedisSetup["servers"], primaryUrl: string) =>
  replica.command("REPLICAOF", "127.0.0.1", new URL(primaryUrl).port).pipe(
    Effect.andThen(
      replica.command("INFO", "replication").pipe(
        Effect.filterOrFail((info) => info.includes("link_status:up")),
        Effect.retry(often)
      )
    ),
    Effect.andThen(replica.command("REPLICAOF", "NO", "ONE"))
  )

const setups = [
  ["redis", "single"],
  ["redis8", "sentinel"],
  ["valkey", "cluster"]
] as const

for (const [engine, topology] of setups) {
  const started = Layer.effect(Setup, Effect.orDie(startRedisSetup({ engine, topology })))
  const store = Layer.unwrap(Effect.map(Setup, ({ url }) => storeAt(url)))
  describe.skipIf(!requireEngine(engine, "leases in Redis").available)(`leases in ${engine}, ${topology}`, () => {
    layer(Layer.provideMerge(store, started), { timeout: "60 seconds", excludeTestServices: true })((it) => {
      for (const { name, run } of leaseStoreContract) it.effect(name, ({ skip }) => skippable(run, skip))

      it.effect("a lease that has vanished is waited out for its own time, and its notes come back", () =>
        Effect.gen(function* () {
          const { settled, url } = yield* Setup
          const a = yield* LeaseStore
          const b = yield* open(url)
          const first = yield* take(a, "lost", "a", 1500)
          yield* a.notes.write("lost", "text", { by: first, from: 0, text: "n1 is drained" })
          yield* b.read("lost")
          yield* (yield* settled("{coterie}")).primary.command("FLUSHALL")
          const lostAt = performance.now()
          assert.isFalse(yield* a.renew("lost", first))
          assert.isAbove((yield* take(b, "lost", "b", 1)).epoch, first.epoch)
          assert.isAtLeast(performance.now() - lostAt, 1500)
          const note = yield* (yield* open(url)).notes.read("lost", "text")
          assert.deepStrictEqual(note, { version: 1, text: "n1 is drained" })
        }).pipe(Effect.scoped)
      )

      it.effect("tokens go on rising when no process remembers", () =>
        Effect.gen(function* () {
          const { settled, url } = yield* Setup
          const first = yield* take(yield* open(url), "new", "a")
          yield* (yield* settled("{coterie}")).primary.command("FLUSHALL")
          assert.isAbove((yield* take(yield* open(url), "new", "b")).epoch, first.epoch)
        }).pipe(Effect.scoped)
      )

      if (topology !== "single")
        it.effect("waits for the replicas, but leads with a warning where WAIT is refused", () =>
          Effect.gen(function* () {
            const { primary } = yield* (yield* Setup).settled("{coterie}")
            const store = yield* LeaseStore
            const by = yield* take(store, "no wait", "a")
            assert.include(yield* primary.command("INFO", "commandstats"), "cmdstat_wait:")
            yield* forbid(primary, "wait")
            const renew = Effect.map(store.renew("no wait", by), (isDone) => assert.isTrue(isDone))
            const logged = yield* logOf(Effect.andThen(renew, renew))
            assert.lengthOf(logged, 1)
            assert.include(logged[0], "the server refuses WAIT")
          }).pipe(Effect.scoped)
        )

      if (topology === "sentinel") {
        it.effect("refuses a URL with only one of the Sentinels, and Sentinels that do not tell their epoch", () =>
          Effect.gen(function* () {
            const { sentinels, url } = yield* Setup
            assert.deepStrictEqual(yield* logAt(url, "all"), [])
            assert.match((yield* logAt(url.replace(/,[^,]*/, ""), "two")).join(), /the URL leaves out Sentinels/)
            assert.include(yield* problemOf(url.replace(/,[^,]*,[^,/?]*/, "")), "knows 3 Sentinels; the URL leaves out")
            yield* Effect.forEach(sentinels, (sentinel) => forbid(sentinel, "sentinel|master"))
            assert.include(yield* problemOf(url), "allow +sentinel|master")
          }).pipe(Effect.scoped)
        )

        it.effect("a write counts only if most Sentinels name the server, however many replicas have it", () =>
          Effect.gen(function* () {
            const { sentinels, settled } = yield* Setup
            const store = yield* LeaseStore
            const by = yield* take(store, "confirmed", "a")
            const [replica] = (yield* settled("{coterie}")).replicas
            yield* sentinels[1].node.kill
            assert.isTrue(yield* store.renew("confirmed", by))
            yield* sentinels[2].node.pause
            assert.match(
              (yield* Effect.flip(store.renew("confirmed", by))).message,
              /no majority of the Sentinels .* names .*ECONNREFUSED.* does not answer/
            )
            yield* replica.node.kill
            yield* sentinels[1].node.restart
            assert.isTrue(yield* Effect.retry(store.renew("confirmed", by), often))
          })
        )
      }

      if (topology === "cluster")
        it.effect("a renewal needs most primaries, and the first use of a server most of the others", () =>
          Effect.gen(function* () {
            const { servers, settled, url } = yield* Setup
            const { primary } = yield* settled("{coterie}")
            const [one, other] = servers.slice(0, 3).filter((server) => server !== primary)
            const by = yield* take(yield* LeaseStore, "most", "a")
            yield* forbid(one, "exists")
            assert.match(yield* problemOf(url), /no majority of the Cluster's primaries/)
            const store = yield* open(url)
            assert.isTrue(yield* store.renew("most", by))
            yield* forbid(other, "exists")
            assert.match((yield* Effect.flip(store.renew("most", by))).message, /no majority/)
          }).pipe(Effect.scoped)
        )

      if (topology === "cluster")
        it.effect("the witnesses are the primaries of the moment, not those that a process first saw", () =>
          Effect.gen(function* () {
            const { servers, settled, url } = yield* Setup
            const store = yield* open(url)
            const by = yield* take(store, "reshaped", "a")
            const { primary } = yield* settled("{coterie}")
            const [one, other] = servers.slice(0, 3).filter((server) => server !== primary)
            const { replicas } = yield* settled((yield* settled("b")).primary === one ? "b" : "c")
            const failOverTo = (server: RedisSetup["servers"][number]) =>
              Effect.andThen(
                Effect.ignoreCause(server.command("CLUSTER", "FAILOVER")),
                primary.command("CLUSTER", "SLOTS")
              ).pipe(
                Effect.filterOrFail((ranges) => ranges.some(([, , [, port]]) => port === server.node.ports.client)),
                Effect.retry({ schedule: Schedule.spaced(500), times: 60 })
              )
            yield* Effect.acquireRelease(failOverTo(replicas[0]), () => Effect.orDie(failOverTo(one)))
            yield* forbid(other, "exists")
            yield* forbid(replicas[0], "exists")
            assert.match((yield* Effect.flip(store.renew("reshaped", by))).message, /no majority/)
          }).pipe(Effect.scoped)
        )

      if (topology === "cluster")
        it.effect("a lease is renewed while its slot moves to another primary, and after that", () =>
          Effect.gen(function* () {
            const { servers, settled } = yield* Setup
            const { primary: from } = yield* settled("{coterie}")
            const to = present(servers[servers.indexOf(from) === 0 ? 1 : 0])
            const store = yield* open(from.node.url.replace("127.0.0.1", "localhost"))
            const by = yield* take(store, "moving", "a")
            const slot = String(yield* from.command("CLUSTER", "KEYSLOT", "{coterie}"))
            const fromId = yield* from.command("CLUSTER", "MYID")
            const toId = yield* to.command("CLUSTER", "MYID")
            yield* to.command("CLUSTER", "SETSLOT", slot, "IMPORTING", String(fromId))
            yield* from.command("CLUSTER", "SETSLOT", slot, "MIGRATING", String(toId))
            const keys = yield* from.command("CLUSTER", "GETKEYSINSLOT", slot, "1000")
            yield* from.command("MIGRATE", "127.0.0.1", String(to.node.ports.client), "", "0", "5000", "KEYS", ...keys)
            assert.isTrue(yield* store.renew("moving", by))
            for (const server of [to, from]) yield* server.command("CLUSTER", "SETSLOT", slot, "NODE", String(toId))
            assert.isTrue(yield* store.renew("moving", by))
          }).pipe(Effect.scoped)
        )
    })
  })
}

it.live.skipIf(!requireEngine("valkey", "failovers by Sentinel").available)(
  "a replaced primary that Sentinel promotes again is a new server, also for a process that has just started",
  () =>
    Effect.gen(function* () {
      const { sentinels, settled, url } = yield* startRedisSetup({ engine: "valkey", topology: "sentinel" })
      const { primary, replicas } = yield* settled("{coterie}")
      const a = yield* open(url)
      yield* a.release("back", yield* take(a, "back", "a"))
      yield* primary.node.pause
      yield* take(yield* open(url), "back", "later")
      yield* Effect.forEach(replicas, ({ node }) => node.kill)
      yield* primary.node.resume
      yield* Effect.forEach(sentinels, ({ command }) =>
        command("SENTINEL", "get-master-addr-by-name", "main").pipe(
          Effect.filterOrFail(([, port]) => Number(port) === primary.node.ports.client),
          Effect.retry({ ...often, times: 1200 })
        )
      )
      const b = yield* open(url)
      assert.isUndefined((yield* Effect.retry(b.read("back"), often)).holder)
      assert.isUndefined(yield* tryTaking(b, "back", "b", 60_000))
      yield* take(b, "back", "b")
    }).pipe(Effect.scoped)
)

describe.skipIf(!requireEngine("redis", "a store in one Redis").available)("a store in one Redis", () => {
  it.live("waits out a free lease that was restored from a snapshot, also in a process that has just started", () =>
    Effect.gen(function* () {
      const { servers, url } = yield* start()
      const a = yield* open(url)
      yield* a.release("old", yield* take(a, "old", "a"))
      yield* servers[0].command("SAVE")
      yield* take(a, "old", "a")
      yield* servers[0].node.restart
      const b = yield* open(url)
      assert.isUndefined(yield* tryTaking(b, "old", "b", 60_000))
      yield* take(b, "old", "b")
    }).pipe(Effect.scoped)
  )

  it.live("waits out a restored lease also if its earlier holder releases it again", () =>
    Effect.gen(function* () {
      const { servers, url } = yield* start()
      const a = yield* open(url)
      const by = yield* take(a, "old", "a", 60_000)
      yield* servers[0].command("SAVE")
      yield* a.release("old", by)
      yield* take(yield* open(url), "old", "b")
      yield* servers[0].node.restart
      assert.strictEqual((yield* Effect.retry(a.read("old"), often)).holder, "a")
      assert.isTrue(yield* a.release("old", by))
      const c = yield* open(url)
      assert.isUndefined(yield* tryTaking(c, "old", "c"))
      assert.isAbove(yield* c.waitMillis("old", { ttlMillis: 1 }), 30_000)
      const cover = { untilMillis: Infinity, ttlMillis: 1000 }
      assert.isAtMost(yield* c.waitMillis("old", { ttlMillis: 60_000, cover }), 1101)
    }).pipe(Effect.scoped)
  )

  it.live.each([[[]], [["named", `${"0".repeat(40)}/0`]]])(
    "takes at once what an earlier release has released at this server, beside the fields %j",
    (fields) =>
      Effect.gen(function* () {
        const { servers, url } = yield* start()
        const [, id] = /master_replid:(\w+)/.exec(yield* servers[0].command("INFO"))
        const lease = ["holder", "", "epoch", "7", "seq", "2", "ttl", "60000", "server", String(id)]
        yield* servers[0].command("HSET", "{coterie}:mixed", ...lease, ...fields)
        assert.isDefined(yield* tryTaking(yield* open(url), "mixed", "a"))
        assert.strictEqual(yield* servers[0].command("HGET", "{coterie}:mixed", "server"), id)
      }).pipe(Effect.scoped)
  )

  it.live("takes a released lease at once after a new replica, but waits if the server has been a replica", () =>
    Effect.gen(function* () {
      const { servers, url } = yield* start("repl-diskless-sync-delay 0")
      const other = yield* start("repl-diskless-sync-delay 0")
      const waitMillis = Effect.flatMap(open(url), (store) =>
        Effect.andThen(store.read("kept"), store.waitMillis("kept", { ttlMillis: 60_000 }))
      )
      const a = yield* open(url)
      yield* a.release("kept", yield* take(a, "kept", "a"))
      yield* follow(other.servers, url)
      assert.strictEqual(yield* waitMillis, 0)
      yield* a.release("kept", yield* take(a, "kept", "a"))
      assert.strictEqual(yield* a.waitMillis("kept", { ttlMillis: 60_000 }), 0)
      // Earlier releases wait unless this field has the current id.
      const written = yield* servers[0].command("HGET", "{coterie}:kept", "server")
      assert.include(yield* servers[0].command("INFO", "replication"), `master_replid:${String(written)}`)
      yield* follow(servers, other.url)
      assert.isAbove(yield* waitMillis, 30_000)
    }).pipe(Effect.scoped)
  )

  it.live("refuses a renewal at a primary whose address has gone to its only replica", () =>
    Effect.gen(function* () {
      const old = yield* start("repl-diskless-sync-delay 0")
      const next = yield* start()
      let target = old
      const [port] = yield* Effect.promise(() => freePorts(1))
      const forward = (client) =>
        pipeline(client, connect(Number(new URL(target.url).port), "127.0.0.1"), client, () => {})
      yield* Effect.acquireRelease(
        Effect.sync(() => createServer(forward).listen(port, "127.0.0.1")),
        (server) => Effect.sync(() => server.close())
      )
      const replicasAre = (state: RegExp) =>
        old.servers[0].command("INFO", "replication").pipe(
          Effect.filterOrFail((info) => state.test(String(info))),
          Effect.retry(often)
        )
      yield* next.servers[0].command("REPLICAOF", "127.0.0.1", new URL(old.url).port)
      yield* old.servers[0].command("SET", "written", "1")
      yield* replicasAre(/state=online,offset=[1-9]/)
      const store = yield* open(`redis://127.0.0.1:${port}`)
      const by = yield* take(store, "promoted", "a", 60_000)
      yield* next.servers[0].command("REPLICAOF", "NO", "ONE")
      yield* replicasAre(/connected_slaves:0/)
      assert.isTrue(yield* store.renew("promoted", by), "a replica that is only serviced stops no leader")
      target = next
      assert.include((yield* Effect.flip(store.renew("promoted", by))).message, "now leads to another server")
    }).pipe(Effect.scoped)
  )

  it.live("resolves a name to the IP version that the URL chooses", () =>
    Effect.gen(function* () {
      const url = (yield* start()).url.replace("127.0.0.1", "redis.test")
      const lookup = yield* Effect.acquireRelease(
        Effect.sync(() =>
          vi
            .spyOn(dns, "lookup")
            .mockImplementation((_, __, found: (...answer: ReadonlyArray<unknown>) => void) =>
              setImmediate(found, null, "127.0.0.1", 4)
            )
        ),
        (spy) => Effect.sync(() => spy.mockRestore())
      )
      yield* take(yield* open(`${url}?family=6`), "family", "a")
      assert.strictEqual(lookup.mock.calls[0][1].family, 6)
    }).pipe(Effect.scoped)
  )

  it.live("needs only the documented rights, and says what is wrong with a login, a database or a replica", () =>
    Effect.gen(function* () {
      const { servers, url } = yield* start(
        "user app on >right ~{coterie}:* +eval +exists +hget +hset +info +time +wait +select"
      )
      const as = (login: string) => url.replace("//", `//${login}@`)
      yield* take(yield* open(`${as("app:right")}/2`), "mine", "a")
      assert.include(yield* servers[0].command("INFO", "keyspace"), "db2:keys=1")
      assert.match(yield* problemOf(as("app:wrong")), /access was refused: .*WRONGPASS/)
      assert.match(yield* problemOf(`${url}/99`), /DB index is out of range/)
      yield* servers[0].command("REPLICAOF", "127.0.0.1", String((yield* Effect.promise(() => freePorts(1)))[0]))
      assert.match(yield* problemOf(url), /this server is a replica/)
    }).pipe(Effect.scoped)
  )

  it.live.each([
    ["has become a replica", (port: string) => ["REPLICAOF", "127.0.0.1", port]],
    ["has lost its replicas", () => ["CONFIG", "SET", "min-replicas-to-write", "1"]]
  ] as const)("follows its address to the new primary when the old one %s", ([, demotion]) =>
    Effect.gen(function* () {
      const old = yield* start()
      const next = yield* start()
      let primary = old
      const store = yield* open(yield* addressFor(() => primary.url))
      const by = yield* take(store, "moved", "a")
      yield* old.servers[0].command(...demotion(new URL(next.url).port))
      primary = next
      assert.match((yield* Effect.flip(store.renew("moved", by))).message, /READONLY|NOREPLICAS/)
      assert.isUndefined(yield* store.read("moved"))
      assert.isAbove((yield* take(store, "moved", "a")).epoch, by.epoch)
    }).pipe(Effect.scoped)
  )

  it.live("waits for a replica only once it has loaded the data, and then needs WAIT", () =>
    Effect.gen(function* () {
      const { servers, url } = yield* start("repl-diskless-sync-delay 600")
      const other = yield* start()
      const replicaIs = (state: RegExp) =>
        servers[0].command("INFO", "replication").pipe(
          Effect.filterOrFail((info) => state.test(String(info))),
          Effect.retry(often)
        )
      const store = yield* open(url)
      const by = yield* take(store, "syncing", "a")
      yield* other.servers[0].command("REPLICAOF", "127.0.0.1", new URL(url).port)
      yield* replicaIs(/state=wait_bgsave/)
      assert.isTrue(yield* store.renew("syncing", by))

      yield* servers[0].command("CONFIG", "SET", "repl-diskless-sync-delay", "0")
      yield* replicaIs(/state=online,offset=[1-9]/)
      const refused = Effect.andThen(forbid(servers[0], "wait"), Effect.flip(store.renew("syncing", by)))
      assert.include((yield* Effect.scoped(refused)).message, "a primary with replicas needs WAIT")
      yield* other.servers[0].node.pause
      assert.include((yield* Effect.flip(store.renew("syncing", by))).message, "no replica has acknowledged")
    }).pipe(Effect.scoped)
  )

  it.live("renews many leases at once although one of two replicas is frozen", () =>
    Effect.gen(function* () {
      const { servers, url } = yield* start()
      const replicas = [yield* start(), yield* start()]
      for (const replica of replicas) yield* replica.servers[0].command("REPLICAOF", "127.0.0.1", new URL(url).port)
      yield* servers[0].command("INFO", "replication").pipe(
        Effect.filterOrFail((info) => String(info).match(/state=online,offset=[1-9]/g)?.length === 2),
        Effect.retry(often)
      )
      const store = yield* open(url)
      const names = Array.from({ length: 100 }, (_, index) => `job ${index}`)
      const held = yield* Effect.forEach(names, (name) => take(store, name, "a"))
      yield* replicas[0].servers[0].node.pause
      const renew = (name, index) => store.renew(name, held[index])
      assert.notInclude(yield* Effect.forEach(names, renew, { concurrency: "unbounded" }), false)
    }).pipe(Effect.scoped)
  )

  it.live("speaks TLS, and verifies the server", () =>
    Effect.gen(function* () {
      const { certificate: cert, key } = (yield* selfSigned).files
      const [port] = yield* Effect.promise(() => freePorts(1))
      yield* start(`tls-port ${port}\ntls-cert-file ${cert}\ntls-key-file ${key}\ntls-auth-clients no`)
      yield* take(yield* open(`rediss://127.0.0.1:${port}?caFile=${cert}`), "secure", "a")
      assert.match(yield* problemOf(`rediss://127.0.0.1:${port}`), /self-signed certificate.*caFile=FILE.*verify=false/)
      assert.match(yield* problemOf(`rediss://localhost:${port}?caFile=${cert}`), /altnames.*servername=NAME/)
      yield* take(yield* open(`rediss://localhost:${port}?verify=false`), "unverified", "a")
    }).pipe(Effect.scoped)
  )

  it.live("gets a leader with a rising token from a server that refuses TIME", () =>
    Effect.gen(function* () {
      const { url } = yield* start('rename-command TIME ""')
      const before = Date.now()
      assert.isAtLeast((yield* take(yield* open(url), "timeless", "a")).epoch, before)
    }).pipe(Effect.scoped)
  )

  it.live.each([
    ["maxmemory_policy:noeviction", "maxmemory_policy:eviction\r\n", "may evict the lease"],
    ["connected_slaves:0\r\nmaster_failover_state:no", "connected_slaves:1\r\nslave0:state=online,lag=", "no offsets"]
  ])("refuses a server that answers INFO like Dragonfly: %j", ([real, imitated, expected]) =>
    Effect.gen(function* () {
      const { url } = yield* start()
      const [port] = yield* Effect.promise(() => freePorts(1))
      const relay = createServer((client) =>
        pipeline(client, connect(Number(new URL(url).port), "127.0.0.1"), replacing(real, imitated), client, () => {})
      )
      yield* Effect.acquireRelease(
        Effect.callback<void>((resume) => void relay.listen(port, "127.0.0.1", () => resume(Effect.void))),
        () => Effect.sync(() => relay.close())
      )
      assert.include(yield* problemOf(`redis://127.0.0.1:${port}`), expected)
    }).pipe(Effect.scoped)
  )

  it.live("refuses a server whose policy may evict the lease, until that is changed", () =>
    Effect.gen(function* () {
      const { servers, url } = yield* start("maxmemory 100mb\nmaxmemory-policy allkeys-lru")
      assert.include(yield* problemOf(url), "allkeys-lru may evict the lease")
      yield* servers[0].command("CONFIG", "SET", "maxmemory-policy", "volatile-lru")
      yield* take(yield* open(url), "kept", "a")
    }).pipe(Effect.scoped)
  )
})

it.live.skipIf(!requireEngine("redis", "leases in Redis").available)(
  "reads of a lease and its notes share one script if they begin together, and not once it has left",
  () =>
    Effect.gen(function* () {
      const { servers, url } = yield* start()
      const store = yield* open(url)
      const by = yield* take(store, "shared", "a")
      yield* store.notes.write("shared", "text", { by, from: 0, text: "kept" })
      yield* servers[0].command("CONFIG", "RESETSTAT")
      const later = Effect.callback((resume) => void setImmediate(() => resume(store.read("shared"))))
      const [lease, note] = yield* Effect.all([store.read("shared"), store.notes.read("shared", "text"), later], {
        concurrency: 3
      })
      assert.deepStrictEqual([lease?.holder, note?.text], ["a", "kept"])
      assert.include(yield* servers[0].command("INFO", "commandstats"), "cmdstat_eval:calls=2,")
    })
)
