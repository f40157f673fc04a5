/**
 * A chat server behind one load balancer. Each room lives in one process, with the sockets of everybody in it, so messages need no broker. When a
 * process stops or dies, its rooms open elsewhere and their clients reconnect.
 *
 * Install Coterie as "Install" in its README says, and add `npm install ws`. Then run:
 *
 *     node chat.ts 8001 & node chat.ts 8002 & node chat.ts 8003
 *
 * Connect to any process, `ws://127.0.0.1:8001/lobby?after=0`. Say something with `{"id":"<unique>","text":"hello"}`, and say it again with the
 * same id until you hear it: it is kept once.
 */
import { createServer } from "node:http"
import { DatabaseSync } from "node:sqlite"

import { runShards } from "@coterie/rebalancer/runShards"
import { type WebSocket, WebSocketServer } from "ws"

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

const urlOf = ({ url = "" }: { url?: string | undefined }) =>
  URL.parse(url, "ws://chat") ?? new URL("ws://chat")

const rooms = await runShards({
  name: "rooms",
  shards: 64,
  store: "sqlite:coterie.db",
  run: (shard, { serve, token }) => {
    // Fence off the former owner before reading, or it could add a message that the guests here never hear.
    raiseToken.run({ shard, token })
    const server = createServer()
    const guests = new Map<WebSocket, string>()
    new WebSocketServer({ server }).on("connection", (socket, request) => {
      const { pathname: room, searchParams } = urlOf(request)
      guests.set(socket, room)
      for (const message of since.all(room, Number(searchParams.get("after"))))
        socket.send(JSON.stringify(message))
      socket.on("close", () => guests.delete(socket)).on("error", console.error)
      socket.on("message", (data) => {
        try {
          const message = JSON.stringify(keep(shard, token, room, JSON.parse(String(data))))
          for (const [guest, place] of guests) if (place === room) guest.send(message)
        } catch (error) {
          socket.close(1011, String(error).slice(0, 40))
        }
      })
    })
    serve(server)
  }
})

createServer()
  .on("upgrade", (request, socket, head) => rooms.forward(urlOf(request).pathname, request, socket, head))
  .listen(Number(process.argv[2] ?? 8001))
