import { freePorts } from "@coterie/tools-engines"
import { Effect, Layer, Logger, Metric } from "effect"
import { assert, expect, it } from "vitest"

import { ShardKind } from "../../../src/index.ts"
import { ShardCluster } from "../../../src/ShardCluster.ts"
import { hostsHere } from "../../support/hostsHere.ts"

const status = async (port: number, path: string, method = "GET") =>
  (await fetch(`http://127.0.0.1:${port}${path}`, { method })).status

const scrape = async (port) => (await fetch(`http://127.0.0.1:${port}/metrics`)).text()

const untilStatus = (port: number, path: string, wanted: number) =>
  expect.poll(() => status(port, path), { timeout: 60_000 }).toBe(wanted)

it("a process is ready from its first placement until it drains, and its port answers nothing else", async () => {
  const [probes = 0, ...ports] = await freePorts(4)
  const peers = Object.fromEntries(["a", "b", "c"].map((id, index) => [id, `http://127.0.0.1:${ports[index]}`]))
  const { start } = hostsHere()
  const a = await start("a", { probes, peers })
  assert.deepStrictEqual([await status(probes, "/health/live"), await status(probes, "/health/ready")], [200, 503])
  for (const path of ["/", "/v1/shards"]) assert.strictEqual(await status(probes, path), 404)
  assert.strictEqual(await status(probes, "/health/live", "POST"), 404)

  for (const self of ["b", "c"]) await start(self, { peers })
  await untilStatus(probes, "/health/ready", 200)
  await a.drain()
  assert.deepStrictEqual([await status(probes, "/health/live"), await status(probes, "/health/ready")], [200, 503])
  await a.stop()
  await expect(status(probes, "/health/live")).rejects.toThrow("fetch failed")
})

it("kinds of shards share the port, and another process is refused", async () => {
  const [probes = 0] = await freePorts(1)
  const { start } = hostsHere()
  await start("a", { probes })
  await untilStatus(probes, "/health/ready", 200)
  const jobs = await start("a", { probes, name: "jobs" })
  await jobs.drain()
  assert.strictEqual(await status(probes, "/health/ready"), 503)
  await jobs.stop()
  assert.strictEqual(await status(probes, "/health/ready"), 200)
  await expect(start("b", { probes })).rejects.toThrow(/the port of probes cannot be opened: .*EADDRINUSE/)
})

it("both ports serve the metrics of the shards and of the program, from the program's own registry", async () => {
  const [probes, ops] = await freePorts(2)
  const Lots = ShardKind.make({ name: "lots", shards: 2 })
  const cluster = ShardCluster.layer({ name: "house", store: "sqlite::memory:", lease: 1000, probes, ops })
  await Effect.gen(function* () {
    yield* Metric.update(Metric.counter("bids_total"), 3)
    for (const port of [probes, ops])
      yield* Effect.promise(() =>
        expect
          .poll(() => scrape(port), { timeout: 20_000 })
          .toMatch(/^(?=.*\ncoterie_bids_total 3\n)(?=.*coterie_shards_owned\{space="lots"\} 2)/s)
      )
  }).pipe(
    Effect.provide(
      Lots.layer({ run: () => Effect.void }).pipe(Layer.provide(cluster), Layer.provide(Logger.layer([])))
    ),
    Effect.provideService(Metric.MetricRegistry, new Map()),
    Effect.runPromise
  )
})
