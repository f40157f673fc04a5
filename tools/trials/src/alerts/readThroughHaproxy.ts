/** Clients that read through a real HAProxy with the configuration of docs/developers/reads.md, and never retry. */
import { readFileSync } from "node:fs"
import { type IncomingMessage, request } from "node:http"
import { text } from "node:stream/consumers"

import { askWith, type EngineNode, httpAnswer, rqliteClient, startHaproxy } from "@coterie/tools-engines"
import { Effect } from "effect"

import { keepRaising, raiseAtRqlite } from "../harness/keepRaising.ts"
import { waitUntil } from "../harness/waiting.ts"
import { say } from "./Scenario.ts"

/** How long each client's reads take. Some are slow, so that reads are under way whenever HAProxy takes a server out. */
const clientsMillis = [5, 5, 5, 5, 5, 5, 300, 1000]

/** The bound that the page states for its configuration. */
const boundMillis = 2500

const manualsConfiguration = (nodes: ReadonlyArray<EngineNode>) => (address: string) => {
  const page = readFileSync(new URL("../../../../docs/developers/reads.md", import.meta.url), "utf8")
  const hosts = nodes.map(({ url }) => new URL(url).host)
  const configuration = (/```haproxy\n([^`]*)/.exec(page)?.[1] ?? "")
    .replace("127.0.0.1:4100", address)
    .replaceAll(/[\d.]+:4001/g, () => hosts.shift() ?? "")
  // These lines only show what HAProxy did.
  return `${configuration}  http-response set-header x-server %s\n  stats uri /stats\n`
}

/** Connections that a server refused. HAProxy hides them from its clients by trying again. */
const countRetries = async (proxy: string): Promise<number> => {
  const [names = [], ...rows] = (await httpAnswer(`${proxy}/stats;csv`)).body.split("\n").map((line) => line.split(","))
  const sums = rows.find(([, server]) => server === "BACKEND") ?? []
  return Number(sums[names.indexOf("wretr")]) + Number(sums[names.indexOf("wredis")])
}

/** A read that occupies its server for this long, as its last byte comes late. */
const query = (proxy: string, millis: number) =>
  new Promise<IncomingMessage>((resolve, reject) => {
    const headers = { "content-type": "application/json" }
    const sent = request(`${proxy}/db/query?level=none`, { method: "POST", headers }, resolve)
    sent.on("error", reject).write('["SELECT v FROM t"')
    setTimeout(() => sent.end("]"), millis)
  })

/**
 * Reads while `work` runs, and gives the promises that were broken: every read is answered at the first attempt, within
 * the bound.
 */
export const readThroughHaproxy = (nodes: ReadonlyArray<EngineNode>, work: Effect.Effect<unknown>) =>
  Effect.gen(function* () {
    const { writes: acknowledged } = yield* startWriter(nodes)
    const proxy = yield* Effect.orDie(startHaproxy(manualsConfiguration(nodes)))
    const read = async (millis: number): Promise<string> => {
      const dueMillis = performance.now() - boundMillis
      const due = acknowledged.findLast(({ atMillis }) => atMillis < dueMillis)?.value ?? 0
      const response = await query(proxy, millis)
      const server = String(response.headers["x-server"])
      const body = await text(response)
      const value = Number(/"values":\[\[(\d+)/.exec(body)?.[1] ?? Number.NaN)
      if (Number.isNaN(value)) return `failed with ${response.statusCode} ${body.slice(0, 80)}`
      return value < due ? `got a stale answer from ${server}` : `answered by ${server}`
    }
    yield* waitUntil("HAProxy answers", async () => (await read(0)).startsWith("answered"))

    const outcomes = new Map<string, number>()
    const client = (millis: number) =>
      Effect.promise(async () => {
        const outcome = await read(millis).catch((error: unknown) => `failed with ${String(error)}`)
        outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1)
      }).pipe(Effect.forever)
    yield* Effect.raceFirst(work, Effect.forEach(clientsMillis, client, { concurrency: "unbounded" }))

    const retries = yield* Effect.promise(() => countRetries(proxy))
    if (retries !== 0) outcomes.set("were sent to a node that refused the connection", retries)
    const lines = [...outcomes].map(([outcome, count]) => `${count} reads ${outcome}`)
    yield* say(`through HAProxy: ${lines.join(", ")}; ${acknowledged.length} writes`)
    const broken = lines.filter((line) => !line.includes("answered by"))
    return lines.length - broken.length > 1 ? broken : [...broken, "no read went to a backup server"]
  }).pipe(Effect.scoped)

/** Raises one value about ten times a second, at each node in turn, until the scope closes. */
const startWriter = (nodes: ReadonlyArray<EngineNode>) => {
  const client = rqliteClient(askWith())
  let turn = 0
  return keepRaising(() => raiseAtRqlite(client, nodes[++turn % nodes.length]?.url ?? ""), "100 millis")
}
