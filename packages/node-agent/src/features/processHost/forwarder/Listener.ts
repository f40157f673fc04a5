/** One group's port in the forwarder. It passes the bytes to one process of one replica. */
import { connect, createServer, type Server, type Socket } from "node:net"
import { setTimeout as sleep } from "node:timers/promises"

import type { Route, RouteState } from "./protocol.ts"

/** How many more connections the process can hold. All listeners share it. */
export interface Budget {
  free: number
}

/** A group leaves one connection free for every eight that it has, so it can never take the last ones. */
const shareMax = 8

/** A refused connection is reported for this long. */
const refusalSeconds = 30

const noFiles = "the group has too many connections for the forwarder's limit on open files"

/** All clients share the forwarder's local ports, and a closed connection keeps its port for a minute. */
const noPorts =
  "the forwarder has run out of local ports; have clients reuse their connections, or set net.ipv4.tcp_tw_reuse=1"

/** A connection that carries nothing for one step is probably between two requests. */
const drainSteps = 8
const drainStepMillis = 35

/** Without a buffer of its own, a socket stops reading as soon as the other one cannot write. */
const socketOptions = { allowHalfOpen: true, noDelay: true, highWaterMark: 0 }

export class Listener {
  readonly route: Route
  readonly #budget: Budget
  readonly #clients = new Set<Socket>()
  readonly #server: Server
  #isWanted = false
  #reopenAtSeconds = Infinity
  #opening: Promise<void> | undefined
  #problem: string | undefined
  #refusal = { why: "", atSeconds: -Infinity }

  constructor(route: Route, budget: Budget) {
    this.route = route
    this.#budget = budget
    // Keepalive finds the clients whose machine has died.
    const options = { ...socketOptions, keepAlive: true, keepAliveInitialDelay: 30_000 }
    this.#server = createServer(options, (client) => this.#accept(client))
    this.#server.on("error", ({ code }: NodeJS.ErrnoException) => {
      if (this.#server.listening) this.#noteRefusal(noFiles)
      else if (code === "EADDRINUSE") this.#problem = "the port is in use"
      else this.#problem = `the forwarder cannot listen on ${route.listen.host} (${code})`
    })
  }

  get state(): RouteState {
    const { atSeconds, why } = this.#refusal
    const isRecent = process.uptime() - atSeconds < refusalSeconds
    return { isOpen: this.#server.listening, problem: this.#problem ?? (isRecent ? why : undefined) }
  }

  /** `keep` also tries again to open a port that should be open. */
  async apply(action: Route["action"], reopenAfterMillis = Infinity): Promise<void> {
    if (action === "close") return this.#stopAccepting()
    if (action === "drain") return this.#drain(reopenAfterMillis)
    this.#isWanted ||= action === "open" || process.uptime() >= this.#reopenAtSeconds
    if (!this.#isWanted || this.#server.listening) return
    await (this.#opening ??= this.#open().finally(() => (this.#opening = undefined)))
  }

  /** Closes the port and its connections. */
  end(): void {
    this.#stopAccepting()
    for (const client of this.#clients) client.destroy()
  }

  async #drain(reopenAfterMillis: number): Promise<void> {
    const wasOpen = this.#isWanted || this.#reopenAtSeconds < Infinity
    this.#stopAccepting()
    if (wasOpen) this.#reopenAtSeconds = process.uptime() + reopenAfterMillis / 1000
    for (let step = 1; step <= drainSteps && this.#clients.size > 0; step++) {
      const before = [...this.#clients].map((client) => [client, trafficOf(client)] as const)
      await sleep(drainStepMillis)
      for (const [client, bytes] of before) if (step === drainSteps || trafficOf(client) === bytes) client.destroy()
    }
  }

  #noteRefusal(why: string): void {
    this.#refusal = { why, atSeconds: process.uptime() }
  }

  #stopAccepting(): void {
    this.#isWanted = false
    this.#reopenAtSeconds = Infinity
    this.#problem = undefined
    this.#server.close()
  }

  async #open(): Promise<void> {
    const isUp = await accepts(this.route.target)
    if (!this.#isWanted) return
    this.#problem = isUp ? undefined : "the replica accepts no connections"
    if (isUp) this.#server.listen({ ...this.route.listen, backlog: 4096 })
    // For an IP address, Node binds within this turn of the event loop.
    await new Promise((resolve) => setImmediate(resolve))
  }

  #accept(client: Socket): void {
    if (this.#clients.size >= shareMax * (this.#budget.free - 1)) {
      this.#noteRefusal(noFiles)
      return void client.destroy()
    }
    this.#budget.free -= 1
    this.#clients.add(client)
    const replica = connect({ ...this.route.target, ...socketOptions })
    client.on("error", ignore).on("close", () => {
      this.#budget.free += 1
      this.#clients.delete(client)
      replica.destroy()
    })
    replica.on("error", ({ code }: NodeJS.ErrnoException) => {
      // Clients try their next address after a refusal, but not after a connection that breaks.
      if (code === "ECONNREFUSED") this.#server.close()
      if (code === "EADDRNOTAVAIL") this.#noteRefusal(noPorts)
      client.destroy()
    })
    client.on("end", () => replica.end())
    replica.on("end", () => client.destroySoon())
    copy(client, replica)
    copy(replica, client)
  }
}

const ignore = (): void => {}

const trafficOf = ({ bytesRead, bytesWritten }: Socket): number => bytesRead + bytesWritten

const copy = (from: Socket, to: Socket): void => {
  from.on("data", (bytes) => {
    if (!to.write(bytes)) from.pause()
  })
  to.on("drain", () => from.resume())
}

const accepts = (target: Route["target"]): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect({ ...target, timeout: 1000 })
    for (const event of ["connect", "error", "timeout"])
      socket.on(event, () => {
        socket.destroy()
        resolve(event === "connect")
      })
  })
