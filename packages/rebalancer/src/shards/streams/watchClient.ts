/** Tells the forwarded requests of a client's connection when that client half-closes it, and when it closes. */
import type { Server, Socket } from "node:net"

/** One forwarded request. */
export interface ClientWatcher {
  /** The client sends nothing more. */
  readonly onEnd: () => void
  readonly onClose: () => void
}

/** One pair of listeners serves all requests of a connection, however many are pipelined. */
const watchersOf = new WeakMap<Socket, Set<ClientWatcher>>()

/** Returns how to stop watching. */
export const watchClient = (client: Socket, watcher: ClientWatcher): (() => void) => {
  const watchers = watchersOf.get(client) ?? listenTo(client)
  watchers.add(watcher)
  return () => void watchers.delete(watcher)
}

const listenTo = (client: Socket): Set<ClientWatcher> => {
  const watchers = new Set<ClientWatcher>()
  watchersOf.set(client, watchers)
  client.once("close", () => watchers.forEach(({ onClose }) => onClose()))
  client.once("end", () => watchers.forEach(({ onEnd }) => onEnd()))
  keepHalfOpen(client, () => watchers.size > 0)
  return watchers
}

/**
 * Node's server ends a connection as soon as the client has, which would drop a request that is still on its way to the
 * owner. The owner's server must decide that. Node's only switch is on the whole server, so it is set just while the
 * server's own listener runs.
 */
const keepHalfOpen = (client: Socket, isWanted: () => boolean): void => {
  const server: (Server & { httpAllowHalfOpen?: boolean }) | null | undefined = client.server
  if (server?.httpAllowHalfOpen !== false) return
  client.prependOnceListener("end", () => (server.httpAllowHalfOpen = isWanted()))
  client.once("end", () => (server.httpAllowHalfOpen = false))
}
