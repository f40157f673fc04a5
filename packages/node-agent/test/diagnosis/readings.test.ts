/** What a restart needs from the drivers' readings, on recordings of real clusters. */
import { assert, it } from "vitest"

import { okToStop } from "../../src/engines/core/okToStop.ts"
import { casesOf, edited, judge } from "./Suite.ts"
import { suites } from "./suites.ts"

const healthy = async (folder: string, edit = (_answers): unknown => undefined) => {
  const suite = suites.find(({ folders }) => folders.includes(folder))
  const { recording } = casesOf(suite).find(({ name }) => name === `${folder}/healthy`)
  return (await judge(suite, edited(recording, edit))).reading
}

it.each([
  ["etcd", "revision"],
  ["rqlite", "log index"],
  ["nats", "last sequence"]
])("%s reports its %s", async (engine, name) => {
  const { groups } = await healthy(engine)
  assert.isTrue(groups.some(({ position }) => position?.name === name && position.value > 0))
})

it.each(["valkey", "sentinel"])("%s counts the keys of all databases, and what removes keys", async (engine) => {
  const { groups } = await healthy(engine, ({ servers }) => {
    for (const { answer } of servers)
      Object.assign(answer.fields, {
        db0: "keys=10,expires=3,avg_ttl=5",
        db7: "keys=5,expires=1,avg_ttl=5",
        aof_enabled: "0",
        rdb_last_load_keys_loaded: "9",
        evicted_keys: "100",
        cmdstat_del: "calls=20,usec=1,failed_calls=7",
        cmdstat_blpop: "calls=3,usec=1",
        cmdstat_xread: "calls=1000,usec=1"
      })
  })
  assert.deepStrictEqual(groups[0].copies[0].keys, {
    total: 15,
    withoutExpiry: 11,
    removals: 123,
    loaded: 9
  })
})

const dropCounters = ({ first, last }) => [delete first.counters, delete last?.counters]

it.each([
  ["etcd", ({ groups: [{ survey }] }) => survey.data.hashes.pop()],
  ["rqlite", ({ groups: [{ survey }] }) => dropCounters(survey.answers[0])]
])("the leader of %s may not stop while it is unknown whether a copy is sound", async (engine, edit) => {
  const reading = await healthy(engine, edit)
  const refused = reading.members.filter(({ name }) => !okToStop(reading, [name]).isOk)
  assert.deepStrictEqual(
    refused.map(({ name }) => name),
    [reading.groups[0].leader]
  )
})
