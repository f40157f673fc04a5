/**
 * The handlers that run both on a plain server and behind `forward`. Each request carries its plan in its URL, and the
 * handler notes what it sees.
 */
import { createHash } from "node:crypto"
import { createServer } from "node:http"

import { WebSocketServer } from "ws"

/** The same bytes for the same size. */
export const bytesOf = (size: number) => Buffer.alloc(size, "0123456789abcdefghijklmnopqrstuvwxyz\r\n\u00e9")

/** Stands for these bytes in a note. */
export const digest = (bytes: Uint8Array) => `${bytes.length} bytes, ${createHash("sha1").update(bytes).digest("hex")}`

/** More than the kernel and a channel hold together. */
export const floodBytes = 12 * 1024 * 1024

const collect = (stream, note, name: string) => {
  const chunks = []
  stream.on("data", (chunk) => chunks.push(chunk))
  stream.on("end", () => note(`${name} ends after ${digest(Buffer.concat(chunks))}`))
}

const respond = ({ answer }, response) => {
  const body = bytesOf(answer.size)
  if (answer.interim === 102) response.writeProcessing()
  if (answer.interim === 103) response.writeEarlyHints({ link: ["</a>; rel=preload", "</b>; rel=preload"] })
  response.sendDate = answer.hasDate
  for (const [name, value] of answer.headers) response.appendHeader(name, value)
  if (answer.framing === "length") response.setHeader("Content-Length", body.length)
  response.writeHead(answer.status, answer.reason)
  if (answer.framing === "trailers") response.addTrailers({ Sum: "7" })
  response.write(body.subarray(0, 10))
  response.write(body.subarray(10))
  // As a piped file does, whose end is read after its last bytes.
  if (answer.endsLate) setTimeout(() => response.end(), 20)
  else response.end()
}

/** Writes until the reader holds it up, and notes that. */
const flood = (stream, note, onBlocked = () => {}) => {
  let written = 0
  let blocked = undefined
  const write = () => {
    clearTimeout(blocked)
    while (written < floodBytes) {
      written += 65_536
      if (stream.write(bytesOf(65_536))) continue
      blocked = setTimeout(() => onBlocked(note("blocked")), 200)
      return
    }
    stream.end()
  }
  stream.on("drain", write).on("close", () => clearTimeout(blocked))
  write()
}

const requestHandlers = {
  exchange: (plan, request, response, note) => {
    collect(request, note, "the body")
    request.on("end", () => note(`trailers ${JSON.stringify(request.rawTrailers)}`))
    if (plan.isEarly) respond(plan, response)
    else request.on("end", () => respond(plan, response))
  },
  wait: ({ begins }, request, response, note) => {
    collect(request, note, "the body")
    if (begins) response.write("begun")
  },
  destroy: ({ begins, target }, request, response) => {
    const destroy = () => ({ request, response, socket: request.socket })[target].destroy()
    if (begins) response.write("begun", destroy)
    else destroy()
  },
  flood: ({ givesUp }, _request, response, note) => flood(response, note, () => givesUp && response.destroy()),
  readLate: (_plan, request, response, note) =>
    setTimeout(() => {
      note(`held back: ${request.socket.bytesRead < 1_000_000}`)
      collect(request, note, "the body")
      request.on("end", () => response.end())
    }, 200),
  timeOut: ({ target, answers }, request, response) =>
    ({ response, socket: request.socket })[target].setTimeout(
      30,
      ...(answers && target === "response" ? [() => response.writeHead(408).end()] : [])
    ),
  inspect: (_plan, { socket }, response, note) => {
    const { bytesRead, connecting, localAddress, localFamily, pending, readyState, remoteFamily } = socket
    note(JSON.stringify({ connecting, localAddress, localFamily, pending, readyState, remoteFamily }))
    note(`chains: ${socket.setNoDelay(true).setKeepAlive(true).unref().ref().setTimeout(0) === socket}`)
    note(`address: ${Object.values(socket.address()).join() === `127.0.0.1,IPv4,${socket.localPort}`}`)
    note(`counts: ${bytesRead > 0} ${socket.bytesWritten} ${socket.timeout}`)
    response.end(`${socket.remoteAddress}:${socket.remotePort} to ${socket.localPort}`, () =>
      note(`has written: ${socket.bytesWritten > 0}`)
    )
  }
}

const switching = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: raw\r\n\r\n"

const upgradeHandlers = {
  tunnel: ({ ending, size }, socket, note) => {
    collect(socket, note, "the tunnel")
    socket.write(switching)
    if (ending === "handler ends") socket.end(bytesOf(size))
    else socket.write(bytesOf(size), () => ending === "handler destroys" && socket.destroy())
    if (ending === "client ends") socket.on("end", () => setTimeout(() => socket.end("last words"), 10))
  },
  flood: ({ givesUp }, socket, note) => {
    socket.resume().write(switching)
    flood(socket, note, () => givesUp && socket.destroy())
  },
  refuse: ({ isSilent }, socket) =>
    isSilent
      ? socket.destroy()
      : socket.resume().end("HTTP/1.1 401 Who\r\nConnection: close\r\nContent-Length: 2\r\n\r\nno")
}

/** A server that does not listen yet. `report` gets the id of a plan and a note; the last one is "closed". */
export const observedServer = (report: (id: string, note: string) => void) => {
  const begin = (request) => {
    const plan = JSON.parse(Buffer.from(request.url.slice(1), "base64url").toString())
    const note = (text: string) => report(plan.id, text)
    note(`${request.method} HTTP/${request.httpVersion} ${JSON.stringify(request.rawHeaders)}`)
    request.socket.on("close", () => setTimeout(note, 5, "closed"))
    return { plan, note }
  }
  const handle = (request, response) => {
    if (request.url === "/next") return void response.end("next")
    const { note, plan } = begin(request)
    request.on("error", ({ code }) => note(`the request fails with ${code}`))
    response.on("close", () => note(`the response closes, ended: ${response.writableEnded}`))
    if (plan.expect === "refused") return void response.writeHead(413, { "Content-Length": 0 }).end()
    if (plan.expect === "granted") response.writeContinue()
    requestHandlers[plan.handler](plan, request, response, note)
  }
  const webSockets = new WebSocketServer({ noServer: true, perMessageDeflate: true })
  const upgrade = (request, socket, head) => {
    // Its key is random.
    if (request.headers.upgrade === "websocket") request.rawHeaders = []
    const { note, plan } = begin(request)
    if (plan.handler !== "webSocket") {
      socket.on("error", ({ code }) => note(`the socket fails with ${code}`)).unshift(head)
      return upgradeHandlers[plan.handler](plan, socket, note)
    }
    webSockets.handleUpgrade(request, socket, head, (webSocket) => {
      webSocket.on("close", (code, reason) => note(`the WebSocket closes with ${code} ${String(reason)}`))
      webSocket.on("message", (data: Buffer, isBinary) => {
        if (isBinary) webSocket.send(data)
        else if (String(data) === "close") webSocket.close(4001, "by the handler")
        else webSocket.terminate()
      })
    })
  }
  return createServer(handle).on("checkContinue", handle).on("upgrade", upgrade).on("connect", upgrade)
}
