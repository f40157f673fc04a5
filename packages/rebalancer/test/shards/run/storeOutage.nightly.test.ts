/** `storeOutage` at stores that forget, and the wait for a lease that is left of it. */
import { execFile } from "node:child_process"
import { join } from "node:path"
import { promisify } from "node:util"

import { freePorts, requireEngine, startRedisSetup } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { hostsHere, until } from "../../support/hostsHere.ts"

const storeOutage = "5 minutes"

const endWait = async (store: string) => {
  const program = join(import.meta.dirname, "../../../../../examples/end-wait.ts")
  const options = ["--conditions=@coterie/source", "--no-warnings", program, store, "rooms"]
  return (await promisify(execFile)(process.execPath, options)).stdout
}

it("a wait for the lease of a crashed process says whose it is and when it ends, and an operator ends it", async () => {
  const { folder, runs, sql, start } = hostsHere()
  const old = await start("old", { storeOutage })
  await old.ready()
  await old.stop()
  sql("UPDATE coterie_lease SET holder = 'old@127.0.0.1:1#run' WHERE name = 'rooms'")
  const [ops = 0] = await freePorts(1)
  const logged: Array<string> = []
  const warn = (fields: object) => void logged.push(JSON.stringify(fields))
  const host = await start("new", { storeOutage, ops, logger: { info: () => {}, warn, error: warn } })

  const sentence = /old@127.0.0.1:1 is not renewing its lease.* expire at \d{4}-[-\dT:]+Z, in [45]m/
  await until(() => logged.some((line) => sentence.test(line)))
  assert.match(await host.call("key", null, { timeout: 500 }).then(String, String), sentence)
  assert.match(await (await fetch(`http://127.0.0.1:${ops}/v1/shards`)).text(), sentence)
  assert.lengthOf(
    logged.filter((line) => sentence.test(line)),
    1
  )

  assert.include(await endWait(`sqlite:${join(folder, "app.db")}`), "is free")
  await until(() => runs("new") === 4)
})

it.live.skipIf(!requireEngine("valkey", "storeOutage at Valkey").available)(
  "shards run again soon after Valkey has restarted empty",
  () =>
    Effect.gen(function* () {
      const { servers, url: store } = yield* startRedisSetup({ engine: "valkey", topology: "single" })
      const { command, node } = servers[0] ?? assert.fail()
      const { runs, start, warnings } = hostsHere()
      const options = { store, storeOutage, host: "127.0.0.1", lease: "4 seconds", expect: 2 } as const
      const hosts = yield* Effect.promise(() => Promise.all([start("a", options), start("b", options)]))
      yield* Effect.promise(() => Promise.all(hosts.map((host) => host.ready())))
      assert.match(warnings.join("\n"), /this store can lose writes/)

      yield* node.kill
      yield* node.restart
      yield* Effect.promise(async () => {
        await until(async () => Boolean(await Effect.runPromise(command("HGET", "{coterie}:rooms", "holder"))))
        await until(async () => (await hosts[1].tryCall("key", null)).outcome === "answered")
        await until(() => runs("a") + runs("b") === 4)
        await Promise.all(hosts.map((host) => host.stop()))
      })
    })
)
