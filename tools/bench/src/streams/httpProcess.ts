/**
 * The front or the server behind it in the benchmark of forwarded requests, as a process. It says `ready` once it
 * serves.
 */
import { once } from "node:events"
import { Agent, createServer, type RequestListener } from "node:http"
import { join } from "node:path"

import { runShards } from "@coterie/rebalancer/runShards"
import httpProxy from "http-proxy"

/** What the process is started with, as one JSON argument. */
export interface HttpSettings {
  readonly system: "Coterie's forward, sealed" | "http-proxy"
  readonly role: "front" | "server"
  readonly ports: { readonly front: number; readonly server: number }
  readonly folder: string
}

const { folder, ports, role, system } = JSON.parse(process.argv[2] ?? "{}") as HttpSettings

const body = JSON.stringify({ text: "x".repeat(64) })
const respond: RequestListener = (_, response) => void response.setHeader("content-type", "application/json").end(body)
const listen = (listener: RequestListener) => once(createServer(listener).listen(ports[role], "127.0.0.1"), "listening")

const startCoterie = async () => {
  const options = { name: "bench", shards: 64, store: `sqlite:${join(folder, "shards.db")}` }
  const shards = await runShards(role === "front" ? options : { ...options, run: (_, { serve }) => serve(respond) })
  await shards.ready()
  if (role === "front") await listen((request, response) => shards.forward(request.url ?? "", request, response))
}

/** With connections that are kept alive, which is its fast setting. */
const proxyListener = (): RequestListener => {
  const proxy = httpProxy.createProxyServer({
    target: `http://127.0.0.1:${ports.server}`,
    agent: new Agent({ keepAlive: true })
  })
  return (request, response) => proxy.web(request, response, {}, () => response.destroy())
}

await (system === "http-proxy" ? listen(role === "front" ? proxyListener() : respond) : startCoterie())
process.on("disconnect", () => process.exit())
process.send?.("ready")
