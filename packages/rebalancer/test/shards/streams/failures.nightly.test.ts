/** What operators see when the handlers of forwarded requests fail. */
import { once } from "node:events"
import { createServer, type IncomingMessage, request } from "node:http"

import { describe, expect, it, onTestFinished } from "vitest"
import { WebSocket, WebSocketServer } from "ws"

import { metricsText } from "../../../src/shards/run/metricsText.ts"
import { hostsHere, until } from "../../support/hostsHere.ts"
import { listen } from "./listen.ts"

const shareIs = (share: number) =>
  until(() => metricsText().includes(`shards_failed_calls_ratio{space="web"} ${share}\n`))

const throwing = ({ url }: IncomingMessage): unknown => {
  if (url === "/now") throw new Error("now")
  return Promise.reject(new Error("later"))
}

describe("a release whose forwarded requests fail", () => {
  it("shows in the share of failed calls and in the log, by its statuses of 500 and above", async () => {
    const { start, warnings } = hostsHere()
    const server = createServer(({ url }, response) => {
      response.writeEarlyHints({ link: "</a>; rel=preload" })
      response.writeHead(Number(url.slice(1))).end()
    })
    const sockets = new WebSocketServer({ server })
    const host = await start("a", { name: "web", lease: "4 seconds", run: (_, { serve }) => serve(server) })
    await host.ready()
    const address = await listen(host)
    await once(new WebSocket(`ws://${address}/`), "open")
    for (const status of [200, 404, 500, 503]) await fetch(`http://${address}/${status}`)
    await shareIs(0.4)
    expect(sockets.clients.size).toBe(1)
    expect(warnings.filter((warning) => warning.includes("handler"))).toHaveLength(1)
  })

  it("shows when its listener throws, and the error still reaches the process", async () => {
    const escaped: Array<string> = []
    for (const event of ["uncaughtException", "unhandledRejection"]) {
      const others = process.rawListeners(event)
      process.removeAllListeners(event).on(event, ({ message }: Error) => escaped.push(`${event} ${message}`))
      onTestFinished(() => {
        process.removeAllListeners(event)
        for (const listener of others) process.on(event, listener)
      })
    }
    const { start } = hostsHere()
    const options = { name: "web", lease: "4 seconds", handOver: "1 second" } as const
    const host = await start("a", { ...options, run: (_, { serve }) => serve(throwing) })
    await host.ready()
    const address = await listen(host)
    for (const path of ["now", "later"])
      request(`http://${address}/${path}`)
        .on("error", () => {})
        .end()
    await until(() => escaped.length === 2)
    expect(escaped.toSorted()).toEqual(["uncaughtException now", "unhandledRejection later"])
    await shareIs(1)
  })
})
