/**
 * A fixed set of keys, and writers that count in the first four bytes of each value. A write changes no key's size, so
 * the writers alone never fill a server. And no write hides the loss of an earlier one.
 */
import { randomBytes } from "node:crypto"
import { setTimeout as pause } from "node:timers/promises"

import type { Draw } from "../../harness/randomNumbers.ts"
import { holdsWithin } from "../../harness/waiting.ts"
import { SlotClient } from "../SlotClient.ts"
import { slotTags } from "../slotTags.ts"
import type { Writes } from "./core/History.ts"
import type { Setup, ShardData } from "./core/script.ts"
import { counterFunction, fillOf, maxmemoryBytes, type Node, readInfo, type Servers } from "./Servers.ts"

const writerCount = 4

/** Time between two writes of one writer. */
const writePauseMillis = 10

/** A server is filled in steps of this size, until it is as full as it should be. */
const batchBytes = maxmemoryBytes / 200

interface Key {
  readonly name: string
  readonly slot: number
  readonly bytes: number
  acknowledged: number
}

const tags = slotTags()

/** The keys and their writers. */
export class Workload {
  readonly #keysByShard: ReadonlyArray<ReadonlyArray<Key>>
  readonly #client: SlotClient
  readonly #writers: ReadonlyArray<Promise<void>>
  #underWay = 0
  #refused = 0
  #lacking = 0
  #isResting = false
  #isStopped = false

  /** Fills the servers, which must still have their first slots, and starts the writers. */
  static async start({ nodes }: Servers, { hotShard, shards }: Setup, draw: Draw): Promise<Workload> {
    const keys: Array<ReadonlyArray<Key>> = []
    for (const [shard, data] of shards.entries()) keys.push(await fill(nodes[shard] as Node, data, shards.length, draw))
    return new Workload(nodes, keys, () => {
      const own = keys[draw.next() < 0.5 ? hotShard : draw.below(shards.length)] ?? []
      return own[draw.below(own.length)] as Key
    })
  }

  private constructor(nodes: ReadonlyArray<Node>, keys: ReadonlyArray<ReadonlyArray<Key>>, nextKey: () => Key) {
    this.#keysByShard = keys
    this.#client = new SlotClient(
      nodes.filter(({ state }) => state === "member").map(({ address }) => address),
      (refusal) => {
        if (refusal.includes("OOM")) this.#refused += 1
        if (refusal.includes("Function not found")) this.#lacking += 1
      }
    )
    this.#writers = Array.from({ length: writerCount }, (_, index) => this.#write(nextKey, index % 2 === 0))
  }

  /** Runs the work while no write is under way. */
  async whileResting(work: () => Promise<void>): Promise<void> {
    this.#isResting = true
    await holdsWithin(30_000, () => this.#underWay === 0)
    await work()
    this.#isResting = false
  }

  /** Ends the writers, and compares every key with what they were told. */
  async verify(): Promise<Writes> {
    this.#isStopped = true
    // A server that stays full would hold a writer up for ever.
    await Promise.race([Promise.all(this.#writers), pause(2000)])
    const writes = { acknowledged: 0, lost: 0, keysDamaged: 0 }
    const check = async ({ acknowledged, bytes, name, slot }: Key): Promise<void> => {
      if ((await this.#client.query(slot, "STRLEN", name)) !== bytes) writes.keysDamaged += 1
      if (acknowledged === 0) return
      const [stored] = (await this.#client.query(slot, "BITFIELD_RO", name, "GET", "u32", "0")) as [number]
      writes.acknowledged += acknowledged
      writes.lost += Math.max(0, acknowledged - stored)
    }
    const keys = this.#keysByShard.flat()
    for (let first = 0; first < keys.length; first += 500) {
      await Promise.all(keys.slice(first, first + 500).map(check))
    }
    return { ...writes, refused: this.#refused, lacking: this.#lacking }
  }

  /** Ends the writers and closes their connections. */
  close(): void {
    this.#isStopped = true
    this.#client.close()
  }

  async #write(nextKey: () => Key, callsFunction: boolean): Promise<void> {
    for (; !this.#isStopped; await pause(writePauseMillis)) {
      if (this.#isResting) continue
      const key = nextKey()
      this.#underWay++
      const outcome = await (callsFunction
        ? this.#client.write(key.slot, "FCALL", counterFunction, "1", key.name)
        : this.#client.write(key.slot, "BITFIELD", key.name, "INCRBY", "u32", "0", "1"))
      this.#underWay--
      if (outcome !== "unknown") key.acknowledged += 1
    }
  }
}

const fill = async (primary: Node, data: ShardData, shardCount: number, draw: Draw): Promise<ReadonlyArray<Key>> => {
  const { connection, shard } = primary
  const [first = 0, end = 0] = [shard, shard + 1].map((index) => Math.round((index * tags.length) / shardCount))
  const replicas = Number((await readInfo(primary, "replication"))("connected_slaves"))
  // Random, so that a snapshot cannot compress it.
  const value = randomBytes(Math.max(...data.valueBytes)).fill(0, 0, 4)
  const keys: Array<Key> = []
  while ((await fillOf(primary)) < data.fill) {
    const batch = connection.pipeline()
    for (let sent = 0; sent < batchBytes;) {
      const slot = first + draw.below(end - first)
      const key = {
        name: `${tags[slot]}${keys.length}`,
        slot,
        bytes: draw.pick(data.valueBytes),
        acknowledged: 0
      }
      keys.push(key)
      batch.set(key.name, value.subarray(0, key.bytes))
      sent += key.bytes
    }
    const failure = (await batch.exec())?.find(([error]) => error !== null)?.[0]
    if (failure instanceof Error) throw failure
    // What the replica has not read yet would count as used memory.
    await connection.wait(replicas, 10_000)
  }
  return keys
}
