/**
 * A chat server of three processes. Each room lives in exactly one of them, with the sockets of everybody in it, so a message reaches them
 * without a broker. When a process stops or dies, its rooms open elsewhere and their sockets reconnect.
 *
 *     npm install @coterie/rebalancer effect ws && npm pkg set type=module
 *     node chat.ts a & node chat.ts b & node chat.ts c
 *
 * Connect to any process, `ws://127.0.0.1:8001/lobby?after=0`. If the room lives elsewhere, the socket closes with 4000 and the right address.
 * Say something with `{"id":"<unique>","text":"hello"}`, and say it again with the same id until you hear it: it is kept once.
 */
import { once } from "node:events"
import { DatabaseSync } from "node:sqlite"

import { runShards } from "@coterie/rebalancer/runShards"
import { type WebSocket, WebSocketServer } from "ws"

const self = process.argv[2] ?? "a"
/** Where clients find each process. */
const doors: Record<string, string> = {
  a: "ws://127.0.0.1:8001",
  b: "ws://127.0.0.1:8002",
  c: "ws://127.0.0.1:8003"
}

const database = new DatabaseSync("chat.db", { timeout: 5000 })
database.exec(`
  PRAGMA journal_mode = WAL;
  CREATE TABLE IF NOT EXISTS owners(shard INTEGER PRIMARY KEY, token INTEGER NOT NULL);
  CREATE TABLE IF NOT EXISTS messages(
    room TEXT, number INTEGER, id TEXT, text TEXT, PRIMARY KEY(room, number), UNIQUE(room, id))`)

const raiseToken = database.prepare(`
  INSERT INTO owners VALUES(:shard, :token) ON CONFLICT(shard) DO UPDATE SET token = :token WHERE token <= :token`)
const insert = database.prepare(`
  INSERT OR IGNORE INTO messages SELECT :room, coalesce(max(number), 0) + 1, :id, :text FROM messages WHERE room = :room`)
const numberOf = database.prepare("SELECT number, id, text FROM messages WHERE room = ? AND id = ?")
const since = database.prepare(
  "SELECT number, id, text FROM messages WHERE room = ? AND number > ? ORDER BY number"
)

/** Keeps a message. A process that lost the room without noticing has an older token, and is refused. */
const keep = (shard: number, token: number, room: string, { id, text }: { id: string; text: string }) => {
  database.exec("BEGIN IMMEDIATE")
  try {
    if (raiseToken.run({ shard, token }).changes === 0) throw new Error("this room has a newer owner")
    insert.run({ room, id, text })
    return numberOf.get(room, id)
  } finally {
    database.exec("COMMIT")
  }
}

/** The shards that live here, each with the sockets in its rooms. */
const here = new Map<number, { token: number; sockets: Map<WebSocket, string> }>()

const shards = await runShards({
  name: "rooms",
  shards: 64,
  self,
  store: "sqlite:chat.db",
  run: async (shard, { signal, token }) => {
    const sockets = new Map<WebSocket, string>()
    here.set(shard, { token, sockets })
    if (!signal.aborted) await once(signal, "abort")
    here.delete(shard)
    for (const socket of sockets.keys()) socket.close(1012, "this room moves")
  }
})

new WebSocketServer({ port: Number(new URL(doors[self] ?? "").port) }).on("connection", (socket, request) => {
  const url = new URL(request.url ?? "", doors[self])
  const room = url.pathname
  const owner = shards.ownerOf(room)
  const home = owner && here.get(owner.shard)
  if (owner === undefined || home === undefined) return socket.close(4000, doors[owner?.owner ?? self])

  home.sockets.set(socket, room)
  for (const message of since.all(room, Number(url.searchParams.get("after"))))
    socket.send(JSON.stringify(message))
  socket.on("close", () => home.sockets.delete(socket))
  socket.on("message", (data) => {
    try {
      const message = JSON.stringify(keep(owner.shard, home.token, room, JSON.parse(String(data))))
      for (const [other, place] of home.sockets) if (place === room) other.send(message)
    } catch (error) {
      socket.close(1011, String(error).slice(0, 100))
    }
  })
})
