/** What `openReads` refuses, and how it fails. The store is a port that accepts connections and never answers. */
import { createServer, type Socket } from "node:net"

import { afterAll, assert, beforeAll, describe, expect, it } from "vitest"

import { openReads } from "../src/openReads.ts"

const sockets: Array<Socket> = []
const server = createServer((socket) => void sockets.push(socket.on("error", () => {})))
let store = ""
beforeAll(async () => {
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  store = `etcd:http://127.0.0.1:${(server.address() as { port: number }).port}`
})
afterAll(() => {
  for (const socket of sockets) socket.destroy()
  server.close()
})

const load = () => 1

describe("openReads", () => {
  it.each([
    [{ store: undefined }, /store/],
    [{ store: "http://a.invalid" }, /the one node nearby/],
    [{ store: "etcd:http://a.invalid,http://b.invalid" }, /the one node nearby/],
    [{ store: "rqlite:http://me:secret@a.invalid" }, /without a path or a user, not "rqlite:http:\/\/\*\*\*@/],
    [{ store: "nats:nats://a.invalid" }, /cannot choose the replica/],
    [{ interval: 1 }, /interval must be at least 50 ms/],
    [{ timeout: 0 }, /timeout must be more than zero/],
    [{ logger: {} }, /logger must be an object with the methods/],
    [{ timeOut: 5 }, /timeOut is not an option/]
  ])("refuses %j", async (options, message) => {
    await expect(openReads({ store, ...options } as never)).rejects.toThrow(message)
  })

  it("takes undefined as unset, also within tls", async () => {
    const unset = { voter: undefined, auth: undefined, interval: undefined, logger: undefined }
    const reads = await openReads({ store: store.replace("http", "https"), ...unset, tls: { ca: undefined } })
    await expect(reads.close()).resolves.toBeUndefined()
  })

  it.each([
    ["bounded_staleness:0", undefined, /is not a read level/],
    ["bounded_staleness:2s", undefined, /is not a read level/],
    ["strong", { after: -1 }, /after must be/],
    ["strong", { after: Number.NaN }, /after must be/],
    ["strong", { after: null }, /after must be/],
    ["strong", { position: 5 }, /position is not an option/],
    ["strong", 5, /must be an object/]
  ])("refuses a read at %s with %j", async (level, options, message) => {
    await using reads = await openReads({ store })
    const read = reads.run(level as never, () => assert.fail("it ran"), options as never)
    await expect(read).rejects.toMatchObject({ code: "invalid", message: expect.stringMatching(message) })
  })

  it.each([
    [{ level: "strong" }, /level must be "bounded_staleness/],
    [{ level: "eventual" }, /level must be "bounded_staleness/],
    [{ max: 0 }, /max must be/],
    [{ load: undefined }, /load must be a function/],
    [{ ttl: 5 }, /ttl is not an option/]
  ])("refuses a cache with %j", async (options, message) => {
    await using reads = await openReads({ store })
    assert.throws(() => reads.cache({ level: "bounded_staleness:1", load, ...options } as never), message)
  })

  it("rejects with what the function throws, times out and aborts, and refuses reads once closed", async () => {
    const reads = await openReads({ store, timeout: "50 millis" })
    const error = new Error("mine")
    await expect(reads.run("strong", () => Promise.reject(error))).rejects.toBe(error)
    let signal: AbortSignal | undefined
    const hung = reads.run("bounded_staleness:1", (target) => new Promise(() => (signal = target.signal)))
    await expect(hung).rejects.toMatchObject({ _tag: "ReadFailed", code: "timeout" })
    assert.isTrue(signal?.aborted)
    const cache = reads.cache({ level: "bounded_staleness:1", load })
    await reads.close()
    await reads.close()
    await expect(reads.run("eventual", load)).rejects.toMatchObject({ code: "closed" })
    await expect(cache.get("k")).rejects.toMatchObject({ code: "closed" })
  })
})
