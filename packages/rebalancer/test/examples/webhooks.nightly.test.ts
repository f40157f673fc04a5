/** The guide's webhooks in real processes, on a real PostgreSQL. */
import { once } from "node:events"
import { createServer } from "node:http"
import { text } from "node:stream/consumers"

import { freePorts, requireEngine } from "@coterie/tools-engines"
import { expect, it, onTestFinished } from "vitest"

import { argsOf, start, startDatabase } from "../support/exampleProcesses.ts"

const { available } = requireEngine("postgres", "the webhooks")
const patiently = { timeout: 90_000 }

it.skipIf(!available)("a new process delivers the webhook of one that was killed", { timeout: 300_000 }, async () => {
  const { url } = await startDatabase()
  const received = []
  let status = 503
  const receive = async (request, response) => {
    received.push(`${await text(request)} ${status}`)
    response.writeHead(status).end()
  }
  const receiver = createServer((request, response) => void receive(request, response))
  await once(receiver.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => void receiver.close())
  const [PROBES] = await freePorts(1)
  const run = (...args) => start([...argsOf("webhooks/main.ts"), ...args], { DATABASE_URL: url, PROBES })

  const first = run(`http://127.0.0.1:${receiver.address().port}`, "paid")
  await expect.poll(() => received, patiently).toContain("paid 503")
  await first.end("SIGKILL")
  status = 200
  run()
  await expect.poll(() => received, patiently).toContain("paid 200")
})
