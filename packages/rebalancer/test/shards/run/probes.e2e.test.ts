import { freePorts } from "@coterie/tools-engines"
import { assert, expect, it } from "vitest"

import { hostsHere } from "../../support/hostsHere.ts"

const status = async (port: number, path: string, method = "GET") =>
  (await fetch(`http://127.0.0.1:${port}${path}`, { method })).status

const untilStatus = (port: number, path: string, wanted: number) =>
  expect.poll(() => status(port, path), { timeout: 60_000 }).toBe(wanted)

it("a process is ready from its first placement until it drains, and its port answers nothing else", async () => {
  const [probes = 0, ...ports] = await freePorts(4)
  const peers = Object.fromEntries(["a", "b", "c"].map((id, index) => [id, `http://127.0.0.1:${ports[index]}`]))
  const { start } = hostsHere()
  const a = await start("a", { probes, peers })
  assert.deepStrictEqual([await status(probes, "/health/live"), await status(probes, "/health/ready")], [200, 503])
  for (const path of ["/", "/metrics", "/v1/shards"]) assert.strictEqual(await status(probes, path), 404)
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
