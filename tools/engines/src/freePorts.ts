/**
 * Ports for engines: free on loopback now, and outside the range from which the kernel takes ports for outgoing
 * connections. A port of that range can be taken by any client while its node is down, even by a peer that keeps
 * dialling it (TCP then connects to itself), so a killed node could not come back.
 *
 * For the same reason, each process takes its ports from blocks of its own. It claims a block by listening on the
 * block's first port until it ends.
 */
import { randomInt } from "node:crypto"
import { createServer, type Server } from "node:net"

/** Lowest port given out. */
export const portMin = 12_000

/** Highest port given out: below 32768, where Linux begins its ephemeral range. */
export const portMax = 32_000

const blockSize = 50

/** Ports of this process's blocks that it has not given out yet. */
const unused: Array<number> = []

/**
 * Ports that could be bound on 127.0.0.1 a moment ago, and that no running process was given before. Rejects when 1000
 * tries find too few.
 */
export const freePorts = async (count: number): Promise<ReadonlyArray<number>> => {
  const ports: Array<number> = []
  for (let tries = 0; tries < 1000 && ports.length < count; tries++) {
    const port = unused.pop()
    if (port === undefined) await claimBlock()
    else if (await isFree(port)) ports.push(port)
  }
  if (ports.length < count) throw new Error(`no ${count} free ports between ${portMin} and ${portMax}`)
  return ports
}

/** Tries one block. */
const claimBlock = async (): Promise<void> => {
  const first = portMin + blockSize * randomInt((portMax - portMin) / blockSize)
  const claim = await listenOn(first)
  if (claim === undefined) return
  claim.unref()
  for (let port = first + 1; port < first + blockSize; port++) unused.push(port)
}

const isFree = async (port: number): Promise<boolean> => {
  const server = await listenOn(port)
  return server !== undefined && new Promise((resolve) => server.close(() => resolve(true)))
}

const listenOn = (port: number): Promise<Server | undefined> =>
  new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy())
    server.once("error", () => resolve(undefined))
    server.listen({ port, host: "127.0.0.1", exclusive: true }, () => resolve(server))
  })
