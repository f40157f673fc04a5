/**
 * Shared documents with Yjs, behind one load balancer. Each shard has an ordinary Hocuspocus server, and all editors of a document reach the same one.
 *
 * Install Coterie as "Install" in its README says, and add `npm install @hocuspocus/server yjs`. Then run:
 *
 *     node documents.ts 8001 & node documents.ts 8002 & node documents.ts 8003
 *
 * A client names its document twice: `new HocuspocusProvider({ url: "ws://127.0.0.1:8001/notes", name: "notes" })`. After a crash, the edits of
 * the last seconds come back from the clients that have them.
 */
import { once } from "node:events"
import { createServer } from "node:http"
import { DatabaseSync } from "node:sqlite"

import { runShards } from "@coterie/rebalancer/runShards"
import { Server } from "@hocuspocus/server"
import { applyUpdate, encodeStateAsUpdate } from "yjs"

const database = new DatabaseSync("documents.db", { timeout: 5000 })
database.exec(`
  PRAGMA journal_mode = WAL;
  CREATE TABLE IF NOT EXISTS documents(name TEXT PRIMARY KEY, token INTEGER NOT NULL, content BLOB)`)

// Loading a document raises its token, so a former owner can no longer overwrite it.
const load = database.prepare(`
  INSERT INTO documents VALUES(:name, :token, NULL)
  ON CONFLICT(name) DO UPDATE SET token = max(token, :token) RETURNING content`)
const store = database.prepare(
  "UPDATE documents SET content = :content WHERE name = :name AND token = :token"
)

const nameIn = (url = "") => URL.parse(url, "ws://documents")?.pathname.slice(1) ?? ""
const log = (event: string, name: string) => console.log(Date.now(), process.pid, event, name)

const documents = await runShards({
  name: "documents",
  shards: 32,
  store: "sqlite:coterie.db",
  run: async (_shard, { serve, signal, token }) => {
    const server = new Server({
      async onConnect({ documentName, request }) {
        if (documentName !== nameIn(request.url)) throw new Error("the address names another document")
      },
      async onLoadDocument({ document, documentName: name }) {
        const content = load.get({ name, token })?.["content"]
        if (content instanceof Uint8Array) applyUpdate(document, content)
        log("opens", name)
      },
      async onStoreDocument({ document, documentName: name }) {
        store.run({ name, token, content: encodeStateAsUpdate(document) })
      },
      afterUnloadDocument: async ({ documentName }) => log("closes", documentName)
    })
    serve(server.httpServer)
    if (!signal.aborted) await once(signal, "abort")
    // Stores what has changed. The next owner waits for that.
    await server.destroy()
  }
})

createServer()
  .on("upgrade", (request, socket, head) => documents.forward(nameIn(request.url), request, socket, head))
  .listen(Number(process.argv[2] ?? 8001))
