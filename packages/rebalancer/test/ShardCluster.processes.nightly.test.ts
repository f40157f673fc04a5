/** `ShardCluster.layer` in real processes, with a SQLite file or among peers. */
import { fork } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { freePorts } from "@coterie/tools-engines"
import { describe, expect, it, onTestFinished } from "vitest"

import { hostsHere, until } from "./support/hostsHere.ts"

const program = join(process.env["COTERIE_PROGRAMS"] ?? "", "kindsInCluster.js")
const rooms = { rooms: {} }

const clusterAt = async (place: "a store" | "peers") => {
  const { folder, sql, start: startRunShards } = hostsHere()
  const ports = await freePorts(3)
  const peers = Object.fromEntries(["a", "b", "c"].map((id, index) => [id, `http://127.0.0.1:${ports[index]}`]))
  const spawn = (self: string, options = {}) => {
    const where =
      place === "peers"
        ? { peers, stateFile: join(folder, self), secret: "sixteen characters" }
        : { store: `sqlite:${join(folder, "app.db")}` }
    const child = fork(program, [JSON.stringify({ self, lease: 2000, ...where, ...options })], { execArgv: [] })
    const exited = once(child, "exit")
    const end = (signal: NodeJS.Signals) => (child.kill(signal), exited)
    onTestFinished(async () => void (await end("SIGKILL")))
    const waiting = []
    child.on("message", ({ error, id, value }) =>
      error === undefined ? waiting[id].resolve(value) : waiting[id].reject(new Error(error))
    )
    const ask = (name: string, ...args) => {
      child.send({ id: waiting.push(Promise.withResolvers()) - 1, name, args })
      return waiting.at(-1).promise
    }
    return { ask, end }
  }
  const start = async (self: string, options = {}) => {
    const started = spawn(self, options)
    await started.ask("start")
    return started
  }
  /** Makes the store unusable until the returned function is called. */
  const lockStore = () => {
    const database = new DatabaseSync(join(folder, "app.db"), { timeout: 5000 })
    database.exec("BEGIN EXCLUSIVE")
    return () => database.close()
  }
  const storedCount = () => sql("SELECT holder FROM coterie_lease WHERE name = 'app.shards.rooms'")[0]?.holder
  return { lockStore, spawn, sql, start, startRunShards, storedCount }
}

const get = (port: number, path: string) => fetch(`http://127.0.0.1:${port}${path}`)
const readiness = async (port: number) => (await get(port, "/health/ready")).status

describe.for(["a store", "peers"] as const)("with %s", (place) => {
  it("shards run and fail over while a process without kinds leads", async () => {
    const { start } = await clusterAt(place)
    const a = await start("a")
    // Among peers, the smallest name leads.
    if (place === "a store") await until(() => a.ask("leads"))
    const b = await start("b", { kinds: rooms })
    // The first election among peers needs all of them.
    const idle = place === "peers" ? await start("c") : undefined
    expect(await b.ask("call", "rooms")).toBe("rooms at b")
    await idle?.end("SIGTERM")
    const c = await start("c", { kinds: rooms })
    await c.ask("ready")
    await b.end("SIGKILL")
    await until(async () => (await c.ask("seen")).starts >= 4)
    expect(await c.ask("call", "rooms")).toBe("rooms at c")
    expect(await a.ask("leads")).toBe(true)
    expect((await a.ask("seen")).tasks).toBeGreaterThan(0)
    expect((await c.ask("seen")).log).not.toMatch(/ignores|unauthenticated/)
    expect(await c.end("SIGTERM")).toEqual([0, null])
  })

  it("a leader's task that always throws is tried again, and stops no shard", async () => {
    const { start } = await clusterAt(place)
    const names = place === "peers" ? ["a", "b", "c"] : ["a"]
    const all = await Promise.all(
      names.map((self) => start(self, { hasBrokenTask: true, kinds: self === "a" ? rooms : {} }))
    )
    await all[0].ask("ready")
    const tasks = async () =>
      (await Promise.all(all.map(({ ask }) => ask("seen")))).reduce((sum, seen) => sum + seen.tasks, 0)
    const before = await tasks()
    await until(async () => (await tasks()) >= before + 1)
    expect(await all[0].ask("seen")).toMatchObject({ starts: 4, stops: 0 })
  })
})

it("the store refuses another number of shards, until previousShards names its own", async () => {
  const { sql, start, storedCount } = await clusterAt("a store")
  const old = await start("a", { kinds: { users: { shards: 2 }, ...rooms } })
  await old.ask("ready")
  const changed = { kinds: { rooms: { shards: 8, previousShards: 4 } } }
  const early = await start("b", changed)
  await until(async () => (await early.ask("seen")).log.includes("started with 8 of them, the others with 4"))
  expect(storedCount()).toBe("4")
  await Promise.all([early.end("SIGTERM"), old.end("SIGTERM")])

  await expect(start("c", { kinds: { users: { shards: 2 }, rooms: { shards: 8 } } })).rejects.toThrow(
    /^defect: .*Shards: shards is 8, but the store remembers 4 shards of rooms.*previousShards: 4/
  )
  await (await start("d", changed)).ask("ready")
  await until(() => storedCount() === "8")
  await expect(start("e", { kinds: rooms })).rejects.toThrow("remembers 8 shards")

  sql("DELETE FROM coterie_lease WHERE name = 'app.shards.rooms'")
  await until(() => storedCount() === "8")
})

it("a kind joins the cluster of runShards that has its name, and keeps its number", async () => {
  const { sql, start, startRunShards } = await clusterAt("a store")
  const old = await startRunShards("old", { lease: 2000 })
  await old.ready()
  await until(() => sql("SELECT * FROM coterie_lease WHERE name = 'rooms#shards'").length > 0)
  await expect(start("a", { name: "rooms", kinds: { rooms: { shards: 8 } } })).rejects.toThrow("remembers 4 shards")
  const b = await start("b", { name: "rooms", kinds: rooms })
  await b.ask("ready")
  await old.stop()
  expect(await b.ask("call", "rooms")).toBe("rooms at b")
})

it("the probes are ready while all kinds of a merge are, and never without a kind", async () => {
  const { start } = await clusterAt("a store")
  const [probes, bare] = await freePorts(2)
  const kinds = { ...rooms, users: { expect: 2 } }
  const a = await start("a", { probes, kinds })
  await start("c", { probes: bare })
  await a.ask("call", "rooms")
  expect([(await get(probes, "/health/live")).status, await readiness(probes)]).toEqual([200, 503])
  await start("b", { kinds })
  await until(async () => (await readiness(probes)) === 200)
  expect(await readiness(bare)).toBe(503)
  await a.ask("drain", "users")
  expect(await readiness(probes)).toBe(503)
  await expect(start("d", { probes })).rejects.toThrow(/^defect: .*ShardCluster: the port of probes cannot be opened/)
})

it("with storeOutage, shards outlast the store, and a new kind waits for it", async () => {
  const { lockStore, spawn, start } = await clusterAt("a store")
  const options = { lease: 1000, storeOutage: "5 minutes" }
  const a = await start("a", { ...options, kinds: rooms })
  await a.ask("ready")
  // Without the option, this cluster shows when the outage has been long enough.
  const witness = await start("w", { name: "other", lease: 2000, kinds: rooms })
  await witness.ask("ready")
  const unlock = lockStore()
  const b = spawn("b", { ...options, kinds: { users: {} } })
  const called = b.ask("call", "users")
  await until(async () => (await witness.ask("seen")).stops === 4)
  expect(await a.ask("call", "rooms")).toBe("rooms at a")
  await b.ask("start")
  expect((await b.ask("seen")).starts).toBe(0)
  unlock()
  expect(await called).toBe("users at b")
  expect(await a.ask("seen")).toMatchObject({ starts: 4, stops: 0 })
})

it("the port for coterie shards lists every kind", async () => {
  const { start } = await clusterAt("a store")
  const [ops] = await freePorts(1)
  await start("a", { ops })
  await (await start("b", { kinds: { ...rooms, users: { shards: 2 } } })).ask("ready")
  const json = async (path: string) => (await get(ops, path)).json()
  expect((await json("/v1/shards")).spaces.map(({ name }) => name).toSorted()).toEqual(["rooms", "users"])
  expect((await json("/v1/shards/users")).shards).toMatchObject([{ owner: "b" }, { owner: "b" }])
  expect((await get(ops, "/v1/shards/app")).status).toBe(404)
})

it("a process that is stopping leaves the lead to another", async () => {
  const { start } = await clusterAt("peers")
  const a = await start("a")
  const [b, c] = await Promise.all([start("b", { kinds: rooms }), start("c", { kinds: rooms })])
  await until(() => a.ask("leads"))
  await until(async () => (await b.ask("seen")).starts > 0)
  await b.ask("hold")
  const before = await b.ask("seen")
  const ended = b.end("SIGTERM")
  await until(async () => JSON.stringify(await a.ask("explain")).includes("unwilling"))
  // Among peers, the smallest name would follow.
  await a.ask("resign")
  await until(() => c.ask("leads"))
  expect((await b.ask("seen")).tasks).toBe(before.tasks)
  await b.ask("release")
  expect(await ended).toEqual([0, null])
})

it("a leader without kinds stays for a move that is under way, but only for a lease", async () => {
  const { start } = await clusterAt("a store")
  const a = await start("a")
  await until(() => a.ask("leads"))
  const b = await start("b", { kinds: rooms })
  await b.ask("ready")
  await b.ask("hold")
  await start("c", { kinds: rooms })
  await until(async () => (await b.ask("seen")).stops > 0)
  const since = performance.now()
  expect(await a.end("SIGTERM")).toEqual([0, null])
  expect(performance.now() - since).toBeGreaterThan(1900)
})
