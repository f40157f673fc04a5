/**
 * What teams use on Redis today: `redlock`, and `SET NX PX` by hand. Neither has a fencing token, so both get the usual
 * one, from `INCR`.
 */
import { randomUUID } from "node:crypto"
import { createRequire } from "node:module"
import { setTimeout as delay } from "node:timers/promises"

import { Cluster, Redis } from "ioredis"

import { tag } from "../../harness/redisSetups.ts"

/** The part of `joinElection`'s handle that the trial uses. */
export interface Contending {
  readonly token: () => number | undefined
  readonly stop: () => Promise<void>
}

type Client = Cluster | Redis

/** A lock that is held. `renew` is false if it is another's, and rejects if that is unknown. */
interface Held {
  readonly renew: () => Promise<boolean>
  readonly release: () => Promise<unknown>
}

/** Takes a lock; undefined or a rejection if it cannot. */
type Take = (client: Client, leaseMillis: number) => Promise<Held | undefined>

const ifOwn = (command: string) =>
  `if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call(${command}) end return 0`

const setNx: Take = async (client, leaseMillis) => {
  const key = `${tag}setNx`
  const id = randomUUID()
  if ((await client.set(key, id, "PX", leaseMillis, "NX")) === null) return undefined
  return {
    renew: async () => (await client.eval(ifOwn("'PEXPIRE', KEYS[1], ARGV[2]"), 1, key, id, leaseMillis)) === 1,
    release: () => client.eval(ifOwn("'DEL', KEYS[1]"), 1, key, id)
  }
}

/** The package has no types. */
const Redlock = createRequire(import.meta.url)("redlock") as new (
  clients: ReadonlyArray<Client>,
  options: { readonly retryCount: number }
) => {
  lock(key: string, millis: number): Promise<{ extend(millis: number): Promise<unknown>; unlock(): Promise<unknown> }>
}

/** Its errors do not tell a lost lock from a silent server, so any failed renewal ends the leadership. */
const redlock: Take = async (client, leaseMillis) => {
  const lock = await new Redlock([client], { retryCount: 0 }).lock(`${tag}redlock`, leaseMillis)
  return {
    renew: () =>
      lock.extend(leaseMillis).then(
        () => true,
        () => false
      ),
    release: () => lock.unlock()
  }
}

const connect = (url: string, commandTimeout: number): Client => {
  const nodes = [...url.matchAll(/([\d.]+):(\d+)/g)].map(([, host = "", port]) => ({
    host,
    port: Number(port)
  }))
  const options = { commandTimeout, connectTimeout: commandTimeout }
  const client = url.includes("sentinel=")
    ? new Redis({ ...options, sentinels: nodes, name: "main", failoverDetector: true })
    : new Cluster(nodes, { redisOptions: options })
  return client.on("error", () => {})
}

/**
 * Contends with the timing of `lead`: it renews after a third of the lease, stops at 95 % of it, and tries again after
 * 5 %.
 */
export const contendWith = (system: "redlock" | "SET NX PX", url: string, leaseMillis: number): Contending => {
  const client = connect(url, leaseMillis / 3)
  const stopped = new AbortController()
  const pause = (millis: number) => delay(millis, true, { signal: stopped.signal }).catch(() => false)
  let token: number | undefined
  let untilMillis = 0

  const leadOnce = async () => {
    let sentAt = performance.now()
    const held = await (system === "redlock" ? redlock : setNx)(client, leaseMillis)
    if (held === undefined) return
    token = await client.incr(`${tag}${system} token`)
    for (let isRenewed: boolean | undefined = true; isRenewed !== false;) {
      if (isRenewed === true) untilMillis = sentAt + 0.95 * leaseMillis
      if (!(await pause(leaseMillis / (isRenewed === true ? 3 : 20))) || performance.now() >= untilMillis) break
      sentAt = performance.now()
      isRenewed = await held.renew().catch(() => undefined)
    }
    untilMillis = 0
    await held.release()
  }
  const ended = (async () => {
    do await leadOnce().catch(() => {})
    while (await pause(leaseMillis / 20))
    client.disconnect()
  })()
  return {
    token: () => (performance.now() < untilMillis ? token : undefined),
    stop: () => {
      stopped.abort()
      return ended
    }
  }
}
