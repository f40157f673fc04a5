/** A server in front of a real agent that replaces some of its answers, and whose events the benchmark makes. */
import { once } from "node:events"
import { createServer, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"

/** Serves `answers` by path. Any other path gets the agent's first answer to it. */
export const standIn = async (agentUrl: string, answers: Readonly<Record<string, object>>) => {
  const texts = new Map(Object.entries(answers).map(([path, answer]) => [path, JSON.stringify(answer)]))
  const recorded = new Map<string, Promise<readonly [number, string, string]>>()
  const streams = new Set<ServerResponse>()
  let lastId = 0
  const record = async (url: string) => {
    const answer = await fetch(agentUrl + url)
    return [answer.status, answer.headers.get("content-type") ?? "", await answer.text()] as const
  }
  const server = createServer(({ url = "" }, response) => {
    const [path = ""] = url.split("?")
    if (path === "/v1/events") {
      streams.add(response.on("close", () => streams.delete(response)))
      return void response.writeHead(200, { "content-type": "text/event-stream" }).write(": ping\n\n")
    }
    const text = texts.get(path)
    if (text !== undefined) return void response.writeHead(200, { "content-type": "application/json" }).end(text)
    recorded.set(url, recorded.get(url) ?? record(url))
    void recorded.get(url)?.then(
      ([status, type, body]) => response.writeHead(status, { "content-type": type }).end(body),
      () => response.destroy()
    )
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    /** Records this many events, in which node n2 is suspected and recovers. */
    happen: (count: number): void => {
      const at = new Date().toISOString()
      const events = Array.from({ length: count }, () => ({
        _tag: "member",
        id: (lastId += 1),
        at,
        member: "n2",
        reason: `event ${lastId}`,
        ...(lastId % 2 === 0
          ? { change: "recovered", from: "suspect", to: "alive" }
          : { change: "suspected", from: "alive", to: "suspect" })
      }))
      texts.set("/v1/events/recent", JSON.stringify({ events: events.slice(-300) }))
      for (const stream of streams) stream.write(events.map((event) => `data: ${JSON.stringify(event)}\n\n`).join(""))
    },
    [Symbol.dispose]: () => server.close().closeAllConnections()
  }
}
