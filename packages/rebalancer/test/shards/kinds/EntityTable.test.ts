import { Clock, Context, Effect, Latch } from "effect"
import { expect, it, onTestFinished, vi } from "vitest"

import { forkHandlersWith } from "../../../src/shards/calls/handlers.ts"
import { EntityTable } from "../../../src/shards/kinds/entities/EntityTable.ts"

it("a thousand streams that have waited for a build get their entity in several turns of the event loop", async () => {
  const services = Context.empty()
  const clock = Context.get(services, Clock.Clock)
  const isBuilt = Latch.makeUnsafe()
  const fork = forkHandlersWith(services)
  const options = { services, fork, clock, idleMillis: Infinity, limit: Infinity, warn() {}, onBuilt() {} }
  const table = new EntityTable({ ...options, build: () => isBuilt.await })
  onTestFinished(() => Effect.runPromise(table.closeAll))
  let started = 0
  const inFirstTurn = Promise.withResolvers<number>()
  const handler = table.handler(() => {
    if (started++ === 0) setImmediate(() => inFirstTurn.resolve(started))
  })
  const run = { attempt: { name: "rooms", waitMillis: 60_000 }, clock, isMine: () => true, onLeaving() {} }
  for (let count = 0; count < 1000; count++) handler({ key: "hall" }, run)
  isBuilt.openUnsafe()
  expect(await inFirstTurn.promise).toBeLessThan(500)
  await vi.waitFor(() => expect(started).toBe(1000), 60_000)
})
