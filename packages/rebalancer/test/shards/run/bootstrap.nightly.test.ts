import { join } from "node:path"

import { lead } from "@coterie/election/lead"
import { Membership, SwimMembership } from "@coterie/membership"
import { UdpTransport } from "@coterie/membership/transport/udp"
import { freePorts } from "@coterie/tools-engines"
import { Effect, Layer, References } from "effect"
import { assert, describe, it } from "vitest"

import type { RunningShards } from "../../../src/runShards.ts"
import { hostsHere, until } from "../../support/hostsHere.ts"

const keys = Array.from({ length: 24 }, (_, index) => `key-${index}`)

const addressesOf = (host: RunningShards) => new Set(keys.map((key) => host.ownerOf(key)?.address))
const answersOf = async (host: RunningShards) => new Set(await Promise.all(keys.map((key) => host.call(key, 1))))

/** Whether a process without the secret is let in, as one of the last release would ask. */
const admitsStranger = (host: RunningShards) =>
  Effect.flatMap(Membership, (membership) =>
    Effect.isSuccess(membership.join([host.ownerOf("key")?.address ?? ""]))
  ).pipe(
    Effect.provide(
      SwimMembership.layer({ cluster: "rooms", self: "stranger", plaintext: true }).pipe(
        Layer.provide(UdpTransport.layer({ port: 0 }))
      )
    ),
    Effect.provideService(References.MinimumLogLevel, "None"),
    Effect.runPromise
  )

const peersOf = async () => {
  const ports = await freePorts(3)
  return Object.fromEntries(["a", "b", "c"].map((id, index) => [id, `http://127.0.0.1:${ports[index]}`]))
}

const secretRow = "SELECT holder FROM coterie_lease WHERE name = '#secret'"

describe("a store that forgets", () => {
  it("gets its secret back, and tokens go on rising", async () => {
    const { runs, sql, start } = hostsHere()
    const a = await start("a")
    await start("b")
    await until(() => runs("a") === 2 && runs("b") === 2)
    const secret = sql(secretRow)
    sql("DELETE FROM coterie_lease")
    await until(() => sql(secretRow).length > 0)
    await a.stop()
    await until(() => runs("b") === 4)
    assert.lengthOf(secret, 1)
    assert.deepStrictEqual(sql(secretRow), secret)
  })

  it("is restored from before the cluster was sealed: it stays sealed, and a new process gets shards", async () => {
    const { runs, sql, start } = hostsHere()
    const first = await start("a", { plaintext: true })
    await first.ready()
    sql("CREATE TABLE backup AS SELECT * FROM coterie_lease")
    await first.stop()
    const b = await start("b")
    await b.ready()
    sql("DELETE FROM coterie_lease")
    sql("INSERT INTO coterie_lease SELECT * FROM backup")
    await start("c")
    await until(() => runs("b") === 2 && runs("c") === 2)
    await b.ready()
    assert.isFalse(await admitsStranger(b))
  })
})

it("a process on a copy of the database runs a cluster of its own", async () => {
  const { folder, runs, sql, start } = hostsHere()
  const production = await start("production")
  await production.ready()
  sql(`VACUUM INTO '${join(folder, "copy.db")}'`)
  await start("staging", { store: `sqlite:${join(folder, "copy.db")}` })
  await until(() => runs("staging") === 4 && runs("production") === 4)
  assert.deepStrictEqual(await answersOf(production), new Set(["rooms at production"]))
})

describe("sealing", () => {
  it("keeps a process without the store out of a new cluster", async () => {
    const a = await hostsHere().start("a")
    await a.ready()
    assert.isFalse(await admitsStranger(a))
  })

  it("leaves a cluster unencrypted until a process starts without plaintext", async () => {
    const { folder, runs, sql, start } = hostsHere()
    await lead({ store: `sqlite:${join(folder, "app.db")}`, signal: new AbortController().signal }, () => {})
    sql("INSERT INTO coterie_lease VALUES('rooms#leaders', 'old@127.0.0.1:4000#k3', 7, 1, 1)")
    const a = await start("a", { plaintext: true })
    const b = await start("b", { plaintext: true })
    await until(() => runs("a") === 2 && runs("b") === 2)
    await a.ready()
    assert.isAbove(a.ownerOf("key")?.token ?? 0, 8 * 2 ** 20)
    assert.isTrue(await admitsStranger(a))

    await b.stop()
    const sealing = await start("b")
    await until(() => runs("a") === 2 && runs("b") === 2)
    await sealing.ready()
    assert.deepStrictEqual(await answersOf(sealing), new Set(["rooms at a", "rooms at b"]))
    assert.isFalse(await admitsStranger(a))

    await Promise.all([a.stop(), sealing.stop()])
    const again = await start("a", { plaintext: true })
    await again.ready()
    assert.isFalse(await admitsStranger(again))
  })

  it("adds a secret to peers in two rolling deploys, during which every process runs shards", async () => {
    const { runs, start } = hostsHere()
    const peers = await peersOf()
    const secret = "a secret of the right length"
    const ids = ["a", "b", "c"]
    const hosts = await Promise.all(ids.map((self) => start(self, { peers, secret: undefined, plaintext: true })))
    await hosts[0].ready()
    for (const trust of [{ secret, plaintext: true }, { secret }])
      for (const [index, self] of ids.entries()) {
        await hosts[index].stop()
        hosts[index] = await start(self, { peers, ...trust })
        await until(() => ids.every((id) => runs(id) > 0))
        assert.sameMembers(
          [...(await answersOf(hosts[index]))],
          ids.map((id) => `rooms at ${id}`)
        )
      }
  })
})

describe("ports", () => {
  it("serve several kinds of shards, with a store", async () => {
    const { runs, start } = hostsHere()
    const [portA = 0, portB = 0, ops = 0] = await freePorts(3)
    const advertised = { host: "127.0.0.1", port: portB, advertise: "127.0.0.1" }
    const rooms = await start("a", { port: portA, ops })
    const jobs = await start("a", { port: portA, ops, name: "jobs" })
    await Promise.all([start("b", advertised), start("b", { ...advertised, name: "jobs" })])
    await until(() => runs("a") === 4 && runs("b") === 4)
    await Promise.all([rooms.ready(), jobs.ready()])
    assert.deepStrictEqual(await answersOf(rooms), new Set(["rooms at a", "rooms at b"]))
    assert.deepStrictEqual(addressesOf(jobs), new Set([`127.0.0.1:${portA}`, `127.0.0.1:${portB}`]))
    const told = await (await fetch(`http://127.0.0.1:${ops}/v1/shards`)).text()
    assert.match(told, /"name":"rooms".*"name":"jobs"/)
    const metrics = await (await fetch(`http://127.0.0.1:${ops}/metrics`)).text()
    for (const text of [metrics, jobs.metrics()]) assert.include(text, 'coterie_shards_owned{space="jobs"}')
    await rooms.stop()
    assert.deepStrictEqual(await answersOf(jobs), new Set(["jobs at a", "jobs at b"]))
    assert.strictEqual((await fetch(`http://127.0.0.1:${ops}/v1/shard?key=k`)).status, 200)
  })

  it("serve several kinds of shards, among peers", async () => {
    const { start } = hostsHere()
    const options = { peers: await peersOf(), secret: "a secret of the right length", expect: 3 }
    const [rooms, jobs] = await Promise.all(
      ["a", "b", "c"].flatMap((self) => [start(self, options), start(self, { ...options, name: "jobs" })])
    )
    await Promise.all([rooms.ready(), jobs.ready()])
    assert.includeMembers([...(await answersOf(rooms))], ["rooms at b"])
    assert.includeMembers([...(await answersOf(jobs))], ["jobs at b"])
    assert.match(
      await start("a", { peers: options.peers, name: "third" }).then(String, String),
      /secret and plaintext must be the same/
    )
  })

  it("are told to the others as advertised", async () => {
    const a = await hostsHere().start("a", { advertise: "127.0.0.2:7946" })
    await a.ready()
    assert.deepStrictEqual(addressesOf(a), new Set(["127.0.0.2:7946"]))
  })
})

describe("lead and runShards with one name and store", () => {
  it("refuse the second, in either order, and let it in once the first is gone", async () => {
    const { folder, start } = hostsHere()
    const stop = new AbortController()
    const options = {
      name: "rooms",
      store: `sqlite:${join(folder, "app.db")}`,
      lease: 1000,
      signal: stop.signal
    }
    const shards = await start("a")
    assert.match(await lead(options, () => "led").then(String, String), /"rooms" is in use in this store by runShards/)
    await shards.stop()

    const leads = Promise.withResolvers<void>()
    const leading = lead(options, ({ signal }) => {
      leads.resolve()
      return new Promise((ended) => signal.addEventListener("abort", ended))
    })
    await leads.promise
    assert.match(await start("a").then(String, String), /"rooms" is in use in this store by lead/)
    stop.abort()
    await leading
    await (await start("a")).ready()
  })
})

it.each([
  [{ secret: "a secret of the right length" }, "secret is for peers"],
  [{ store: "kubernetes:", host: "127.0.0.1" }, "secret is needed with kubernetes:"],
  [{ store: "kubernetes:", secret: "a secret of the right length", plaintext: true }, "plaintext cannot be set"],
  [{ advertise: "example.org" }, "advertise must be an IP address"],
  [{ port: 70_000 }, "port must be"]
])("refuses %j", async (options, sentence) => {
  assert.include(await hostsHere().start("a", options).then(String, String), sentence)
})
