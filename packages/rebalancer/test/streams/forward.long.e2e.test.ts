/** Real HTTP and WebSocket clients at a process that forwards to the owner. */
import { createHash, randomBytes } from "node:crypto"
import { once } from "node:events"
import { type ClientRequest, createServer, type IncomingMessage, request } from "node:http"
import { connect } from "node:net"
import { buffer, text } from "node:stream/consumers"

import { describe, expect, it, onTestFinished } from "vitest"
import { WebSocket, WebSocketServer } from "ws"

import type { RunningShards } from "../../src/runShards.ts"
import { until } from "../support/hostsHere.ts"
import { places } from "./places.ts"

/** A public server of this host; gives its address. */
const listen = async ({ forward }: RunningShards, before = async (_request: IncomingMessage) => {}) => {
  const server = createServer(
    (request, response) => void before(request).then(() => forward("key", request, response))
  )
  server.on("upgrade", (request, socket, head) => forward("key", request, socket, head))
  await once(server.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => server.close().closeAllConnections())
  return `127.0.0.1:${server.address().port}`
}

const responseTo = (sent: ClientRequest) =>
  new Promise<IncomingMessage>((resolve) => sent.once("response", resolve))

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

  it("passes on trailers, and leaves them out for a client of HTTP/1.0", async () => {
    const { reader } = await start({
      run: (_, { serve }) =>
        serve((_, response) => {
          response.writeHead(200, { trailer: "sum" }).addTrailers({ sum: "7" })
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
    expect([response.statusCode, response.headers.connection, await text(response)]).toEqual([
      401,
      "close",
      "who?"
    ])
  })

  it("names the mistakes of a body that was read, and of an owner that forwards again", async () => {
    const { a } = await start({
      run: (_, { serve }) => serve((request, response) => a.forward("key", request, response))
    })
    const address = await listen(
      a,
      async (request) => void (request.method === "POST" && (await text(request)))
    )
    expect(await (await fetch(`http://${address}/`)).text()).toContain("forwarded the request again")
    expect(await (await fetch(`http://${address}/`, { method: "POST", body: "x" })).text()).toContain(
      "the body was read"
    )
  })
})
