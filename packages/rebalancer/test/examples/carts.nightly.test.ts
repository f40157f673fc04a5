import { freePorts, pollUntil, requireEngine, startPostgres } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { onTestFinished, vi } from "vitest"

import { ExampleProcesses } from "./ExampleProcesses.ts"

const ask = async (port: number, path: string, method = "GET") => {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, { method })
  return { status: response.status, body: (await response.json()) as Record<string, unknown> }
}

const useService = async (url: string) => {
  const [ops = 0, ...ports] = await freePorts(4)
  const [first = 0, second = 0, third = 0] = ports
  vi.stubEnv("DATABASE_URL", url)
  vi.stubEnv("OPS_PORT", String(ops))
  const processes = await ExampleProcesses.prepare("carts")
  const isReady = (port: number) =>
    ask(port, "/ready").then(
      ({ status }) => status === 200,
      () => false
    )
  for (const port of ports) processes.start(`${port}`)
  for (const port of ports)
    await pollUntil(async () => ((await isReady(port)) ? undefined : processes.output), {
      timeoutMillis: 90_000
    })

  assert.deepStrictEqual((await ask(first, "/carts/anna/apples?count=2", "PUT")).body, { position: 1 })
  assert.deepInclude((await ask(second, "/carts/anna?level=eventual&after=1")).body, {
    answer: { apples: 2 }
  })
  assert.strictEqual((await ask(second, "/carts/anna?level=fresh")).status, 400)

  await processes.stop(`${first}`, "SIGTERM")
  assert.deepStrictEqual((await ask(third, "/carts/anna/pears?count=1", "PUT")).body, { position: 2 })
  assert.deepInclude((await ask(second, "/carts/anna")).body, { answer: { apples: 2, pears: 1 }, age: 0 })
  await Promise.all([second, third].map((port) => processes.stop(`${port}`, "SIGTERM")))
}

describe.skipIf(!requireEngine("postgres", "examples/carts.ts").available)("examples/carts.ts", () => {
  it.live("writes and reads at any process, also after one has stopped", () => {
    onTestFinished(() => void vi.unstubAllEnvs())
    return Effect.scoped(Effect.flatMap(startPostgres(), ({ url }) => Effect.promise(() => useService(url))))
  })
})
