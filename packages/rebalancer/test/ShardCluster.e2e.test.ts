/** `ShardCluster.layer` in the test's own process. */
import { LeaseStore } from "@coterie/election"
import { freePorts } from "@coterie/tools-engines"
import { Effect, Layer, Logger, ManagedRuntime, Schema } from "effect"
import { expect, it, onTestFinished } from "vitest"

import { ShardKind } from "../src/index.ts"
import { ShardCluster } from "../src/ShardCluster.ts"
import { hostsHere } from "./support/hostsHere.ts"

it.for([
  [{ name: "app" }, "ShardCluster: set store to a database"],
  [{ store: "sqlite:app.db" }, "ShardCluster: name is missing"],
  [{ name: "app", store: "postgres://db/app" }, "ShardCluster: host is needed"],
  [{ name: "app", store: "sqlite:app.db", storeOutage: "1 second" }, "storeOutage must be longer than lease"]
])("%j is a defect", async ([options, expected]) => {
  const build = Effect.scoped(Layer.build(ShardCluster.layer(options)))
  expect(await Effect.runPromise(Effect.catchDefect(build, ({ message }) => Effect.succeed(message)))).toContain(
    expected
  )
})

it("provides no LeaseStore, which would replace the program's own", async () => {
  const layer = ShardCluster.layer({ name: "app", store: `sqlite:${hostsHere().folder}/app.db` })
  const found = await Effect.runPromise(Effect.provide(Effect.serviceOption(LeaseStore), layer))
  expect(found._tag).toBe("None")
})

it("a kind shares the port for coterie shards with runShards", async () => {
  const { folder, start } = hostsHere()
  const [ops] = await freePorts(1)
  const Users = ShardKind.make({ name: "users", shards: 2, request: Schema.Null, reply: Schema.Int })
  const runtime = ManagedRuntime.make(
    Users.layer({ run: () => Users.answer(() => Effect.succeed(7)) }).pipe(
      Layer.provide(ShardCluster.layer({ name: "app", store: `sqlite:${folder}/app.db`, lease: 1000, ops })),
      Layer.provide(Logger.layer([]))
    )
  )
  onTestFinished(() => runtime.dispose())
  await (await start("a", { ops })).ready()
  expect(await runtime.runPromise(Users.call("key", null, { timeout: 30_000 }))).toBe(7)
  const list = async (name) => (await fetch(`http://127.0.0.1:${ops}/v1/shards/${name}`)).json()
  expect([(await list("users")).shards.length, (await list("rooms")).shards.length]).toEqual([2, 4])
  expect((await list("jobs")).detail).toMatch(/there are (users, rooms|rooms, users)$/)
})
