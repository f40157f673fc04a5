/**
 * A run listens on a Unix socket, which the kernel closes when the process ends. So a socket file that exists and
 * refuses connections proves the death. Nothing else does: not a missing file, a timeout or a full backlog.
 *
 * Other files refuse too, and each has a guard:
 *
 * - A socket between `bind` and `listen`: it gets its name only once it listens.
 * - A plain file, or a copy of a socket: the name contains the socket's device and inode.
 * - A socket of another kernel, in a shared directory: the directory must be on tmpfs.
 * - A socket that a living process is closing: it removes the file first, and the file must outlast the refusal.
 * - A file of another user: the directory must be ours, and closed to others.
 *
 * A file's modification time is the run's last renewal, and two bits of its mode describe the run's lease. The calls
 * are synchronous, because tmpfs never waits for a disk.
 */
import { randomBytes } from "node:crypto"
import * as fs from "node:fs"
import { connect, createServer, type Socket } from "node:net"

import { proofName, type ProofTerms, type Remains, validMillisOf } from "./core/proofName.ts"

const tmpfsMagic = 0x01_02_19_94

const plainMode = 0o600
const settledBit = 0o1000
const retryingBit = 0o100

/** What a run has recorded in its file. */
type Marks = Required<Pick<Remains, "renewedAtMillis" | "wasRetrying" | "wasSettled">>

/** The ending of a socket that does not listen yet. */
export const unreadySuffix = ".new"

/** The result of a call to the file system, or undefined if it fails. */
const attempt = <A>(call: () => A): A | undefined => {
  try {
    return call()
  } catch {
    return undefined
  }
}

const isPrivate = (directory: string): boolean =>
  attempt(() => {
    const stats = fs.lstatSync(directory)
    const isOurs = stats.isDirectory() && stats.uid === process.geteuid?.() && (stats.mode & 0o077) === 0
    return isOurs && fs.statfsSync(directory).type === tmpfsMagic
  }) === true

const placeOf = ({ dev, ino }: fs.BigIntStats): string => `-${dev.toString(36)}-${ino.toString(36)}`

/** Undefined unless the file is the very socket that its name describes. */
const marksOf = (directory: string, proof: string): Marks | undefined => {
  if (validMillisOf(proof) === undefined) return undefined
  const stats = attempt(() => fs.lstatSync(`${directory}/${proof}`, { bigint: true, throwIfNoEntry: false }))
  const isGenuine = stats?.isSocket() === true && proof.endsWith(placeOf(stats)) && isPrivate(directory)
  if (!isGenuine) return undefined
  const has = (bit: number): boolean => (Number(stats.mode) & bit) !== 0
  return { renewedAtMillis: Number(stats.mtimeMs), wasSettled: has(settledBit), wasRetrying: has(retryingBit) }
}

export const listFiles = (directory: string): ReadonlyArray<string> =>
  (isPrivate(directory) ? attempt(() => fs.readdirSync(directory)) : undefined) ?? []

export const modifiedAtMillis = (directory: string, name: string): number | undefined =>
  attempt(() => fs.lstatSync(`${directory}/${name}`).mtimeMs)

/** Returns whether this call has removed the file. */
export const removeFile = (directory: string, name: string): boolean =>
  isPrivate(directory) && attempt(() => (fs.unlinkSync(`${directory}/${name}`), true)) === true

/** A socket that listens under its final name. It keeps no process alive. */
export interface OwnSocket {
  readonly name: string
  readonly touch: (nowMillis: number) => void
  readonly mark: (marks: Omit<Marks, "renewedAtMillis">) => void
  readonly close: () => void
}

/** Undefined if the socket cannot be made. */
export const openSocket = (directory: string, terms: ProofTerms): OwnSocket | undefined => {
  attempt(() => fs.mkdirSync(directory, { mode: 0o700 }))
  if (!isPrivate(directory)) return undefined
  const random = randomBytes(10).toString("hex")
  const unready = `${directory}/${random}${unreadySuffix}`
  const witnesses = new Set<Socket>()
  const server = createServer((socket) => {
    witnesses.add(socket.on("error", ignore).on("close", () => witnesses.delete(socket)))
    socket.unref().resume()
  })
  const name = attempt(() => {
    // Without `exclusive`, the primary of Node's `cluster` module would own the socket.
    server.on("error", ignore).listen({ path: unready, exclusive: true }).unref()
    if (!server.listening) return undefined
    const ready = proofName(terms, `${random}${placeOf(fs.lstatSync(unready, { bigint: true }))}`)
    fs.chmodSync(unready, plainMode)
    fs.renameSync(unready, `${directory}/${ready}`)
    return ready
  })
  if (name === undefined) return void server.close()
  let lastMode = plainMode
  return {
    name,
    mark: ({ wasRetrying, wasSettled }) => {
      const mode = plainMode | (wasSettled ? settledBit : 0) | (wasRetrying ? retryingBit : 0)
      if (mode !== lastMode) attempt(() => fs.chmodSync(`${directory}/${name}`, mode))
      lastMode = mode
    },
    touch: (nowMillis) => attempt(() => fs.lutimesSync(`${directory}/${name}`, nowMillis / 1000, nowMillis / 1000)),
    close: () => {
      // A file that we could not remove may still exist somewhere, so its socket stays open until the process ends.
      if (!removeFile(directory, name)) return
      server.close()
      for (const socket of witnesses) socket.destroy()
    }
  }
}

/** What became of a connection. `Closed` proves nothing: a process without free descriptors hangs up too. */
export type Contact =
  | { readonly _tag: "Dead"; readonly marks: Marks }
  | { readonly _tag: "Missing" }
  | { readonly _tag: "Closed" }

/** Connects to a run's socket, and reports once when the connection has ended. Returns a function that hangs up. */
export const contact = (
  directory: string,
  proof: string,
  on: { readonly connect: () => void; readonly end: (contact: Contact) => void }
): { readonly hangUp: () => void } => {
  const socket =
    marksOf(directory, proof) === undefined ? undefined : attempt(() => connect({ path: `${directory}/${proof}` }))
  if (socket === undefined) {
    on.end({ _tag: "Missing" })
    return { hangUp: ignore }
  }
  let isRefused = false
  socket.on("connect", () => {
    socket.unref().resume()
    on.connect()
  })
  socket.on("error", ({ code, syscall }: NodeJS.ErrnoException) => {
    isRefused = code === "ECONNREFUSED" && syscall === "connect"
  })
  socket.on("close", () => {
    const marks = marksOf(directory, proof)
    if (marks === undefined) return on.end({ _tag: "Missing" })
    on.end(isRefused ? { _tag: "Dead", marks } : { _tag: "Closed" })
  })
  return { hangUp: () => void socket.destroy() }
}

const ignore = (): void => undefined
