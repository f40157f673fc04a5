/** The recipes of docs/developers/connections.md, read from that page and run with the real libraries. */
import { fork } from "node:child_process"
import { EventEmitter, on, once } from "node:events"
import { readFileSync } from "node:fs"
import { createServer, get } from "node:http"
import { connect, createServer as createTcpServer } from "node:net"
import { join } from "node:path"
import { text } from "node:stream/consumers"

import express from "express"
import Fastify from "fastify"
import { io } from "socket.io-client"
import { describe, expect, it, onTestFinished } from "vitest"

import { hostsHere, until } from "../../support/hostsHere.ts"
import { keyOfShard } from "../../support/keyOfShard.ts"
import { recipe } from "../../support/recipes.ts"
import { places } from "./places.ts"

const page = readFileSync(new URL("../../../../../docs/developers/connections.md", import.meta.url), "utf8")

const listen = async (server) => {
  await once(server.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => server.close().closeAllConnections?.())
  return `http://127.0.0.1:${server.address().port}`
}

/** Runs both parts of a recipe, and returns its `front`. */
const cook = async (
  heading: string,
  names: object,
  run = (_, { serve }) => recipe(page, heading, "run")({ ...names, serve })
) => {
  const { move, reader: rooms } = await places["in one process"]({ run })
  const [front] = await recipe(page, heading, "every process", "front")({ ...names, rooms })
  return { front, move }
}

const post = (address: string, body: string) =>
  fetch(`${address}/rooms/lobby/messages`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body
  })

const save = async (room: string, message) => ({ room, length: message.text.length })
const message = JSON.stringify({ text: "x".repeat(90_000) })
const roomOf = () => "lobby"
const userOf = async (cookie) => (cookie === "session=1" ? { name: "Zoë 王" } : undefined)

describe("the recipes", () => {
  it("parse a body at the owner with Express, and refuse a malformed one there", async () => {
    const { front } = await cook("Express", { express, save })
    const address = await listen(createServer(front))
    expect(await (await post(address, message)).json()).toEqual({ room: "lobby", length: 90_000 })
    expect((await post(address, "{")).status).toBe(400)
    expect((await post(address, " ".repeat(2_000_000))).status).toBe(413)
  })

  it("parse a body at the owner with Fastify, and keep the headers of the front's hooks", async () => {
    const { front } = await cook("Fastify", { Fastify, save })
    await front.addHook("onRequest", async (_, reply) => void reply.header("x-front", "1")).ready()
    const address = await listen(front.server)
    const response = await post(address, message)
    expect([response.headers.get("x-front"), await response.json()]).toEqual(["1", { room: "lobby", length: 90_000 }])
    expect((await post(address, "{")).status).toBe(400)
  })

  it("bring a login to the owner, for requests and upgrades", async () => {
    const address = await listen((await cook("Authenticate at the front", { createServer, roomOf, userOf })).front)
    const ask = async (headers) => {
      const [response] = await once(get(address, { headers: { "x-user": "root", ...headers } }), "response")
      return `${response.statusCode} ${await text(response)}`
    }
    for (const kind of [{}, { connection: "upgrade", upgrade: "websocket" }])
      expect([await ask({ ...kind, cookie: "session=1" }), await ask(kind)]).toEqual(["200 Hello, Zoë 王", "401 "])
  })

  it("send the headers of server-sent events in a quiet room, and its events across a move", async () => {
    const news = new EventEmitter()
    const run = (_, { host, stream }) =>
      stream(async function* ({ signal }) {
        for await (const [number] of on(news, host, { signal })) yield { number, host }
      })
    const { front, move } = await cook("Server-sent events", { createServer, once, roomOf }, run)
    const [response] = await once(get(await listen(front)), "response")
    let events = ""
    response.on("data", (bytes) => (events += String(bytes)))
    await until(() => news.emit("a", 1))
    await until(() => events !== "")
    await move()
    await until(() => news.emit("b", 2))
    await until(() => events.includes("id: 2"))
    expect(events).toBe('id: 1\ndata: {"number":1,"host":"a"}\n\nid: 2\ndata: {"number":2,"host":"b"}\n\n')
    response.destroy()
    await until(() => news.listenerCount("b") === 0)
  })

  it(
    "take Socket.IO through a rolling deploy: no call fails, no acknowledged message is lost, and shards pause briefly",
    { timeout: 240_000 },
    async () => {
      const { folder, start } = hostsHere()
      const file = join(folder, "messages")
      const options = {
        name: "rooms",
        shards: 4,
        expect: 2,
        lease: "4 seconds",
        store: `sqlite:${join(folder, "app.db")}`
      }
      const startHost = async (self: string) => {
        const settings = JSON.stringify({ file, page, options: { ...options, self } })
        const child = fork(join(process.env.COTERIE_PROGRAMS, "socketIoHost.js"), [settings], {
          stdio: ["ignore", "ignore", "inherit", "ipc"]
        })
        onTestFinished(() => void child.kill("SIGKILL"))
        const [port] = await once(child, "message")
        return { child, port }
      }
      const hosts = await Promise.all(["old-1", "old-2"].map(startHost))
      const caller = await start("caller", { ...options, run: undefined })
      await caller.ready()

      // Each connection goes to the next host, so one client's polls arrive at all of them.
      let turn = 0
      const balancer = createTcpServer((client) => {
        const host = connect(hosts[turn++ % hosts.length].port, "127.0.0.1")
        client
          .on("error", () => host.destroy())
          .pipe(host)
          .on("error", () => client.destroy())
          .pipe(client)
      })
      const address = await listen(balancer)
      const rooms = [0, 1, 2, 3].map((shard) => keyOfShard(shard, options.shards))
      const guests = await Promise.all(
        rooms.flatMap((room) =>
          [["polling"], ["polling", "websocket"]].map(async (transports) => {
            const dial = (url: string, given: object) => io(url, { ...given, transports })
            const [socket] = await recipe(page, "Socket.IO", "the client", "socket")({ address, io: dial, room })
            onTestFinished(() => void socket.close())
            const guest = { socket, connects: 0, open: 0 }
            socket.on("connect", () => guest.connects++)
            return guest
          })
        )
      )
      await until(() => guests.every(({ socket }) => socket.connected))

      const acknowledged = []
      const failures = []
      let said = 0
      let longestMillis = 0
      const say = (guest) => {
        const id = String(said++)
        guest.open++
        guest.socket.emit("say", { id }, (error) => {
          guest.open--
          if (error) failures.push(`message ${id}: ${error}`)
          else acknowledged.push(id)
        })
      }
      const call = async (room: string) => {
        const began = performance.now()
        await caller.call(room, null).catch((error) => failures.push(String(error)))
        longestMillis = Math.max(longestMillis, performance.now() - began)
      }
      // The first room stays quiet, so its poll is idle at every move.
      const talking = setInterval(() => guests.slice(2).forEach((guest) => guest.open === 0 && say(guest)), 300)
      const calling = setInterval(() => rooms.forEach((room) => void call(room)), 100)
      onTestFinished(() => [talking, calling].forEach(clearInterval))

      const pauses = []
      for (const self of ["new-1", "new-2"]) {
        hosts.push(await startHost(self))
        const { child } = hosts.shift()
        child.kill("SIGTERM")
        await once(child, "exit")
        await Promise.all(rooms.map(call))
        guests.forEach(say)
        await until(() => guests.every(({ open, socket }) => socket.connected && open === 0))
        pauses.push(Math.round(longestMillis))
        longestMillis = 0
      }
      for (const timer of [talking, calling]) clearInterval(timer)

      const saved = new Set(readFileSync(file, "utf8").split("\n"))
      expect([failures, acknowledged.filter((id) => !saved.has(id))]).toEqual([[], []])
      expect(Math.min(...guests.map(({ connects }) => connects))).toBeGreaterThan(1)
      // The better step, because a busy machine adds to either.
      expect(Math.min(...pauses)).toBeLessThan(2500)
    }
  )
})
