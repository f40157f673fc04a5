/**
 * An HTTP service of shopping carts in PostgreSQL. Each shard's carts are in memory at its owner and at one standby, so a restart or a crash loads
 * nothing, and reads are answered by the nearest copy.
 *
 * Install Coterie as "Install" in its README says, and add `npm install pg`. Then run:
 *
 *     export DATABASE_URL=postgres://localhost/shop
 *     node carts.ts 8001 & node carts.ts 8002 & node carts.ts 8003 &
 *     curl -X PUT '127.0.0.1:8001/carts/anna/apples?count=2'               # gives the position of the write
 *     curl '127.0.0.1:8002/carts/anna?level=bounded_staleness:2&after=1'
 *     node_modules/.bin/coterie shards
 */
import { once } from "node:events"
import { createServer, type IncomingMessage } from "node:http"

import { type OwnedShardWithState, runShards, ShardReadFailed } from "@coterie/rebalancer/runShards"
import { Pool } from "pg"

const port = Number(process.argv[2] ?? 8001)
const store = process.env["DATABASE_URL"] ?? "postgres://localhost/shop"
const shards = 16

// With timeouts: a copy runs one catch-up at a time, so a statement that hangs would stop its shard.
const db = new Pool({ connectionString: store, query_timeout: 5000, connectionTimeoutMillis: 5000 })
db.on("error", (error) => console.warn(`an idle connection broke: ${error.message}`))

// One transaction. Its lock lets processes start at the same time.
await db.query(`
  SELECT pg_advisory_xact_lock(hashtext('carts'));
  CREATE TABLE IF NOT EXISTS cart_owners(shard int PRIMARY KEY, token bigint NOT NULL DEFAULT 0, seq bigint NOT NULL DEFAULT 0);
  CREATE TABLE IF NOT EXISTS cart_log(shard int, seq bigint, cart text, item text, count int, PRIMARY KEY(shard, seq));
  INSERT INTO cart_owners(shard) SELECT generate_series(0, ${shards - 1}) ON CONFLICT DO NOTHING`)

interface Change {
  readonly item: string
  readonly count: number
}

/** The carts of one shard, after the entry `seq` of its log. */
interface Carts {
  seq: number
  readonly items: Map<string, Map<string, number>>
}

/** Reads the log in pages, so that a long one does not block the event loop. */
const catchUp = async (carts: Carts, shard: number): Promise<number> => {
  const pageRows = 5000
  for (;;) {
    const { rows } = await db.query<Change & { seq: string; cart: string }>(
      "SELECT seq, cart, item, count FROM cart_log WHERE shard = $1 AND seq > $2 ORDER BY seq LIMIT $3",
      [shard, carts.seq, pageRows]
    )
    for (const { cart, count, item, seq } of rows) {
      const items = carts.items.get(cart) ?? new Map<string, number>()
      if (count === 0) items.delete(item)
      else items.set(item, count)
      carts.items.set(cart, items)
      carts.seq = Number(seq)
    }
    if (rows.length < pageRows) return carts.seq
  }
}

/** The owner's row gives out the positions. Its lock makes writes commit in that order, and its token refuses an owner that was replaced. */
const serveShard = (shard: number, { answer, token }: OwnedShardWithState<Carts, Change, number>): void =>
  answer(async ({ key: cart, question: { count, item } }) => {
    const { rows } = await db.query<{ seq: string }>(
      `WITH next AS (UPDATE cart_owners SET seq = seq + 1 WHERE shard = $1 AND token = $2 RETURNING seq)
       INSERT INTO cart_log SELECT $1, seq, $3, $4, $5 FROM next RETURNING seq`,
      [shard, token, cart, item, count]
    )
    if (rows[0] === undefined) throw new Error(`shard ${shard} has a newer owner`)
    // Every copy applies the write with its next catch-up. A reader that passes this position as `after` sees it at once.
    return Number(rows[0].seq)
  })

const stopping = new AbortController()
const carts = await runShards({
  name: "carts",
  shards,
  store,
  host: "127.0.0.1",
  self: `carts-${port}`,
  ops: Number(process.env["OPS_PORT"] ?? 7480),
  signal: stopping.signal,
  standbys: 1,
  state: {
    // A real service loads a snapshot here, and catches up from its position.
    open: (): Carts => ({ seq: 0, items: new Map() }),
    catchUp,
    fence: (shard, token) =>
      db.query("UPDATE cart_owners SET token = $2 WHERE shard = $1 AND token < $2", [shard, token]),
    read: ({ items }, { key }) => Object.fromEntries(items.get(key) ?? [])
  },
  run: serveShard
})
let isReady = false
carts.ready().then(
  () => (isReady = true),
  () => console.log("stopped before it was ready")
)

type Reply = readonly [status: number, body: object]

const readCart = async (cart: string, query: URLSearchParams): Promise<Reply> => {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `read` refuses any other level.
  const level = (query.get("level") ?? "strong") as "strong"
  const after = query.has("after") ? Number(query.get("after")) : undefined
  try {
    return [200, await carts.read(cart, null, { level, after })]
  } catch (error) {
    const isInvalid = error instanceof ShardReadFailed && error.code.startsWith("invalid")
    return [isInvalid ? 400 : 503, { error: String(error) }]
  }
}

const route = async ({ method, url = "" }: IncomingMessage): Promise<Reply> => {
  const [path = "", search] = url.split("?")
  const query = new URLSearchParams(search)
  if (path === "/ready") return [isReady ? 200 : 503, { isReady }]
  const [, cart, item] = /^\/carts\/([\w-]{1,64})(?:\/([\w-]{1,64}))?$/.exec(path) ?? []
  if (method === "GET" && cart !== undefined && item === undefined) return readCart(cart, query)
  const count = query.get("count") ?? ""
  if (method !== "PUT" || cart === undefined || item === undefined || !/^\d{1,6}$/.test(count))
    return [400, { error: "expected GET /carts/CART, PUT /carts/CART/ITEM?count=N or GET /ready" }]
  const result = await carts.tryCall(cart, { item, count: Number(count) })
  // Setting a count twice does no harm, so a client may repeat the request whatever the outcome.
  return result.outcome === "answered" ? [200, { position: result.answer }] : [503, { error: result.message }]
}

const server = createServer((request, response) => {
  void route(request).then(([status, body]) =>
    response
      .writeHead(status, {
        "content-type": "application/json",
        connection: server.listening ? "keep-alive" : "close"
      })
      .end(`${JSON.stringify(body)}\n`)
  )
})
await once(server.listen(port, "127.0.0.1"), "listening")

// Open requests end first, while this process still has its shards. Then it hands the shards to their standbys.
await new Promise((resolve) => process.on("SIGTERM", resolve).on("SIGINT", resolve))
// npm may send the signal twice. A later one ends the process at once.
setTimeout(() => process.removeAllListeners("SIGTERM").removeAllListeners("SIGINT"), 500).unref()
await once(server.close(), "close")
stopping.abort()
await carts.ended
await db.end()
