/**
 * The same handlers on a plain server and behind `forward`. Seeded clients talk to both; client and handler must see
 * the same, and no socket stays open.
 */
import { fork } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { createServer } from "node:http"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { promisify } from "node:util"

import * as fc from "fast-check"
import { afterAll, beforeAll, describe, expect, it } from "vitest"
import { WebSocket } from "ws"

import { runShards } from "../../../src/runShards.ts"
import { testShards } from "../../../src/testShards.ts"
import { bytesOf, digest, floodBytes, observedServer } from "../../support/observedServer.ts"
import { RawClient, soon } from "./RawClient.ts"

const oneOf = fc.constantFrom
const size = oneOf(0, 1, 1000, 70_000, 300_000)
const textOf = (length: number) => bytesOf(length).toString("latin1")
const chunk = (text: string) => (text === "" ? "" : `${text.length.toString(16)}\r\n${text}\r\n`)
const pathOf = (plan) => `/${Buffer.from(JSON.stringify(plan)).toString("base64url")}`

const headOf = (plan, ...headers: ReadonlyArray<string>) =>
  [`${plan.method ?? "GET"} ${pathOf(plan)} HTTP/${plan.version ?? "1.1"}`, "Host: h", ...headers, "", ""].join("\r\n")

const upgradeOf = (plan) => headOf(plan, "Connection: Upgrade", "Upgrade: raw")

const answer = fc.record({
  status: oneOf(200, 200, 202, 204, 304, 404),
  reason: oneOf("Fine", "Tr\u00e8s bien"),
  size,
  framing: oneOf("length", "chunks", "trailers"),
  interim: oneOf(0, 0, 102, 103),
  hasDate: fc.boolean(),
  endsLate: fc.boolean(),
  headers: fc.subarray([
    ["Set-Cookie", "a=1"],
    ["X-Twice", "1"],
    ["Set-Cookie", "b=2"],
    ["X-Twice", "2"],
    ["X-Empty", ""]
  ])
})

/** Is written whole before the server reads on. */
const prompt = answer.map((given) => ({ ...given, size: 1000, endsLate: false }))

/**
 * Leaves out what HTTP/1.0 lacks, and what a plain server does by chance: when the connection closes, a late body or a
 * late end races with that.
 */
const withoutRaces = ({ answerConnection, ...plan }) => {
  const isOld = plan.version === "1.0"
  const staysOpen = !isOld && plan.connection !== "close" && answerConnection !== "close"
  const framing = isOld && plan.framing !== "none" ? "length" : plan.framing
  const headers = [...plan.answer.headers, ...(answerConnection ? [["Connection", answerConnection]] : [])]
  return {
    ...plan,
    framing,
    expect: isOld || framing === "none" ? "" : plan.expect,
    isEarly: plan.isEarly && staysOpen,
    answer: { ...plan.answer, headers, endsLate: plan.answer.endsLate && staysOpen }
  }
}

const exchange = fc
  .record({
    handler: oneOf("exchange"),
    method: oneOf("GET", "HEAD", "POST", "PUT", "DELETE", "OPTIONS"),
    version: oneOf("1.1", "1.1", "1.1", "1.0"),
    connection: oneOf("", "keep-alive", "close", "keep-alive, X-Hop"),
    headers: fc.subarray([
      "X-Hop: 1",
      "cookie: a=1",
      "ACCEPT: a",
      "Cookie: b=2",
      "accept: b",
      "X-Name: caf\u00e9",
      "TE: trailers"
    ]),
    framing: oneOf("none", "length", "chunks", "trailers"),
    size,
    expect: oneOf("", "", "", "granted", "refused"),
    isEarly: fc.boolean(),
    answer,
    answerConnection: oneOf("", "", "", "close", "X-Twice")
  })
  .map(withoutRaces)

/** The head of an exchange, and its body in two parts. */
const requestOf = (plan) => {
  const body = textOf(plan.size)
  const halves = [body.slice(0, plan.size / 2), body.slice(plan.size / 2)]
  const [framing, first, second] = {
    none: [[], "", ""],
    length: [[`Content-Length: ${plan.size}`], ...halves],
    chunks: [["Transfer-Encoding: chunked"], chunk(halves[0]), `${chunk(halves[1])}0\r\n\r\n`],
    trailers: [["Transfer-Encoding: chunked", "Trailer: Sum"], chunk(body), "0\r\nSum: 3\r\n\r\n"]
  }[plan.framing]
  const connection = plan.connection ? [`Connection: ${plan.connection}`] : []
  const expect = plan.expect ? ["Expect: 100-continue"] : []
  return [headOf(plan, ...framing, ...connection, ...plan.headers, ...expect), first, second]
}

const leave = ({ socket }: RawClient, how: string) =>
  how === "reset" ? socket.resetAndDestroy() : how === "end" ? socket.end() : socket.destroy()

/** `plans` vary a kind of client, and `talk` returns what it saw. `noted` waits for a note of the handler. */
const clients = {
  "requests and responses of every form": {
    runs: 150,
    plans: exchange,
    // Node's client takes a response to HEAD without a length for the end of the connection.
    every: [
      {
        handler: "exchange",
        method: "HEAD",
        headers: [],
        framing: "chunks",
        size: 1000,
        isEarly: true,
        answer: { status: 202, size: 0, headers: [] }
      }
    ],
    talk: async (plan, client: RawClient, { noted }) => {
      const [head, first, second] = requestOf(plan)
      client.send(head)
      if (plan.expect) await soon(() => client.text !== "")
      if (plan.expect !== "refused") {
        client.send(first)
        if (plan.isEarly) await client.answered(plan.method)
        client.send(second)
        await noted("the body ends")
      }
      await noted("the response closes")
      await client.answered(plan.method)
      const responses = client.responses(plan.method)
      client.text = ""
      client.send("GET /next HTTP/1.1\r\nHost: h\r\n\r\n")
      await client.answered()
      return { responses, isReusable: client.text.endsWith("next") }
    }
  },
  "pipelined requests": {
    runs: 5,
    plans: fc.record({ handler: oneOf("exchange"), answer: prompt, count: oneOf(1, 15) }),
    talk: async (plan, client: RawClient) => {
      client.send(headOf(plan) + "GET /next HTTP/1.1\r\nHost: h\r\n\r\n".repeat(plan.count))
      await soon(() => client.text.split("\r\n\r\nnext").length > plan.count)
      return client.responses()
    }
  },
  "clients that half-close after their request": {
    runs: 12,
    plans: fc.record({
      handler: oneOf("exchange", "exchange", "wait"),
      method: oneOf("POST"),
      size: oneOf(0, 1000),
      isEarly: oneOf(true),
      answer: prompt
    }),
    talk: async (plan, client: RawClient) => {
      client.socket.end(headOf(plan, `Content-Length: ${plan.size}`) + textOf(plan.size), "latin1")
      await soon(() => client.isOver)
      return client.responses()
    }
  },
  "a whole request with Connection: close, answered at once": {
    runs: 6,
    plans: fc.record({
      handler: oneOf("exchange"),
      method: oneOf("POST"),
      size: oneOf(1000, 40_000),
      isEarly: oneOf(true),
      answer: prompt
    }),
    talk: async (plan, client: RawClient) => {
      client.send(headOf(plan, "Connection: close", `Content-Length: ${plan.size}`) + textOf(plan.size))
      await soon(() => client.isOver)
      return client.responses()
    }
  },
  "clients that leave": {
    runs: 24,
    plans: fc.record({
      handler: oneOf("wait"),
      method: oneOf("POST"),
      begins: fc.boolean(),
      isUploading: fc.boolean(),
      how: oneOf("end", "destroy", "reset")
    }),
    talk: async (plan, client: RawClient, { noted }) => {
      client.send(`${headOf(plan, `Content-Length: ${plan.isUploading ? 9 : 4}`)}half`)
      await noted(plan.isUploading ? "POST" : "the body ends")
      if (plan.begins) await soon(() => client.text.includes("begun"))
      leave(client, plan.how)
      await noted("closed")
      if (plan.how === "end") await soon(() => client.isOver)
      return client.responses()
    }
  },
  "handlers that destroy or time out": {
    runs: 20,
    plans: fc.oneof(
      fc.record({
        handler: oneOf("destroy"),
        begins: fc.boolean(),
        target: oneOf("request", "response", "socket")
      }),
      fc.record({ handler: oneOf("timeOut"), answers: fc.boolean(), target: oneOf("response", "socket") })
    ),
    talk: async (plan, client: RawClient) => {
      client.send(headOf(plan))
      await client.answered()
      return client.responses()
    }
  },
  "clients that stop reading": {
    every: [false, true].flatMap((isUpgrade) =>
      [false, true].map((givesUp) => ({ handler: "flood", isUpgrade, givesUp }))
    ),
    talk: async (plan, client: RawClient, { isIdle, noted }) => {
      client.socket.pause()
      client.send(plan.isUpgrade ? upgradeOf(plan) : headOf(plan, "Connection: close"))
      await noted("blocked")
      if (plan.givesUp) return soon(isIdle)
      client.socket.resume()
      await soon(() => client.isOver)
      client.socket.end()
      await noted("closed")
      return client.responses()
    }
  },
  "handlers that stop reading": {
    every: [{ handler: "readLate", method: "PUT" }],
    talk: async (plan, client: RawClient) => {
      client.send(headOf(plan, `Content-Length: ${floodBytes}`) + textOf(floodBytes))
      await client.answered()
      return client.responses()
    }
  },
  "what libraries ask of the socket": {
    every: [{ handler: "inspect" }],
    talk: async (plan, client: RawClient) => {
      client.send(headOf(plan))
      await client.answered()
      return client.text.endsWith(`127.0.0.1:${client.socket.localPort} to ${client.socket.remotePort}`)
    }
  },
  "upgrades and tunnels": {
    runs: 30,
    plans: fc.record({
      handler: oneOf("tunnel"),
      method: oneOf("GET", "GET", "CONNECT"),
      size,
      early: oneOf("", "sent with the request"),
      ending: oneOf("client ends", "client resets", "handler ends", "handler destroys")
    }),
    talk: async (plan, client: RawClient, { noted }) => {
      client.send(upgradeOf(plan) + (plan.ending === "handler destroys" ? "" : plan.early))
      await soon(() => client.responses()[0]?.body.startsWith(`${plan.size} `))
      if (plan.ending.startsWith("handler")) await soon(() => client.isOver)
      if (plan.ending === "client resets") leave(client, "reset")
      else if (plan.ending.endsWith("ends")) client.socket.end(bytesOf(plan.size))
      await noted("closed")
      if (plan.ending === "client ends") await soon(() => client.isOver)
      return client.responses()
    }
  },
  "upgrades that are refused": {
    every: [false, true].map((isUnreachable) => ({ handler: "refuse", isUnreachable })),
    talk: async (plan, client: RawClient, { noted }) => {
      client.send(upgradeOf(plan))
      await soon(() => client.isOver)
      client.socket.end()
      await noted("closed")
      return client.responses()
    }
  },
  WebSockets: {
    runs: 16,
    plans: fc.record({
      handler: oneOf("webSocket"),
      sizes: fc.array(size, { maxLength: 3 }),
      perMessageDeflate: fc.boolean(),
      closer: oneOf("client", "handler"),
      how: oneOf("close", "terminate")
    }),
    talk: async (plan, _client, { noted, port }) => {
      const { perMessageDeflate } = plan
      const socket = new WebSocket(`ws://127.0.0.1:${port}${pathOf(plan)}`, "chat", { perMessageDeflate })
      const echoes = []
      socket.on("message", (data: Buffer) => echoes.push(digest(data)))
      await once(socket, "open")
      for (const length of plan.sizes) socket.send(bytesOf(length))
      await soon(() => echoes.length === plan.sizes.length)
      if (plan.closer === "handler") socket.send(plan.how)
      else socket[plan.how](4000, "by the client")
      const [code, reason] = await once(socket, "close")
      await noted("the WebSocket closes")
      return [socket.protocol, socket.extensions, echoes, code, String(reason)]
    }
  }
}

const notes = new Map<string, Set<string>>()
const report = (id: string, note: string) => void notes.get(id)?.add(note)
const cleanUps = []
afterAll(() => Promise.all(cleanUps.map((cleanUp) => cleanUp())))

const listen = async (server) => {
  await once(server.listen(0, "127.0.0.1"), "listening")
  cleanUps.push(() => server.close().closeAllConnections())
  return server
}

const frontOf = ({ forward }) => {
  const server = createServer()
  for (const event of ["request", "checkContinue", "upgrade", "connect"])
    server.on(event, (...given) => forward("key", ...given))
  return listen(server)
}

const owners = {
  "the same process": async () => {
    const server = observedServer(report)
    const cluster = await testShards({ shards: 1, hosts: 1, run: (_, { serve }) => serve(server) })
    cleanUps.push(cluster.stop)
    return cluster.hosts[0]
  },
  "another process": async () => {
    const folder = mkdtempSync(join(tmpdir(), "coterie-"))
    const options = { name: "rooms", shards: 1, expect: 1, store: `sqlite:${join(folder, "app.db")}` }
    const program = join(process.env.COTERIE_PROGRAMS, "observedOwner.js")
    const owner = fork(program, [JSON.stringify(options)], { stdio: ["ignore", "ignore", "inherit", "ipc"] })
    const exited = once(owner, "exit")
    owner.on("message", ([id, note]) => report(id, note))
    const logger = { info: () => {}, warn: () => {}, error: () => {} }
    const front = await runShards({ ...options, self: "front", signal: new AbortController().signal, logger })
    cleanUps.push(async () => {
      await front.stop()
      owner.kill("SIGKILL")
      await exited
      rmSync(folder, { recursive: true })
    })
    await front.ready()
    await soon(() => front.ownerOf("key") !== undefined)
    return front
  }
}

/** What the client and the handler saw, once every socket has closed. */
const observe = async (server, talk, plan) => {
  const id = String(notes.size)
  const seen = new Set<string>()
  notes.set(id, seen)
  const noted = (start: string) => soon(() => [...seen].some((note) => note.startsWith(start)))
  const isIdle = async () => (await promisify(server.getConnections).call(server)) === 0
  const { port } = server.address()
  const client = new RawClient(port)
  const saw = await talk({ ...plan, id }, client, { isIdle, noted, port }).finally(() => client.socket.destroy())
  await noted("closed")
  await soon(isIdle)
  return { client: saw, handler: [...seen].toSorted() }
}

describe.each(Object.entries(owners))("behind forward, with the owner in %s", (_, startOwner) => {
  let plain, front
  beforeAll(async () => {
    plain = await listen(observedServer(report))
    front = await frontOf(await startOwner())
  }, 60_000)

  it.each(Object.entries(clients))("%s", { timeout: 120_000 }, async (_, { every, plans, runs, talk }) => {
    const compare = async (plan) => {
      const expected = await observe(plain, talk, plan)
      expect({ plan, ...(await observe(front, talk, plan)) }).toEqual({ plan, ...expected })
    }
    for (const plan of every ?? []) await compare(plan)
    if (plans) await fc.assert(fc.property(plans, compare), { numRuns: runs, endOnFailure: true })
  })
})
