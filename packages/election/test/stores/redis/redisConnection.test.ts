import { once } from "node:events"
import { createServer } from "node:net"

import { Effect } from "effect"
import { Redis } from "ioredis"
import { assert, it, onTestFinished } from "vitest"

import { connectToRedis } from "../../../src/stores/redis/redisConnection.ts"

it("says of every command to a frozen server that it timed out, also of one that the first timeout cuts short", async () => {
  const server = createServer((socket) => socket.on("error", () => undefined).resume()).listen(0, "127.0.0.1")
  await once(server, "listening")
  const endpoint = { host: "127.0.0.1", port: server.address().port }
  const connection = connectToRedis(Redis, { endpoint, timeoutMillis: 400 })
  onTestFinished(connection.close)
  onTestFinished(() => void server.close())
  const fail = Effect.flip(connection.send("PING"))
  const failures = await Effect.runPromise(Effect.all([fail, Effect.delay(fail, 200)], { concurrency: 2 }))
  for (const { detail } of failures) assert.match(detail, /timed ?out/i)
})
