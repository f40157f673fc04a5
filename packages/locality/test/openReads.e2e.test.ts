/** `openReads` on real engines. Cuts and slow links need a WAN; `npm run trial:reads` has those. */
import { execFile } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"

import {
  requireEngine,
  requireVersions,
  selfSigned,
  startEtcdCluster,
  startRqliteCluster
} from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"

import { startLearner } from "../../election/test/support/etcdLearner.ts"
import { type AbortableTarget, Reads, type ReadsOptionsInput } from "../src/index.ts"
import { etcdClient, post, rqliteClient, scopedReads, startThree, until, untilLocal } from "./support/readEngines.ts"

const etcdVersions = requireVersions("etcd", "openReads")
const engines = [
  ...requireVersions("rqlite", "openReads").map((gate) => ({
    gate,
    engine: "rqlite" as const,
    client: rqliteClient
  })),
  ...etcdVersions.map((gate) => ({ gate, engine: "etcd" as const, client: etcdClient }))
]

/** Runs the program with this number on a page of the manual against a node. */
const runPage = async (path: string, index: number, url: string) => {
  const page = readFileSync(join(import.meta.dirname, "../../../docs", path), "utf8")
  const source = [...page.matchAll(/^```ts\n([\s\S]*?)^```/gm)][index]?.[1] ?? ""
  const words = ["--conditions=@coterie/source", "--input-type=module-typescript", "-e", source, "program", url]
  return (await promisify(execFile)(process.execPath, words, { cwd: import.meta.dirname, timeout: 60_000 })).stdout
}

/** Waits for a warning of the service that matches. */
const warning = (options: ReadsOptionsInput, pattern: RegExp) =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => void lines.push(JSON.stringify(message)))])
    yield* Layer.build(Layer.provide(Reads.layer({ interval: "50 millis", ...options }), logger))
    yield* Effect.promise(() => until(() => lines.some((line) => pattern.test(line))))
  }).pipe(Effect.scoped)

describe.each(engines)("openReads on $gate.name", ({ client, engine, gate }) => {
  it.live.skipIf(!gate.available)(
    "reads locally, reads its own writes, caches, and fails rather than exceed its bound without a majority",
    () =>
      Effect.gen(function* () {
        const [first, second, near] = yield* startThree(engine, gate.program)
        const reads = yield* scopedReads({ store: `${engine}:${near.url}`, timeout: "3 seconds" })
        let loads = 0
        const load = (_: string, target: AbortableTarget) => ((loads += 1), client.read(target))
        const cache = reads.cache({ level: "bounded_staleness:2", load })
        yield* Effect.promise(async () => {
          await client.write(first.url, "0")
          await untilLocal(reads)
          for (const value of ["1", "2", "3"]) {
            const after = await client.write(first.url, value)
            assert.strictEqual((await reads.run("bounded_staleness:60", client.read, { after })).value, value)
          }
          const local = await reads.run("bounded_staleness:60", client.read)
          assert.include(local, { value: "3", servedBy: "replica" })
          assert.deepStrictEqual(await reads.run("strong", client.read), {
            value: "3",
            servedBy: "leader",
            age: 0
          })

          // One load lasts for longer than the bound while nothing is written.
          let since = performance.now()
          let counted = loads
          const values = new Set()
          await until(async () => {
            values.add(await cache.get("k"))
            if (loads !== counted) [since, counted] = [performance.now(), loads]
            return performance.now() - since > 2500
          })
          assert.deepStrictEqual([...values], ["3"])
          await client.write(first.url, "4")
          await until(async () => (await cache.get("k")) === "4")
          await client.write(first.url, "5")
          cache.invalidate("k")
          assert.strictEqual(await cache.get("k"), "5")
          if (engine === "etcd") {
            await post(`${first.url}/v3/kv/put`, { key: btoa("colour"), value: btoa("red") })
            if (gate === etcdVersions.at(-1))
              for (const program of [1, 2])
                assert.include(await runPage("developers/reads.md", program, near.url), "red")
          } else
            assert.match(
              await runPage("developers/reads.md", 0, near.url),
              /values: \[ \[ 1 \] \] \} (replica|leader) \d/
            )
        })

        yield* Effect.all([first.kill, second.kill])
        const killedAt = performance.now()
        yield* Effect.promise(async () => {
          await until(() => performance.now() - killedAt > 2000)
          const outcomes = await Promise.allSettled([reads.run("bounded_staleness:2", client.read), cache.get("k")])
          assert.deepStrictEqual(
            outcomes.map(({ status }) => status),
            ["rejected", "rejected"]
          )
          assert.include(await reads.run("eventual", client.read), { servedBy: "replica", age: Infinity })
        })
      })
  )
})

describe.each(engines.slice(0, 2))("with a voter, openReads on $engine", ({ client, engine, gate }) => {
  it.live.skipIf(!gate.available)(
    "goes on reading when the node nearby is unresponsive or dead, or the voter is dead",
    () =>
      Effect.gen(function* () {
        const [voter, , near] = yield* startThree(engine, gate.program)
        const reads = yield* scopedReads({
          store: `${engine}:${near.url}`,
          voter: voter.url,
          timeout: "60 seconds"
        })
        yield* Effect.promise(() => client.write(voter.url, "1").then(() => untilLocal(reads)))
        yield* near.pause
        yield* Effect.promise(async () => {
          // The node may have led.
          await until(() => reads.run("strong", client.read).then(Boolean, () => false))
          assert.include(await reads.run("bounded_staleness:600", client.read), {
            value: "1",
            servedBy: "leader"
          })
        }).pipe(Effect.ensuring(near.resume))
        yield* Effect.promise(() => untilLocal(reads))
        // It hands leadership over first, if it leads.
        yield* near.stop
        const answer = yield* Effect.promise(() => reads.run("bounded_staleness:60", client.read))
        assert.include(answer, { value: "1", servedBy: "leader" })

        // The stopped node is the voter of these reads.
        const swapped = yield* scopedReads({ store: `${engine}:${voter.url}`, voter: near.url, timeout: "60 seconds" })
        const cache = swapped.cache({ level: "bounded_staleness:60", load: (_, target) => client.read(target) })
        yield* Effect.promise(async () => {
          await until(() => swapped.run("strong", client.read).then(Boolean, () => false))
          await untilLocal(swapped)
          cache.invalidate("k")
          assert.strictEqual(await cache.get("k"), "1")
        })
      })
  )
})

describe.skipIf(!requireEngine("rqlite", "openReads").available)("openReads on rqlite", () => {
  it.live("discards an answer from a node that restarted during the read", () =>
    Effect.gen(function* () {
      const [node] = (yield* startRqliteCluster({ voters: 1 })).nodes
      if (node === undefined) return assert.fail()
      const reads = yield* scopedReads({ store: `rqlite:${node.url}`, timeout: "60 seconds" })
      const run = Effect.runPromiseWith(yield* Effect.context())
      const restart = () => run(Effect.andThen(node.kill, node.restart))
      yield* Effect.promise(async () => {
        await untilLocal(reads)
        const { servedBy, value } = await reads.run("bounded_staleness:60", async ({ level }) => {
          if (level === "none") await restart()
          return level
        })
        assert.deepStrictEqual([servedBy, value], ["leader", "strong"])
        await untilLocal(reads)
      })
    })
  )

  it.live("reads locally during a long write, but not from a node that restarted and replays it", () =>
    Effect.gen(function* () {
      const [node] = (yield* startRqliteCluster({ voters: 1 })).nodes
      if (node === undefined) return assert.fail()
      const { url } = node
      const reads = yield* scopedReads({ store: `rqlite:${url}`, timeout: "60 seconds" })
      const read = () => reads.run("bounded_staleness:600", rqliteClient.read)
      const isBlocked = () =>
        fetch(`${url}/status`, { signal: AbortSignal.timeout(500) }).then(
          () => false,
          ({ name }) => name === "TimeoutError"
        )
      yield* Effect.promise(async () => {
        await rqliteClient.write(url, "1")
        await untilLocal(reads)
        const endless =
          "INSERT INTO t WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x FROM c) SELECT 2, max(x) FROM c"
        post(`${url}/db/execute`, [endless]).catch(() => undefined)
        await until(isBlocked)
        for (let count = 0; count < 20; count++) assert.include(await read(), { value: "1", servedBy: "replica" })
      })
      yield* node.kill
      yield* Effect.forkScoped(node.restart)
      yield* Effect.promise(async () => {
        await until(isBlocked)
        assert.strictEqual((await reads.run("bounded_staleness:600", ({ level }) => level)).value, "strong")
      })
      yield* node.kill
    })
  )

  it.live("a cache notices a write with RETURNING, which rqlite does not count as a change", () =>
    Effect.gen(function* () {
      const { url = "" } = (yield* startRqliteCluster({ voters: 1 })).nodes[0] ?? {}
      yield* Effect.promise(() => rqliteClient.write(url, "old"))
      const reads = yield* scopedReads({ store: `rqlite:${url}` })
      const cache = reads.cache({
        level: "bounded_staleness:1",
        load: (_, target) => rqliteClient.read(target)
      })
      yield* Effect.promise(async () => {
        await untilLocal(reads)
        assert.strictEqual(await cache.get("k"), "old")
        await post(`${url}/db/request`, ["UPDATE t SET v = 'new' RETURNING v"])
        const writtenAt = performance.now()
        await until(() => performance.now() - writtenAt > 1000)
        assert.strictEqual(await cache.get("k"), "new")
      })
    })
  )

  it.live("works over TLS with the permissions status and query, and says when query is missing", () =>
    Effect.gen(function* () {
      const { certificate, files } = yield* selfSigned
      const users = [
        { username: "admin", password: "s3cret", perms: ["all"] },
        { username: "reader", password: "r", perms: ["status", "query"] },
        { username: "agent", password: "a", perms: ["status"] }
      ]
      const { nodes } = yield* startRqliteCluster({ voters: 1, tls: files, users })
      const place = { store: `rqlite:${nodes[0]?.url}`, tls: { ca: certificate } }
      const reads = yield* scopedReads({ ...place, auth: { username: "reader", password: "r" } })
      yield* Effect.promise(() => untilLocal(reads))
      yield* warning(
        { ...place, auth: { username: "agent", password: "a" } },
        /the password, and that the user has the permission query/
      )
    })
  )
})

describe.skipIf(!etcdVersions.every(({ available }) => available))("openReads on etcd", () => {
  it.live.each([
    { name: "the gateway", separateHttp: false },
    { name: "gRPC", separateHttp: true }
  ])("needs the right to read one key, over $name", ({ separateHttp }) =>
    Effect.gen(function* () {
      const program = etcdVersions.at(-1)?.program ?? ""
      const { nodes } = yield* startEtcdCluster({ nodes: 1, program, separateHttp })
      const { clientUrl = "", url = "" } = nodes[0] ?? {}
      const admin = (path: string, body: unknown) => post(`${url}/v3/auth/${path}`, body)
      yield* Effect.promise(async () => {
        for (const name of ["root", "reader", "other"]) await admin("user/add", { name, password: name })
        await admin("user/grant", { user: "root", role: "root" })
        await admin("role/add", { name: "reads" })
        await admin("role/grant", { name: "reads", perm: { permType: "READ", key: btoa("coterie/reads") } })
        await admin("user/grant", { user: "reader", role: "reads" })
        await admin("enable", {})
      })
      const store = `etcd:${clientUrl}`
      const reads = yield* scopedReads({ store, auth: { username: "reader", password: "reader" } })
      yield* Effect.promise(() => untilLocal(reads))
      yield* warning({ store, auth: { username: "other", password: "other" } }, /may read the key coterie\/reads/)
    })
  )

  it.live("reads at a learner with the help of a voter, and warns of a version that can read stale data", () =>
    Effect.gen(function* () {
      const { name = "", program = "" } = etcdVersions[0] ?? {}
      const cluster = yield* startEtcdCluster({ nodes: 1, program })
      const voter = cluster.nodes[0]?.url ?? ""
      const store = `etcd:${(yield* startLearner(cluster, program)).url}`
      const reads = yield* scopedReads({ store, voter })
      yield* Effect.promise(async () => {
        const after = await etcdClient.write(voter, "1")
        assert.strictEqual((await reads.run("strong", etcdClient.read)).value, "1")
        await untilLocal(reads)
        assert.strictEqual((await reads.run("bounded_staleness:60", etcdClient.read, { after })).value, "1")
      })
      yield* warning({ store }, /a learner cannot confirm/)
      if (name === "etcd 3.4.23") yield* warning({ store, voter }, /stale data after a pause.*3\.4\.42/)
    })
  )
})
