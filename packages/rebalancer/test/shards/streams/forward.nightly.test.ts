/** Real HTTP and WebSocket clients at a process that forwards to the owner. */
import { createHash, randomBytes } from "node:crypto"
import { once } from "node:events"
import { type ClientRequest, createServer, type IncomingMessage, request, type ServerResponse } from "node:http"
import { createServer as createSecureServer } from "node:https"
import { type AddressInfo, connect } from "node:net"
import { buffer, json, text } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"
import { connect as connectSecurely } from "node:tls"

import { describe, expect, it, onTestFinished } from "vitest"
import { WebSocket, WebSocketServer } from "ws"

import type { OwnedShard } from "../../../src/shards/promises/promiseApi.ts"
import { testShards } from "../../../src/testShards.ts"
import { until } from "../../support/hostsHere.ts"
import { listen } from "./listen.ts"
import { places } from "./places.ts"

const responseTo = (sent: ClientRequest) => new Promise<IncomingMessage>((resolve) => sent.once("response", resolve))

/** Sends bytes that Node's client would not, and gives all that comes back. Each character is one byte. */
const exchange = async (address: string, lines: ReadonlyArray<string>, body = "") => {
  const socket = connect(Number(address.split(":")[1]), "127.0.0.1")
  socket.write([...lines, "Connection: close", "", body].join("\r\n"), "latin1")
  return (await buffer(socket)).toString("latin1")
}

const digest = (bytes: Uint8Array) => createHash("sha1").update(bytes).digest("hex")

describe.each(Object.entries(places))("forwarding %s", (_, start) => {
  it("streams bodies both ways, keeps headers and the client's address, and waits for a slow client", async () => {
    const flood = { bytes: 0, isClosed: false }
    const { reader } = await start({
      run: (_, { serve }) =>
        serve((request, response) => {
          const { remoteAddress, remotePort } = request.socket
          response.writeHead(201, {
            "set-cookie": ["a=1", "b=2"],
            client: `${remoteAddress}:${remotePort} ${request.url}`
          })
          if (request.method === "POST") return void request.pipe(response)
          const write = () => {
            do flood.bytes += 65_536
            while (response.write(Buffer.alloc(65_536)))
          }
          response.on("drain", write).on("close", () => (flood.isClosed = true))
          write()
        })
    })
    const address = await listen(reader)
    const upload = request(`http://${address}/echo?x=1`, { method: "POST" })
    upload.write("first")
    const echo = await responseTo(upload)
    expect(echo.statusCode).toBe(201)
    expect(echo.headers).toMatchObject({
      "set-cookie": ["a=1", "b=2"],
      client: `127.0.0.1:${upload.socket.localPort} /echo?x=1`
    })
    const body = randomBytes(3_000_000)
    upload.end(body)
    expect(digest(await buffer(echo))).toBe(digest(Buffer.concat([Buffer.from("first"), body])))

    const download = request(`http://${address}/flood`).end()
    await once(download, "response")
    let before = -1
    await until(() => before === (before = flood.bytes))
    expect(flood.bytes).toBeLessThan(64_000_000)
    download.destroy()
    await until(() => flood.isClosed)
  })

  it("closes WebSockets and endless responses when the shard leaves, and lets a request end", async () => {
    const asked: Array<string> = []
    const { move, reader } = await start({
      run: (_, { host, leaving, serve }) => {
        const server = createServer((request, response) => {
          asked.push(request.url)
          if (request.url === "/endless") response.write("begun")
          else leaving.addEventListener("abort", () => setTimeout(() => response.end(host), 300))
        })
        new WebSocketServer({ server }).on("connection", (socket, { url }) => {
          socket.on("message", (data: Buffer) => socket.send(`${host} ${data.length}`))
          if (url === "/polite") leaving.addEventListener("abort", () => socket.close(1012))
        })
        serve(server)
      }
    })
    const address = await listen(reader)
    const talk = async (path: string) => {
      const socket = new WebSocket(`ws://${address}${path}`)
      const closed = once(socket, "close").then(([code]): unknown => code)
      await once(socket, "open")
      socket.send(Buffer.alloc(500_000))
      return { socket, closed, reply: String((await once(socket, "message"))[0]) }
    }
    const [plain, polite] = await Promise.all([talk("/"), talk("/polite")])
    expect(plain.reply).toBe("a 500000")
    const [endless, slow] = ["endless", "slow"].map((path) =>
      fetch(`http://${address}/${path}`)
        .then((response) => response.text())
        .catch(() => "cut")
    )
    await until(() => asked.length === 2)
    await move()
    expect(await Promise.all([plain.closed, polite.closed, endless, slow])).toEqual([1006, 1012, "cut", "a"])
    const next = await talk("/")
    expect(next.reply).toBe("b 500000")
    expect(asked).toHaveLength(2)
    await reader.stop()
    expect(await next.closed).toBe(1006)
  })

  it("sends an unanswered GET, HEAD or upgrade to the next owner, and waits for every other request", async () => {
    const asked: Array<string> = []
    const held: Array<() => unknown> = []
    const { move, reader } = await start({
      run: (_, { host, serve }: OwnedShard & { host: string }) => {
        const server = createServer((request, response) => {
          asked.push(`${host} ${request.url}`)
          response.writeEarlyHints({ link: "</a>; rel=preload" })
          response.setHeader("host", host).on("close", () => asked.push(`${host} closed ${request.url}`))
          if (host === "b") response.end()
          else held.push(() => response.end())
        })
        const verifyClient = (_: unknown, accept: (isAccepted: boolean) => void) =>
          host === "b" ? accept(true) : void asked.push("a upgrade")
        new WebSocketServer({ server, verifyClient }).on("connection", (socket) => socket.close(1000, host))
        serve(server)
      }
    })
    const address = await listen(reader)
    const hostOf = async (method: string, path: string, body = "") => {
      const headers = { "content-length": body.length }
      const response = await responseTo(request(`http://${address}${path}`, { method, headers }).end(body))
      return response.resume().headers.host
    }
    const repeated = [hostOf("GET", "/get"), hostOf("HEAD", "/head")]
    const upgraded = once(new WebSocket(`ws://${address}/`), "close")
    const waitedFor = [hostOf("POST", "/post"), hostOf("GET", "/search", "a body")]
    await until(() => asked.length === 5)
    const moved = move()
    await until(() => asked.includes("a closed /get") && asked.includes("a closed /head"))
    for (const respond of held) respond()
    await moved
    expect(await Promise.all([...repeated, ...waitedFor])).toEqual(["b", "b", "a", "a"])
    expect(String((await upgraded)[1])).toBe("b")
    expect(asked.filter((line) => line.startsWith("b /")).toSorted()).toEqual(["b /get", "b /head"])
  })

  it("lets the body of an answered request arrive while the shard leaves", async () => {
    let body: Promise<string>
    let isLeaving = false
    const { move, reader } = await start({
      run: (_, { leaving, serve }) => {
        leaving.addEventListener("abort", () => (isLeaving = true))
        serve((request, response) => {
          body = text(request)
          response.writeHead(202).end()
        })
      }
    })
    const client = connect(Number((await listen(reader)).split(":")[1]), "127.0.0.1")
    client.write("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 10\r\n\r\nfirst")
    await once(client, "data")
    const moved = move()
    await until(() => isLeaving)
    // Longer than a response that has begun would get.
    await sleep(400)
    client.end(" last")
    expect(await body).toBe("first last")
    await moved
  })
})

describe("forwarding", () => {
  const start = places["in one process"]

  it("gives 502 for a request that reached a handler, never sends it again, and 503 for one that reached none", async () => {
    let asked = 0
    const { a, move, reader } = await start({ run: (_, { serve }) => serve(() => void asked++) })
    const address = await listen(reader)
    const lost = fetch(`http://${address}/`)
    await until(() => asked === 1)
    await a.kill()
    await move()
    expect((await lost).status).toBe(502)
    await reader.stop()
    const refused = await fetch(`http://${address}/`, { method: "POST", body: "x" })
    expect([refused.status, await refused.text()]).toEqual([503, "no owner took the request: stopped\n"])
    expect(String((await once(new WebSocket(`ws://${address}/`), "error"))[0])).toContain("503")
    expect(asked).toBe(1)
  })

  it("gives the owner the headers and the URL that the front has left, also for upgrades", async () => {
    const { reader } = await start({
      run: (_, { serve }) =>
        serve((request, response) => {
          const { headersDistinct, url } = request
          void text(request).then((body) => response.end(JSON.stringify({ url, ...headersDistinct, body })))
        })
    })
    const address = await listen(reader, (request) => {
      request.url = "/inner"
      Object.assign(request.headers, { "x-user": "ann", "X-Team": "red", "x-groups": ["a", "b"], "x-id": 7 })
      delete request.headers["x-role"]
      delete request.headers["content-length"]
    })
    const own = { "x-user": ["ann", "root"], "x-team": "blue", "x-role": "admin", "x-kept": ["1", "2"] }
    for (const hop of [{ connection: "x-user" }, { connection: "upgrade", upgrade: "h2c" }]) {
      const sent = request(`http://${address}/outer`, { method: "POST", headers: { ...own, ...hop } })
      const seen = await json(await responseTo(sent.end("body")))
      expect(seen).toMatchObject({ url: "/inner", body: "body", "x-user": ["ann"], "x-team": ["red"] })
      expect(seen).toMatchObject({ "x-groups": ["a", "b"], "x-id": ["7"], "x-kept": ["1", "2"] })
      expect(seen).not.toHaveProperty("x-role")
    }
  })

  it("refuses a header or a URL of the front's that HTTP cannot carry", async () => {
    const { reader } = await start({ run: (_, { serve }) => serve((_, response) => void response.end()) })
    const address = await listen(reader, (request) => {
      if (request.url === "/header") request.headers["x-user"] = "ann\r\nx-role: admin"
      else request.url = decodeURI(request.url)
    })
    expect(await exchange(address, ["GET /header HTTP/1.1", "Host: h"])).toMatch(/^HTTP\/1.1 400.*x-user/s)
    expect(await exchange(address, ["GET /a%20b HTTP/1.1", "Host: h"])).toMatch(/^HTTP\/1.1 400.*URL/s)
  })

  it("gives the owner nothing that follows an upgrade which it has declined", async () => {
    const asked: Array<string> = []
    const { reader } = await start({
      run: (_, { serve }) =>
        serve((request, response) => {
          asked.push(request.url)
          setTimeout(() => response.end(), 50)
        })
    })
    const lines = ["POST /first HTTP/1.1", "Host: h", "Connection: upgrade", "Upgrade: h2c", "Content-Length: 2"]
    const reply = await exchange(await listen(reader), lines, "hiGET /second HTTP/1.1\r\nHost: h\r\n\r\n")
    expect([reply.match(/HTTP\/1.1 \d+/g), asked]).toEqual([["HTTP/1.1 200"], ["/first"]])
  })

  it("keeps the front's headers of the response, and the cookies of both sides", async () => {
    const { reader } = await start({
      run: (_, { serve }) =>
        serve((_, response) => {
          response.writeHead(200, { "set-cookie": ["b=2", "c=3"], vary: "Accept", "cache-control": "max-age=1" }).end()
        })
    })
    const address = await listen(reader, (_, response) =>
      response.setHeaders(
        new Headers({ "set-cookie": "a=1", vary: "Origin", "cache-control": "no-store", "x-front": "1" })
      )
    )
    expect((await responseTo(request(`http://${address}/`).end())).resume().headers).toMatchObject({
      "set-cookie": ["a=1", "b=2", "c=3"],
      vary: "Origin, Accept",
      "cache-control": "max-age=1",
      "x-front": "1"
    })
  })

  it("answers Expect once, and fails a body that stops after its response", async () => {
    let body: Promise<string>
    const { a, reader } = await start({
      run: (_, { serve }) =>
        serve((request, response) => {
          body = text(request).catch((error: NodeJS.ErrnoException) => error.code)
          response.writeHead(202).end()
        })
    })
    const client = connect(Number((await listen(reader)).split(":")[1]), "127.0.0.1")
    client.write("POST / HTTP/1.1\r\nHost: h\r\nExpect: 100-continue\r\nContent-Length: 10\r\n\r\nfirst")
    let reply = ""
    client.on("data", (bytes) => (reply += String(bytes)))
    await until(() => reply.includes("202"))
    await a.kill()
    await once(client, "close")
    expect([reply.match(/HTTP\/1.1 \d+/g), await body]).toEqual([["HTTP/1.1 100", "HTTP/1.1 202"], "ECONNRESET"])
  })

  it("repeats a slow GET at each move, within a short handOver, and a front that stops waits for its answer", async () => {
    const asked: Array<string> = []
    const cluster = await testShards({
      shards: 1,
      hosts: ["a"],
      handOver: "1 second",
      run: (_, { host, serve }) =>
        serve((_, response) => {
          asked.push(host)
          if (host === "c") setTimeout(() => response.end(host), 100)
        })
    })
    onTestFinished(cluster.stop)
    const [a] = cluster.hosts
    const slow = fetch(`http://${await listen(a)}/`)
    await until(() => asked.length === 1)
    const b = await cluster.add("b")
    await a.drain()
    await until(() => asked.length === 2)
    await cluster.add("c")
    await Promise.all([b.stop(), a.stop()])
    expect([await (await slow).text(), asked]).toEqual(["c", ["a", "b", "c"]])
  })

  it("does not repeat a GET when run fails, because that GET may be the cause", async () => {
    const asked: Array<string> = []
    let runs = 0
    const { reader } = await start({
      handOver: "1 second",
      logger: { info() {}, warn() {}, error() {} },
      run: (_, { serve, signal }) =>
        new Promise((resolve, reject) => {
          const run = ++runs
          signal.addEventListener("abort", resolve)
          serve((_, response) => {
            asked.push(`run ${run}`)
            if (run === 1) reject(new Error("broken"))
            void until(() => runs === 2).then(() => response.end(`run ${run}`))
          })
        })
    })
    const response = await fetch(`http://${await listen(reader)}/`)
    expect([await response.text(), asked]).toEqual(["run 1", ["run 1"]])
  })

  it("adds the owner's cookies to no list that the front uses for other clients", async () => {
    const { reader } = await start({
      run: (_, { serve }) => serve(({ url }, response) => void response.setHeader("set-cookie", `session=${url}`).end())
    })
    const forAll = ["region=eu"]
    const address = await listen(reader, (_, response) => response.setHeader("set-cookie", forAll))
    for (const user of ["/ann", "/bob"]) {
      const { headers } = await fetch(`http://${address}${user}`)
      expect(headers.getSetCookie()).toEqual(["region=eu", `session=${user}`])
    }
  })

  it("closes the owner's response when the front ends it halfway", async () => {
    let atOwner: ServerResponse
    let atFront: ServerResponse
    const { reader } = await start({
      run: (_, { serve }) => serve((_, response) => void (atOwner = response).write("begun"))
    })
    const address = await listen(reader, (_, response) => {
      atFront = response
      // The connection stays open, like that of a load balancer.
      Reflect.get(response.socket, "server").keepAliveTimeout = 0
    })
    const client = connect(Number(address.split(":")[1]), "127.0.0.1")
    client.write("GET / HTTP/1.1\r\nHost: h\r\n\r\n")
    await once(client, "data")
    // The client does not read, so the front's response is slow to finish.
    client.pause()
    atFront.end(Buffer.alloc(16_000_000))
    atOwner.write("late")
    await sleep(50)
    client.resume()
    await until(() => atOwner.destroyed)
    expect(client.destroyed).toBe(false)
  })

  it("answers a client that half-closes its TLS connection, and says that it is encrypted", async () => {
    const { reader } = await start({
      run: (_, { serve }) => serve(({ socket }, response) => void response.end(`encrypted: ${socket.encrypted}`))
    })
    // A shared key needs no certificate.
    const psk = randomBytes(32)
    const tls = { ciphers: "PSK+HIGH", maxVersion: "TLSv1.2" }
    const server = createSecureServer({ ...tls, pskCallback: () => psk }, (request, response) =>
      reader.forward("key", request, response)
    )
    await once(server.listen(0, "127.0.0.1"), "listening")
    onTestFinished(() => server.close().closeAllConnections())
    const client = connectSecurely((server.address() as AddressInfo).port, "127.0.0.1", {
      ...tls,
      pskCallback: () => ({ psk, identity: "client" }),
      checkServerIdentity: () => undefined
    })
    expect(await text(client.end("GET / HTTP/1.1\r\nHost: h\r\n\r\n"))).toMatch(/encrypted: true$/)
  })

  it("passes on trailers, and leaves them out for a client of HTTP/1.0", async () => {
    const { reader } = await start({
      run: (_, { serve }) =>
        serve(({ httpVersion }, response) => {
          response.writeHead(200, httpVersion === "1.0" ? {} : { trailer: "sum" }).addTrailers({ sum: "7" })
          response.end("body")
        })
    })
    const address = await listen(reader)
    expect(await exchange(address, ["GET / HTTP/1.0", "Host: h"])).toMatch(/200 OK.*\r\n\r\nbody$/s)
    expect(await exchange(address, ["GET / HTTP/1.1", "Host: h"])).toMatch(/body\r\n0\r\nsum: 7\r\n\r\n$/)
  })

  it("keeps the bytes of headers that are not ASCII", async () => {
    const name = Buffer.from("café 文件").toString("latin1")
    const { reader } = await start({
      run: (_, { serve }) =>
        serve(({ headers, socket }) => {
          const lines = ["Content-Length: 1", `Content-Disposition: ${headers["content-disposition"]}`]
          socket.end(`HTTP/1.1 200 OK\r\n${lines.join("\r\n")}\r\nName: ${headers.cookie}\r\n\r\nx`, "latin1")
        })
    })
    const headers = ["Host: h", `Cookie: ${name}`, "Content-Length: 1", `Content-Disposition: ${name}`]
    const reply = await exchange(await listen(reader), ["PUT / HTTP/1.1", ...headers], "x")
    expect(reply).toContain(`Content-Disposition: ${name}\r\nName: ${name}\r\n`)
  })

  it("invents no body for a request without one, and takes HTTP/1.0 without a host", async () => {
    const { reader } = await start({
      run: (_, { serve }) =>
        serve(({ headers }, response) => void response.end(headers["transfer-encoding"] ?? "no body"))
    })
    const address = await listen(reader)
    expect(await exchange(address, ["POST / HTTP/1.1", "Host: h"])).toMatch(/no body$/)
    expect(await exchange(address, ["GET / HTTP/1.0"])).toMatch(/no body$/)
  })

  it("drops the owner's response if the public server has responded meanwhile", async () => {
    let isClosed = false
    let respondFirst: () => unknown
    const { reader } = await start({
      run: (_, { serve }) =>
        serve((_, response) => {
          respondFirst()
          response.on("close", () => (isClosed = true)).write("late")
        })
    })
    const server = createServer((request, response) => {
      respondFirst = () => {
        response.writeHead(504).write("too ")
        setTimeout(() => response.end("slow"), 100)
      }
      reader.forward("key", request, response)
    })
    await once(server.listen(0, "127.0.0.1"), "listening")
    onTestFinished(() => server.close().closeAllConnections())
    expect(await (await fetch(`http://127.0.0.1:${server.address().port}/`)).text()).toBe("too slow")
    await until(() => isClosed)
  })

  it("refuses to serve with what is no HTTP server", async () => {
    let refusal: unknown
    await start({
      run: (_, { serve }) => {
        try {
          serve(new WebSocketServer({ noServer: true }))
        } catch (error) {
          refusal = error
        }
      }
    })
    await until(() => refusal !== undefined)
    expect(String(refusal)).toContain("Server of node:http")
  })

  it("passes on the refusal of an upgrade, and closes that socket", async () => {
    const { reader } = await start({
      run: (_, { serve }) => serve((_, response) => void response.writeHead(401).end("who?"))
    })
    const headers = { connection: "upgrade", upgrade: "websocket" }
    const response = await responseTo(request(`http://${await listen(reader)}/`, { headers }).end())
    expect([response.statusCode, response.headers.connection, await text(response)]).toEqual([401, "close", "who?"])
  })

  it("names the mistakes of a body that was read, and of an owner that forwards again", async () => {
    const { a } = await start({
      run: (_, { serve }) => serve((request, response) => a.forward("key", request, response))
    })
    const address = await listen(a, async (request) => void (request.method === "POST" && (await text(request))))
    expect(await (await fetch(`http://${address}/`)).text()).toContain("forwarded the request again")
    expect(await (await fetch(`http://${address}/`, { method: "POST", body: "x" })).text()).toContain(
      "the body was read"
    )
  })
})
