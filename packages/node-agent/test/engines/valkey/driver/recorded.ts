/**
 * Answers of real servers, recorded on loopback: a Valkey 9.1.2 cluster of three primaries with a replica each, and one
 * Redis 7.0.15.
 */
import { readFileSync } from "node:fs"

const read = (name: string): unknown =>
  JSON.parse(readFileSync(new URL(`testdata/${name}.json`, import.meta.url), "utf8"))

interface NodeAnswers {
  readonly shards: unknown
  readonly nodes: string
  readonly clusterInfo: string
  readonly info: string
}

/** What the three primaries said at one moment, and one of them while a migration ran. */
export const valkey9 = read("valkey-9.1.2") as Readonly<Record<"first" | "second" | "third", NodeAnswers>> & {
  readonly settings: unknown
  /** Four slots: before and after 50 writes to the third, and with statistics off. */
  readonly slotStats: Readonly<Record<"before" | "after" | "off", unknown>>
  readonly migrations: Readonly<Record<"running" | "ended", unknown>>
  /** `INFO clients` while a slot changed hands, and at rest. */
  readonly paused: string
  readonly unpaused: string
  /** `CLUSTER NODES` with slot 4100 open for a move key by key. */
  readonly openSlot: string
}

/** A cluster of one server, which announces no address. */
export const redis7 = read("redis-7.0.15") as Readonly<Record<"shards" | "settings", unknown>> & {
  readonly info: string
}
