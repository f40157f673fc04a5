/** The forwarder's own process, between real sockets. */
import { spawn } from "node:child_process"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { connect, createServer } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { buffer } from "node:stream/consumers"

import { freePorts, listens } from "@coterie/tools-engines"
import { assert, it, onTestFinished } from "@effect/vitest"
import { Effect, Exit, References, Schedule, Scope } from "effect"

import { controlForwarder } from "../../../../src/features/processHost/forwarder/controlForwarder.ts"
import { Listener } from "../../../../src/features/processHost/forwarder/Listener.ts"
import { isAlive, killProcess } from "../../../../src/features/processHost/processes.ts"
import { eventually } from "../../../e2e/AgentProcess.ts"

const host = "127.0.0.1"
const run = (effect) => Effect.runPromise(Effect.provideService(effect, References.MinimumLogLevel, "None"))

/** A server stands in for a replica's port, and `sleep` for its process. */
const startReplica = async (serve = (socket) => socket.pipe(socket)) => {
  const [port, own] = await freePorts(2)
  const server = createServer({ allowHalfOpen: true }, (socket) => serve(socket.on("error", () => {})))
  await once(server.listen(own, host), "listening")
  const child = spawn("sleep", ["300"])
  onTestFinished(() => void [child.kill(), server.close()])
  const route = { listen: { host, port }, target: { host, port: own }, pid: child.pid, action: "open" }
  const open = () => connect(port, host).on("error", () => {})
  const isOpen = async () => (await listens(port, host)) === undefined
  return { child, isOpen, open, route, server }
}

const newNode = () => {
  // Longer than a socket's address may be.
  const directory = mkdtempSync(join(tmpdir(), "forwarder-".repeat(12)))
  const id = () => JSON.parse(readFileSync(join(directory, "process.json"), "utf8"))
  onTestFinished(async () => {
    await run(killProcess(id()))
    rmSync(directory, { recursive: true })
  })
  const startAgent = async () => {
    const scope = Scope.makeUnsafe()
    const { send } = await run(Scope.provide(controlForwarder(directory), scope))
    // The agent also keeps trying: a dying process may still accept a connection.
    const set = (...routes) => run(Effect.retry(send(routes), { schedule: Schedule.spaced(200), times: 10 }))
    return { set, stop: () => run(Scope.close(scope, Exit.void)) }
  }
  return { directory, id, startAgent }
}

const echoes = (socket) =>
  new Promise((resolve) => {
    socket.once("data", () => resolve(true)).once("close", () => resolve(false))
    socket.write("?", (error) => error && resolve(false))
  })

it("keeps its connections without an agent, closes the port of a replica that is gone, and exits after the last one", async () => {
  const node = newNode()
  const one = await startReplica()
  const other = await startReplica()
  const first = await node.startAgent()
  await first.set(one.route, other.route)
  const client = one.open()
  await first.stop()
  assert.isTrue(await echoes(client))
  const second = await node.startAgent()
  await second.set({ ...one.route, action: "keep" }, other.route)
  await second.stop()
  other.child.kill()
  await eventually(other.isOpen, (isOpen) => !isOpen)
  assert.isTrue(await echoes(client))
  const bytes = randomBytes(20_000_000)
  assert.isTrue(bytes.equals(await buffer(one.open().end(bytes))))
  one.child.kill()
  await eventually(
    () => run(isAlive(node.id())),
    (lives) => !lives
  )
})

it("keeps a port on IPv6 while a new agent can only guess its address", async () => {
  const { set } = await newNode().startAgent()
  const { route } = await startReplica()
  const { port } = route.listen
  const onIpv4 = { ...route, listen: { host: "0.0.0.0", port } }
  await set({ ...route, listen: { host: "::", port } })
  const client = connect(port, "::1").on("error", () => {})
  assert.isTrue(await echoes(client))
  await set({ ...onIpv4, isHostGuessed: true })
  assert.isTrue(await echoes(client))
  await set(onIpv4)
  assert.isFalse(await echoes(client))
})

it("opens a port only when told to, and ends its connections only in a drain or with its route", async () => {
  const { set } = await newNode().startAgent()
  const { isOpen, open, route } = await startReplica()
  await set({ ...route, action: "keep" })
  assert.isFalse(await isOpen())
  const squatter = createServer().listen(route.listen)
  await once(squatter, "listening")
  assert.deepStrictEqual(await set(route), [{ isOpen: false, problem: "the port is in use" }])
  squatter.close()
  await eventually(isOpen, Boolean)
  const client = open()
  await echoes(client)
  await set({ ...route, action: "close" })
  assert.deepStrictEqual([await isOpen(), await echoes(client)], [false, true])
  assert.deepStrictEqual(await set(route), [{ isOpen: true }])
  for (const routes of [[{ ...route, action: "drain" }], []]) {
    await set(route)
    const next = open()
    assert.isTrue(await echoes(next))
    await set(...routes)
    assert.deepStrictEqual([await isOpen(), await echoes(next)], [false, false])
  }
})

it("reopens a drained port at its deadline without an agent, unless a later route has closed it", async () => {
  const { set, stop } = await newNode().startAgent()
  const one = await startReplica()
  const other = await startReplica()
  const drain = { action: "drain", reopenAfterMillis: 500 }
  await set(other.route, one.route)
  await set({ ...other.route, ...drain }, { ...one.route, ...drain })
  const states = await set({ ...other.route, action: "drain" }, { ...one.route, ...drain })
  assert.deepStrictEqual(states, [{ isOpen: false }, { isOpen: false }])
  await stop()
  await eventually(one.isOpen, Boolean)
  assert.isFalse(await other.isOpen())
})

it("is replaced when it dies, hangs, or has lost its directory", { timeout: 90_000 }, async () => {
  const node = newNode()
  const { open, route } = await startReplica()
  const agent = await node.startAgent()
  await agent.set(route)
  for (const signal of ["SIGKILL", "SIGSTOP"]) {
    process.kill(node.id().pid, signal)
    await agent.set(route)
    assert.isTrue(await echoes(open()))
  }
  await agent.stop()
  rmSync(node.directory, { recursive: true })
  const { set } = await node.startAgent()
  await eventually(
    () => set(route),
    ([{ isOpen }]) => isOpen
  )
})

it("reads no faster than the client does", async () => {
  let sent = 0
  const megabyte = Buffer.alloc(2 ** 20)
  const flood = (socket) => socket.write(megabyte, (error) => !error && ++sent < 500 && flood(socket))
  const flooding = await startReplica(flood)
  const other = await startReplica()
  await (await newNode().startAgent()).set(flooding.route, other.route)
  const stalled = flooding.open()
  const client = other.open()
  for (let turn = 0; turn < 1000; turn++) await once((client.write("?"), client), "data")
  assert.isBelow(sent, 50)
  stalled.resume()
  await eventually(
    async () => sent,
    (megabytes) => megabytes > 100
  )
  stalled.destroy()
})

it("leaves connections for the other groups", async () => {
  const budget = { free: 20 }
  const greedy = await startReplica()
  const modest = await startReplica()
  const listeners = [greedy, modest].map(({ route }) => new Listener(route, budget))
  for (const listener of listeners) await listener.apply("open")
  const served = await Promise.all(Array.from({ length: 30 }, () => echoes(greedy.open())))
  assert.lengthOf(served.filter(Boolean), 17)
  assert.include(listeners[0].state.problem, "too many connections")
  assert.isTrue(await echoes(modest.open()))
  for (const listener of listeners) listener.end()
  await eventually(
    async () => budget.free,
    (free) => free === 20
  )
})
