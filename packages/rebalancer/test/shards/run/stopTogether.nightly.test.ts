import { once } from "node:events"
import { setTimeout as sleep } from "node:timers/promises"

import { expect, it } from "vitest"

import { hostsHere } from "../../support/hostsHere.ts"

it("a handler still reaches its own shard and another kind when one signal stops both kinds", async () => {
  const { start } = hostsHere()
  const stopping = new AbortController()
  const entered = Promise.withResolvers()
  const { signal } = stopping
  const [, users, rooms] = await Promise.all([
    start("elsewhere", { name: "users" }),
    start("here", { name: "users", run: undefined, signal }),
    start("here", {
      signal,
      run: (_, { answer, call, leaving }) =>
        answer(async ({ key, question }) => {
          if (question === "inner") return "rooms at here"
          entered.resolve()
          await once(leaving, "abort")
          // The users own nothing here, so they would have stopped by now.
          await Promise.race([users.ended, sleep(1000)])
          return [await call(key, "inner"), await users.call(key, null)]
        })
    })
  ])
  await Promise.all([users.ready(), rooms.ready()])
  const calling = rooms.call("key", "outer", { timeout: "30 seconds" })
  await entered.promise
  stopping.abort()
  expect(await calling).toEqual(["rooms at here", "users at elsewhere"])
})
