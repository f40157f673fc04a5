/** A tenant cannot escape its limit by keeping rqlite from responding. */
import { httpAnswer } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"

import { rqlite } from "./engines.ts"
import { machine, until } from "./machine.ts"

it.skipIf(!rqlite.available)("rqlite is stopped in the middle of an endless statement", async () => {
  const node = await machine(rqlite)
  const replica = await node.found("a")
  await node.host.tenants.configure(replica, { maxBytes: 2 ** 20 })
  await rqlite.write(replica, "a")
  const body = JSON.stringify([
    "CREATE TABLE big AS SELECT zeroblob(2000000)",
    "CREATE TABLE slow AS WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n) SELECT count(*) FROM n"
  ])
  void httpAnswer(`${replica.url}/db/execute`, { method: "POST", body }).catch(String)
  await until("it stops", async () => !(await node.stateOf(replica)).isRunning)
  assert.deepInclude(await node.stateOf(replica), { isOverLimit: true, isBroken: false })
})
