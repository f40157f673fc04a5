import { assert, it } from "vitest"

import { linkAgeField, listsAgent } from "../../../../../src/engines/valkey/driver/core/clientList.ts"

const client = (name, age, command) =>
  `id=7 addr=127.0.0.1:5 fd=8 name=${name} age=${age} idle=0 flags=N db=0 events=r cmd=${command} user=default\n`

const beside = (...other) => listsAgent(client("coterie", 1, "client|list") + client(...other))

it("takes an older connection of Coterie for an agent, unless it keeps a lease", () => {
  assert.isTrue(beside("coterie", 30, "info"))
  assert.isFalse(beside("coterie", 2, "info"))
  assert.isFalse(beside("coterie", 30, "evalsha"))
  assert.isFalse(beside("monitor", 30, "info"))
})

it("reads the age of a replica's link", () => {
  assert.deepStrictEqual(linkAgeField(client("", 42, "ping")), { master_link_up_since_seconds: "42" })
  assert.isEmpty(linkAgeField(""))
})
