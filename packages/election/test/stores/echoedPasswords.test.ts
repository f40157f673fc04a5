import { once } from "node:events"
import { createServer as createHttpServer } from "node:http"
import { type AddressInfo, createServer, type Server, type Socket } from "node:net"
import { text } from "node:stream/consumers"
import { inspect } from "node:util"

import { withoutStalls } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Pool } from "pg"

import { hidePasswords } from "../../src/engines/core/hidePasswords.ts"
import { openStore, type Store } from "../../src/lead/openStore.ts"
import { LeaseStore } from "../../src/stores/LeaseStore.ts"
import { describeRedisError } from "../../src/stores/redis/describeRedisError.ts"

const password = 's3cret"/,x'
const login = `me:${encodeURIComponent(password)}`

/** Everything that the error of a read at this server holds. */
const errorAt = (server: Server, storeAt: (port: number) => Store) =>
  Effect.gen(function* () {
    yield* Effect.acquireRelease(
      Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening")),
      () => Effect.sync(() => server.close())
    )
    const store = Layer.unwrap(openStore(storeAt((server.address() as AddressInfo).port)))
    const error = yield* Effect.flip(
      Effect.provide(
        LeaseStore.use((leases) => leases.read("x")),
        store
      )
    )
    return `${error.message} ${inspect(error, { depth: 9 })}`
  }).pipe(withoutStalls)

const onData = (answer: (data: Buffer, socket: Socket) => void) =>
  createServer((socket) => socket.on("error", () => {}).on("data", (data: Buffer) => answer(data, socket)))

/** Asks for a password in clear text, and refuses it by name. */
const postgres = () =>
  onData((data, socket) => {
    if (data[0] !== "p".charCodeAt(0)) return void socket.write("R\0\0\0\x08\0\0\0\x03")
    const fields = `SFATAL\0C28P01\0Mrefused ${data.toString("utf8", 5)}\0`
    socket.end(`E\0\0\0${String.fromCharCode(fields.length + 4)}${fields}`)
  })

describe("a password that the server repeats", () => {
  it.live.each<[string, string]>([
    ["ERR unknown command 'auth', with args beginning with: 'me' 's3cret", "unknown command 'auth'"],
    [`WRONGPASS refused ${password}`, "refused ***"]
  ])("is hidden for Redis: %s", ([reply, shown]) =>
    Effect.gen(function* () {
      const server = onData((data, socket) => socket.write(`-${reply}\r\n`.repeat(String(data).split("*").length - 1)))
      const error = yield* errorAt(server, (port) => `redis://${login}@127.0.0.1:${port}`)
      assert.include(error, shown)
      assert.notInclude(error, "s3cret")
    })
  )

  it.live.each<[string, (port: number) => Store]>([
    ["a URL", (port) => `postgres://${login}@127.0.0.1:${port}/app`],
    ["a pool", (port) => new Pool({ host: "127.0.0.1", port, user: "me", password: async () => password })]
  ])("is hidden for PostgreSQL, with %s", ([, storeAt]) =>
    Effect.gen(function* () {
      const error = yield* errorAt(postgres(), storeAt)
      assert.include(error, "refused ***")
      assert.notInclude(error, "s3cret")
    })
  )

  it.live.each<[string, number]>([
    ["etcd", 400],
    ["etcd", 200],
    ["rqlite", 401],
    ["rqlite", 200]
  ])("is hidden for %s, with status %i", ([kind, status]) =>
    Effect.gen(function* () {
      const token = Buffer.from(`me:${password}`).toString("base64")
      const server = createHttpServer((request, response) => {
        void text(request).then((body) => {
          const error = `${request.headers.authorization} ${password}`
          return response.writeHead(status).end(kind === "etcd" ? body : JSON.stringify({ error, results: [] }))
        })
      })
      const error = yield* errorAt(server, (port) => `${kind}:http://${login}@127.0.0.1:${port}`)
      assert.match(error, /\*\*\*|token/)
      assert.notInclude(error, "s3cret")
      assert.notInclude(error, token)
    })
  )
})

describe("a weak password", () => {
  it("leaves longer words alone", () => {
    assert.strictEqual(hidePasswords("wrong password 'pass'", ["pass", ""]), "wrong password '***'")
  })

  it("leaves a redirection of Redis readable", () => {
    assert.strictEqual(describeRedisError(new Error("MOVED 1 redis:6379"), "redis"), "MOVED 1 redis:6379")
  })
})
