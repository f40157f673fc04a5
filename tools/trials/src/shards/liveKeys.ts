/**
 * The streams and forwarded WebSockets of one process of the trial: it serves them as an owner, and keeps a few of each
 * open as a client.
 */
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { setTimeout as sleep } from "node:timers/promises"

import type { OwnedShard, RunningShards, ShardCallFailed } from "@coterie/rebalancer/runShards"
import type { ChannelReport } from "@coterie/tools-simulator/promises/shards/History"
import { WebSocket, WebSocketServer } from "ws"

import { now } from "../harness/now.ts"
import type { Draw } from "../harness/randomNumbers.ts"
import type { HostSettings } from "./protocol.ts"

/** What a subscription asks. */
export interface Watch {
  readonly id: string
  readonly resumes: boolean
}

/** What this part needs of its process. */
export interface LiveParts {
  readonly settings: HostSettings
  readonly draw: Draw
  readonly record: (report: ChannelReport, at?: number) => void
}

/**
 * A stream that resumes yields the ticks of the machine's clock: all owners agree on them, as on a committed log.
 * Others count from 1.
 */
const tickMillis = 200

/** Serves the streams and WebSockets of one ownership. */
export const serveLiveKeys = (
  { record }: LiveParts,
  shard: number,
  { isOwner, serve, stream, token }: OwnedShard<Watch, number> & { readonly isOwner: () => boolean }
): void => {
  stream(async function* ({ last, question: { id, resumes }, resume, signal }) {
    record({ _tag: "Serving", id, shard, token })
    try {
      const current = Math.floor(now() / tickMillis)
      for (let tick = 1 + (resumes ? (last ?? resume(current)) : current); ; tick++) {
        if (now() < tick * tickMillis) await sleep(tick * tickMillis - now(), null, { signal })
        yield resumes ? tick : tick - current
      }
    } finally {
      record({ _tag: "Served", id, token })
    }
  })
  const server = createServer()
  new WebSocketServer({ server }).on("connection", (socket, { url = "" }) => {
    const id = url.split("/")[2] ?? ""
    record({ _tag: "Serving", id, shard, token })
    socket.on("close", () => record({ _tag: "Served", id, token }))
    socket.on("message", (data) => {
      const at = now()
      record({ _tag: "Echoed", id, shard, token, isOwner: isOwner() }, at)
      socket.send(data)
    })
  })
  serve(server)
}

type Shards = Pick<RunningShards<Watch, number>, "subscribe" | "forward" | "ended">

/** Keeps two streams of each sort and two WebSockets open, each for a few seconds, until the shards have stopped. */
export const useLiveKeys = async (parts: LiveParts, shards: Shards): Promise<void> => {
  const { draw, record, settings } = parts
  const server = createServer().on("upgrade", (request, socket, head) =>
    shards.forward(request.url?.split("/")[1] ?? "", request, socket, head)
  )
  await once(server.listen(0, "127.0.0.1"), "listening")
  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`
  let count = 0
  const keepOpen = async (kind: "resuming" | "plain" | "socket"): Promise<void> => {
    for (; server.listening; await sleep(100)) {
      const id = `${kind}-${settings.process}-${++count}`
      const key = settings.keys[draw.below(settings.keys.length)] ?? ""
      record({ _tag: "Opening", id, kind })
      const items = 5 + draw.below(40)
      const code = await (kind === "socket"
        ? talk(parts, `${url}/${key}/${id}`, { id, items })
        : read(parts, shards, { key, items, watch: { id, resumes: kind === "resuming" } }))
      record({ _tag: "Closed", id, code })
    }
  }
  for (const kind of ["resuming", "plain", "socket"] as const) void Promise.all([keepOpen(kind), keepOpen(kind)])
  await shards.ended
  server.close()
}

/**
 * Gives the code of the stream's failure. The reader is slow at times, so that a move finds items that were not
 * delivered.
 */
const read = async (
  { draw, record }: LiveParts,
  { subscribe }: Shards,
  { items, key, watch }: { readonly key: string; readonly items: number; readonly watch: Watch }
): Promise<string | undefined> => {
  const { id } = watch
  let taken = 0
  try {
    for await (const number of subscribe(key, watch, { onReopen: () => record({ _tag: "Reopened", id }) })) {
      record({ _tag: "Item", id, number })
      if (++taken === items) return undefined
      if (draw.below(8) === 0) await sleep(draw.below(1000))
    }
    return "ended"
  } catch (failure) {
    return (failure as ShardCallFailed).code ?? String(failure)
  }
}

/** Sends numbers, and records their echoes. */
const talk = (
  { record }: LiveParts,
  url: string,
  { id, items }: { readonly id: string; readonly items: number }
): Promise<undefined> =>
  new Promise((resolve) => {
    const socket = new WebSocket(url)
    let sent = 0
    const sending = setInterval(() => {
      if (socket.readyState !== WebSocket.OPEN) return
      if (sent < items) socket.send(`${++sent}`)
      else if (items % 2 === 0) socket.close()
      else socket.terminate()
    }, tickMillis)
    socket.on("message", (data: Buffer) => record({ _tag: "Item", id, number: Number(data.toString()) }))
    // A refused upgrade is an error, and then a close.
    socket.on("error", () => {})
    socket.on("close", () => {
      clearInterval(sending)
      resolve(undefined)
    })
  })
