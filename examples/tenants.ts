/**
 * An HTTP service that keeps a balance of credits for each tenant. Any process takes any request and calls the tenant's owner, which has the
 * balance in memory. Put a load balancer in front, and start or stop processes as you like.
 *
 * Install Coterie as "Install" in its README says, and add `npm install pino zod`. Then run:
 *
 *     node tenants.ts 8001 & node tenants.ts 8002 & node tenants.ts 8003 &
 *     curl 127.0.0.1:8001/tenants/acme -d '{"id":"order-1","amount":100}'
 *     curl 127.0.0.1:8002/tenants/acme
 *
 * A booking with the same `id` counts once, so a client may repeat a request whose outcome is unknown.
 * deploy/kubernetes/tenants.yaml runs it on Kubernetes.
 */
import { once } from "node:events"
import { createServer, type IncomingMessage } from "node:http"
import { DatabaseSync } from "node:sqlite"

import { type OwnedShard, runShards } from "@coterie/rebalancer/runShards"
import { pino } from "pino"
import { z } from "zod"

const port = Number(process.argv[2] ?? 8001)
const logger = pino({ base: { port } })

const Booking = z.object({ id: z.string().min(1), amount: z.int() })
type Booking = z.infer<typeof Booking>

/** What an owner is asked. Without a booking it only reads the balance. */
const Question = z.object({ booking: Booking.optional() })
type Question = z.infer<typeof Question>

interface Account {
  readonly balance: number
  readonly changedAt: Date | undefined
}

/** The caller gets an error's name, message and fields, but not its class. */
class Overdrawn extends Error {
  override readonly name = "Overdrawn"
  readonly data: Account

  constructor(account: Account) {
    super(`the balance is only ${account.balance}`)
    this.data = account
  }
}

const database = new DatabaseSync("tenants.db", { timeout: 5000 })
database.exec(`
  CREATE TABLE IF NOT EXISTS owners(shard INTEGER PRIMARY KEY, token INTEGER NOT NULL);
  CREATE TABLE IF NOT EXISTS bookings(tenant TEXT, id TEXT, amount INTEGER, at INTEGER, PRIMARY KEY(tenant, id))`)

const raiseToken = database.prepare(`
  INSERT INTO owners VALUES(?, ?) ON CONFLICT(shard) DO UPDATE SET token = excluded.token WHERE token <= excluded.token`)
const findBooking = database.prepare("SELECT 1 FROM bookings WHERE tenant = ? AND id = ?")
const insertBooking = database.prepare("INSERT INTO bookings VALUES(?, ?, ?, ?)")
const sumBookings = database.prepare(
  "SELECT total(amount) AS sum, max(at) AS at FROM bookings WHERE tenant = ?"
)

/** Writes in one transaction with the token. A process that lost the shard without noticing has an older token, and is refused. */
const fenced = (shard: number, token: number, write?: () => void): void => {
  database.exec("BEGIN IMMEDIATE")
  try {
    if (raiseToken.run(shard, token).changes === 0) throw new Error(`shard ${shard} has a newer owner`)
    write?.()
    database.exec("COMMIT")
  } finally {
    if (database.isTransaction) database.exec("ROLLBACK")
  }
}

const readAccount = (tenant: string): Account => {
  const { at, sum } = sumBookings.get(tenant) ?? {}
  return { balance: Number(sum), changedAt: typeof at === "number" ? new Date(at) : undefined }
}

const serveShard = (shard: number, { answer, token }: OwnedShard<Question, Account>): void => {
  // Fence off the previous owner before reading: from here on, only this process changes these accounts.
  fenced(shard, token)
  const accounts = new Map<string, Account>()
  answer(({ key: tenant, question: { booking } }) => {
    const account = accounts.get(tenant) ?? readAccount(tenant)
    if (booking === undefined || findBooking.get(tenant, booking.id) !== undefined) return account
    const changed = { balance: account.balance + booking.amount, changedAt: new Date() }
    if (changed.balance < 0) throw new Overdrawn(account)
    fenced(shard, token, () =>
      insertBooking.run(tenant, booking.id, booking.amount, changed.changedAt.getTime())
    )
    accounts.set(tenant, changed)
    return changed
  })
}

/** In a pod the processes meet at a Lease, and elsewhere at the database. */
const { POD_IP: podIp, SHARDS_SECRET: secret = "" } = process.env
const meeting =
  podIp === undefined
    ? { store: "sqlite:coterie.db" }
    : { store: "kubernetes:", host: podIp, port: 7946, probes: 7482, secret }

const tenants = await runShards<Question, Account, Overdrawn | Error>({
  name: "tenants",
  shards: 32,
  ...meeting,
  schema: Question,
  logger,
  run: serveShard
})

type Reply = readonly [status: number, body: object | string]

const askOwner = async (tenant: string, question: Question): Promise<Reply> => {
  const result = await tenants.tryCall(tenant, question, { timeout: 5000 })
  if (result.outcome === "answered") return [200, result.answer]
  if (result.outcome === "failed" && isOverdrawn(result.error))
    return [409, { error: result.error.message, ...result.error.data }]
  logger.warn({ tenant, outcome: result.outcome, code: result.code }, result.message)
  if (result.outcome === "failed") return [500, { error: "the request failed" }]
  if (result.outcome === "notRun") return [503, { error: "nothing was booked; try again" }]
  return [504, { error: "the outcome is unknown; try again with the same id" }]
}

const isOverdrawn = (error: Error): error is Overdrawn => error.name === "Overdrawn"

/** Undefined unless the body is a booking of at most 4 KiB. */
const readBooking = async (request: IncomingMessage): Promise<Booking | undefined> => {
  try {
    let text = ""
    for await (const chunk of request.setEncoding("utf8")) if (text.length <= 4096) text += String(chunk)
    return text.length <= 4096 ? Booking.parse(JSON.parse(text)) : undefined
  } catch {
    return undefined
  }
}

const route = async (request: IncomingMessage): Promise<Reply> => {
  if (request.url === "/metrics") return [200, tenants.metrics()]
  const tenant = /^\/tenants\/([\w-]{1,64})$/.exec(request.url ?? "")?.[1]
  if (tenant === undefined) return [404, { error: "expected /tenants/NAME or /metrics" }]
  if (request.method === "GET") return askOwner(tenant, {})
  if (request.method !== "POST") return [405, { error: "expected GET or POST" }]
  const booking = await readBooking(request)
  if (booking === undefined)
    return [400, { error: 'expected a booking such as {"id":"order-1","amount":100}' }]
  return askOwner(tenant, { booking })
}

const server = createServer((request, response) => {
  void route(request).then(([status, body]) =>
    response
      .writeHead(status, {
        "content-type": typeof body === "string" ? "text/plain" : "application/json",
        // A connection that stays open would hold up the stop.
        connection: server.listening ? "keep-alive" : "close"
      })
      .end(typeof body === "string" ? body : JSON.stringify(body))
  )
})
await once(server.listen(port, podIp === undefined ? "127.0.0.1" : undefined), "listening")
logger.info("listening")

// On the signal, `runShards` starts to hand the shards over. Open requests can still call meanwhile.
await Promise.race([once(process, "SIGTERM"), once(process, "SIGINT")])
await once(server.close(), "close")
await tenants.stop()
database.close()
logger.info("stopped")
