/** The data that Valkey and Redis hold beside the writers' sets. */
import { setTimeout as pause } from "node:timers/promises"

import type { RedisSend } from "@coterie/tools-engines"

import { demand, retry } from "../../harness/waiting.ts"
import { type Group, leaderOf } from "../Deployment.ts"
import type { Node } from "../Node.ts"
import type { Site } from "../Site.ts"

/** Sends a command, whose words are separated by spaces, as the default user. */
export type Send = RedisSend<Node>

/** A primary and its replicas. All their keys have the hash tag `key`, which is also the name of the writers' set. */
export type Shard = Group & { readonly key: string }

const lastingCount = 1000

const hasLastingKeys = (site: Site): boolean => site.has("small-replica", "expiring-data", "polled-queue")

/** The command that runs a line of Lua for each `i` up to `count`. */
const repeated = ({ key }: Shard, count: number, line: string): string =>
  `EVAL for\ti=1,${count}\tdo\t${line}\tend 1 ${key}`

/** Writes keys that must last, and starts the clients whose keys come and go. They run until the process ends. */
export const addOtherData = async (site: Site, send: Send, shard: Shard): Promise<void> => {
  if (!hasLastingKeys(site)) return
  const tag = `{${shard.key}}`
  const bytes = site.has("small-replica") ? 10_000 : 1
  const set = `redis.call('set','${tag}lasting'..i,string.rep('x',${bytes}))`
  await retry(() => send(shard.members[0] as Node, repeated(shard, lastingCount, set)))
  const often = async (count: number, line: () => string): Promise<never> => {
    for (; ; await pause(250))
      await leaderOf(shard)
        .then((leader) => send(leader, repeated(shard, count, line())))
        .catch(() => undefined)
  }
  if (site.has("polled-queue")) void often(500, () => `redis.call('lpop','${tag}queue')`)
  if (!site.has("expiring-data")) return
  void often(2 * lastingCount, () => `redis.call('set','${tag}session'..i,'x','ex',600)`)
  // Redis 7.0 has no HEXPIRE.
  if (!site.has("redis-7"))
    void often(100, () => {
      const hash = `'${tag}hash${Date.now()}-'..i`
      return `redis.call('hset',${hash},'f','x');redis.call('hexpire',${hash},2,'fields',1,'f')`
    })
}

/** Rejects if a primary lacks keys that must last. */
export const keepsLastingKeys =
  (site: Site, send: Send, shards: ReadonlyArray<Shard>) =>
  async (acceptsLoss: boolean): Promise<void> => {
    for (const shard of hasLastingKeys(site) ? shards : []) {
      const keys = Array.from({ length: lastingCount }, (_, index) => `{${shard.key}}lasting${index + 1}`)
      const count = Number(await send(await leaderOf(shard), `EXISTS ${keys.join(" ")}`))
      if (acceptsLoss && shard.onlyCopy === "memory") await restoreKeys(send, shard)
      else demand(count === lastingCount, `${shard.name} has ${count} of ${lastingCount} keys without expiry`)
    }
  }

const restoreKeys = async (send: Send, shard: Shard) =>
  send(await leaderOf(shard), repeated(shard, lastingCount, `redis.call('set','{${shard.key}}lasting'..i,'x')`))
