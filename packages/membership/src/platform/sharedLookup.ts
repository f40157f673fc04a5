/**
 * Looks up host names, so that one name whose lookups time out stalls no other.
 *
 * A lookup cannot be cancelled, and Node runs only two at a time. Say n3 has died, and each lookup of its name takes 10
 * s. Every heartbeat to n3 would add one to the queue, and a connection to n2 would wait behind them all. So callers
 * with the same name and hints share one lookup. Two slow lookups still fill the queue, so a caller waits only briefly,
 * and then takes the name's last addresses. Every caller starts or joins a lookup, so a name that moves is followed.
 */
import dns, { type LookupAddress } from "node:dns"
import type { LookupFunction } from "node:net"
import process from "node:process"
import { clearTimeout, setTimeout } from "node:timers"

type Addresses = ReadonlyArray<LookupAddress>

/** How long a lookup may take before the last addresses are used. */
const lookupTimeoutMillis = 200

/** Maximum number of names whose last addresses are kept. The least recently resolved gives way. */
const namesMax = 4096

const pending = new Map<string, Promise<Addresses>>()
const last = new Map<string, Addresses>()

/** The hints of `net.connect`. They leave out an IP version that the machine has only on its loopback interface. */
const connectHints = process.platform === "win32" ? 0 : dns.ADDRCONFIG

const askSystem = (name: string, hints: number, key: string): Promise<Addresses> =>
  new Promise((resolve, reject) =>
    dns.lookup(name, { all: true, hints }, (error, found) => {
      // A timeout does not say that the name is gone.
      if (error?.code !== "EAI_AGAIN") last.delete(key)
      if (error) return reject(error)
      const [oldest] = last.keys()
      if (oldest !== undefined && last.size >= namesMax) last.delete(oldest)
      last.set(key, found)
      resolve(found)
    })
  )

/** The addresses of a host name. Takes the hints and rejects with the error of `dns.lookup`. */
export const addressesOf = (name: string, hints: number = connectHints): Promise<Addresses> => {
  const key = `${hints} ${name}`
  const running = pending.get(key)
  if (running !== undefined) return running
  const known = last.get(key)
  const answer = new Promise<Addresses>((resolve, reject) => {
    const timer = known && setTimeout(resolve, lookupTimeoutMillis, known)
    const end = (): void => {
      clearTimeout(timer)
      pending.delete(key)
    }
    askSystem(name, hints, key).finally(end).then(resolve, reject)
  })
  pending.set(key, answer)
  return answer
}

/** `addressesOf` as the option `lookup` of a connection. */
export const lookup: LookupFunction = (name, { all, family }, reply) => {
  const answer = (found: Addresses): void => {
    const fitting = found.filter((one) => (family !== 4 && family !== 6) || one.family === family)
    const [first] = fitting
    if (first === undefined) reply(Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}`), notFound), "")
    else if (all === true) reply(null, fitting)
    else reply(null, first.address, first.family)
  }
  addressesOf(name).then(answer, (error: NodeJS.ErrnoException) => reply(error, ""))
}

const notFound = { code: "ENOTFOUND" }
