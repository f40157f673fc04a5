/** The guide's bank in real processes, on a real PostgreSQL. */
import { execFile } from "node:child_process"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import { writeFileSync } from "node:fs"
import { createServer } from "node:http"
import { join } from "node:path"
import { json } from "node:stream/consumers"
import { promisify } from "node:util"

import { freePorts, requireEngine, startPostgres } from "@coterie/tools-engines"
import { assert, describe, expect, it } from "@effect/vitest"
import { Effect, Exit, Layer } from "effect"
import { onTestFinished } from "vitest"

import { Ledger } from "../../../../examples/bank/Ledger.ts"
import { memoryLedger } from "../../../../examples/bank/memoryLedger.ts"
import { postgresLedger } from "../../../../examples/bank/postgresLedger.ts"
import { argsOf, ask, isReady, start, startDatabase } from "../support/exampleProcesses.ts"

const { available } = requireEngine("postgres", "the bank")
const patiently = { timeout: 90_000 }

/** Collects spans as an OTLP receiver does. */
const receiveSpans = async () => {
  const spans = []
  const receive = async (request) => {
    const { resourceSpans } = await json(request).catch(() => ({ resourceSpans: [] }))
    for (const { scopeSpans } of resourceSpans) spans.push(...scopeSpans.flatMap((scope) => scope.spans))
  }
  const server = createServer((request, response) => void receive(request).finally(() => response.end("{}")))
  await once(server.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => void server.close())
  return { spans, url: `http://127.0.0.1:${server.address().port}` }
}

describe.skipIf(!available)("the bank", () => {
  it.live.each(["memory", "postgres"])("has a ledger in %s that refuses known versions", (kind) =>
    Effect.gen(function* () {
      const ledger = yield* Ledger
      const entry = { account: "ann", version: 1, id: "a", amount: 5 }
      yield* ledger.append(entry)
      assert.isTrue(Exit.hasDies(yield* Effect.exit(ledger.append({ ...entry, id: "b" }))))
      assert.deepStrictEqual(yield* ledger.entries("ann"), [entry])

      const transfer = { from: "ann", to: "bob", amount: 5 }
      yield* ledger.begin("t", transfer)
      assert.deepStrictEqual(yield* ledger.begin("t", { ...transfer, amount: 6 }), transfer)
      assert.deepStrictEqual(yield* ledger.unfinished, [{ id: "t", ...transfer }])
      yield* Effect.andThen(ledger.finish("t"), ledger.begin("t", transfer))
      assert.deepStrictEqual(yield* ledger.unfinished, [])
    }).pipe(
      Effect.provide(
        kind === "memory" ? memoryLedger : Layer.unwrap(Effect.map(startPostgres(), ({ url }) => postgresLedger(url)))
      )
    )
  )

  it(
    "keeps its money through kill -9 and a rolling deploy, and exports a transfer's trace as one tree",
    { timeout: 300_000 },
    async () => {
      const { url } = await startDatabase()
      const receiver = await receiveSpans()
      const ports = await freePorts(6)
      const startAt = (index: number) =>
        start(argsOf("bank/main.ts"), {
          DATABASE_URL: url,
          PORT: ports[index],
          PROBES: ports[index + 3],
          OTEL_TRACES_EXPORTER: "otlp",
          OTEL_EXPORTER_OTLP_ENDPOINT: receiver.url,
          OTEL_BSP_SCHEDULE_DELAY: 200
        })
      const untilReady = (index: number) => expect.poll(() => isReady(ports[index + 3]), patiently).toBe(true)
      const nodes = [0, 1, 2].map(startAt)
      await Promise.all([0, 1, 2].map(untilReady))
      const names = Array.from({ length: 12 }, (_, index) => `user${index}`)
      for (const account of names)
        expect(await ask(ports[0], `deposits/${account}`, { account, amount: 100 })).toBe('"done"')

      // Each transfer moves 1 to the next account, so every whole round leaves the balances as they were.
      let rounds = 0
      const sendRound = (port: number, round = rounds++) => {
        const transferOf = (index: number) => ({ from: names[index], to: names[(index + 1) % 12], amount: 1 })
        return Promise.all(names.map((_, index) => ask(port, `transfers/${round}-${index}`, transferOf(index))))
      }
      const allDone = names.map(() => '"done"')
      expect(await sendRound(ports[0])).toEqual(allDone)
      const treesOf = () =>
        [...Map.groupBy(receiver.spans, ({ traceId }) => traceId).values()].flatMap((spans) => {
          const below = (parent?: string) =>
            spans
              .filter(({ parentSpanId }) => (parentSpanId || undefined) === parent)
              .filter(({ name }) => /^(PUT|transfers\.|accounts\.)/.test(name))
              .toSorted((one, other) => Number(one.startTimeUnixNano) - Number(other.startTimeUnixNano))
              .map(({ name, spanId }) => `${name}(${below(spanId).join(" ")})`)
          return below()
        })
      const tree =
        "PUT(transfers.Send(transfers.entity() transfers.Send(accounts.Withdraw(accounts.Withdraw()) accounts.Deposit(accounts.Deposit()))))"
      await expect
        .poll(() => treesOf().filter((one) => one.startsWith("PUT(transfers")), patiently)
        .toEqual(names.map(() => tree))

      /** Sends transfers to one process for as long as the change takes, and returns the responses. */
      const during = async (port: number, change: () => Promise<unknown>) => {
        const progress = { isOver: false }
        const changed = change().finally(() => (progress.isOver = true))
        const responses = new Set<string>()
        while (!progress.isOver) for (const one of await sendRound(port)) responses.add(one)
        await changed
        return [...responses]
      }
      const replace = (index: number, signal: NodeJS.Signals) => async () => {
        await nodes[index].end(signal)
        nodes[index] = startAt(index)
        await untilReady(index)
      }
      for (const index of [0, 1, 2])
        expect(await during(ports[(index + 1) % 3], replace(index, "SIGTERM"))).toEqual(['"done"'])

      const interrupted = rounds++
      await Promise.all([sendRound(ports[0], interrupted), nodes[1].end("SIGKILL")])
      await expect.poll(() => sendRound(ports[2], interrupted), patiently).toEqual(allDone)
      expect(await Promise.all(names.map((name) => ask(ports[0], `accounts/${name}`)))).toEqual(names.map(() => "100"))
    }
  )

  it("runs as a feature of agents, and obeys a drain", { timeout: 300_000 }, async () => {
    const { directory, url } = await startDatabase()
    const [a, b, opsA, opsB, ...peerPorts] = await freePorts(6)
    const peers = peerPorts.map((port, index) => ({ id: "ab"[index], address: `127.0.0.1:${port}` }))
    const config = { cluster: "bank", membership: { mode: "swim", keys_file: "bank.keys", peers } }
    writeFileSync(join(directory, "bank.keys"), randomBytes(32).toString("base64"), { mode: 0o600 })
    writeFileSync(join(directory, "bank.yaml"), JSON.stringify(config))
    for (const [index, { address, id }] of peers.entries()) {
      const variables = {
        DATABASE_URL: url,
        COTERIE_NODE__ID: id,
        COTERIE_NODE__STATE_FOLDER: `state-${id}`,
        COTERIE_PEER__LISTEN: address,
        COTERIE_API__OPS: `127.0.0.1:${[opsA, opsB][index]}`,
        COTERIE_BANK__PORT: [a, b][index]
      }
      start([...argsOf("bank/agent.ts"), "agent", "-c", "bank.yaml"], variables, directory)
    }
    await expect.poll(() => ask(a, "deposits/d", { account: "ann", amount: 9 }), patiently).toBe('"done"')
    const drain = ["drain", "b", "--wait", "--endpoint", `http://127.0.0.1:${opsA}`]
    await promisify(execFile)(process.execPath, [...argsOf("bank/agent.ts"), ...drain])
    expect(await ask(b, "transfers/t", { from: "ann", to: "bob", amount: 4 })).toBe('"done"')
    expect(await ask(b, "transfers/u", { from: "ann", to: "bob", amount: 6 })).toBe("Insufficient")
    expect(await ask(a, "accounts/bob")).toBe("4")
  })
})
