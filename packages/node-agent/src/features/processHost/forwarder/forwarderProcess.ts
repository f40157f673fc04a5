/**
 * The forwarder serves the ports of all groups on one node, and outlives its agent. It stores nothing, so after a boot
 * no port is open until the agent says so. It imports only Node's own modules, to stay small.
 */
import { readFileSync, rmSync, statSync } from "node:fs"
import { stat } from "node:fs/promises"
import { createServer, type Socket } from "node:net"
import { resolve } from "node:path"
import { createInterface } from "node:readline"
import { setInterval } from "node:timers"

import { keepDebuggerClosed } from "../../../cli/process/keepDebuggerClosed.ts"
import { keepMemorySmall } from "../../../cli/process/keepMemorySmall.ts"
import { type Budget, Listener } from "./Listener.ts"
import { controlSocket, type Route, type RouteState } from "./protocol.ts"

/** Empty on a system without /proc. */
const readProc = (path: string): string => {
  try {
    return readFileSync(`/proc/${path}`, "utf8")
  } catch {
    return ""
  }
}

const filesMax = Number(/^Max open files +(\d+)/m.exec(readProc("self/limits"))?.[1] ?? 10_240)

/** A connection takes two files, as does a listener with its probe. Node needs some for itself. */
const budget: Budget = { free: Math.floor((filesMax - 32) / 2) }
const listeners = new Map<string, Listener>()
const agents = new Set<Socket>()
let hasMetAgent = false

const keyOf = ({ listen, pid, target }: Route): string => `${listen.host} ${listen.port} ${target.port} ${pid}`

const add = (route: Route): Listener => {
  const listener = new Listener(route, budget)
  listeners.set(keyOf(route), listener)
  budget.free -= 1
  return listener
}

const remove = (listener: Listener): void => {
  listener.end()
  listeners.delete(keyOf(listener.route))
  budget.free += 1
}

/** A guess must not end the connections of ports whose address an earlier agent has looked up. */
const correctGuesses = (routes: ReadonlyArray<Route>): ReadonlyArray<Route> =>
  [...listeners.values()].some(({ route }) => route.listen.host === "::")
    ? routes.map((route) =>
        route.isHostGuessed === true ? { ...route, listen: { ...route.listen, host: "::" } } : route
      )
    : routes

const apply = (sent: ReadonlyArray<Route>): Promise<ReadonlyArray<RouteState>> => {
  const routes = correctGuesses(sent)
  const wanted = new Set(routes.map(keyOf))
  for (const [key, listener] of listeners) if (!wanted.has(key)) remove(listener)
  return Promise.all(
    routes.map(async (route) => {
      const listener = listeners.get(keyOf(route)) ?? add(route)
      await listener.apply(route.action, route.reopenAfterMillis)
      return listener.state
    })
  )
}

const serveAgent = async (agent: Socket): Promise<void> => {
  for await (const line of createInterface({ input: agent }))
    // oxlint-disable-next-line typescript/no-unsafe-argument -- Only the agent's user can reach the socket.
    agent.write(`${JSON.stringify(await apply(JSON.parse(line)))}\n`)
}

const isRunning = (pid: number): boolean => {
  try {
    process.kill(pid, 0)
    // A zombie accepts signals. Looking for one costs more, and an agent does it anyway.
    return agents.size > 0 || !readProc(`${pid}/stat`).includes(") Z ")
  } catch {
    return false
  }
}

const poll = (): void => {
  for (const listener of listeners.values())
    if (isRunning(listener.route.pid)) void listener.apply("keep")
    else remove(listener)
  if (agents.size > 0) return
  if (listeners.size === 0 && (hasMetAgent || process.uptime() > 10)) process.exit()
  // An agent that has lost its state directory starts another forwarder, which needs the ports.
  void stat(socketPath).then(
    ({ ino }) => ino === socketInode || process.exit(),
    () => {}
  )
}

keepDebuggerClosed()
keepMemorySmall()
process.title = "coterie-forwarder"
process.umask(0o077)
// A relative path fits into a socket's address, however long the directory's path is.
rmSync(controlSocket, { force: true })
createServer((agent) => {
  hasMetAgent = true
  agents.add(agent)
  agent.on("error", () => {}).on("close", () => agents.delete(agent))
  serveAgent(agent).catch(() => agent.destroy())
}).listen(controlSocket)
const socketPath = resolve(controlSocket)
const socketInode = statSync(controlSocket).ino
setInterval(poll, 500)
