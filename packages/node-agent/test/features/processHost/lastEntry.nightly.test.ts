/** How far a replica's log reaches, which decides the survivor that a group recovers from. */
import { assert, it } from "@effect/vitest"

import { holds, rqlite } from "./engines.ts"
import { machine, until } from "./machine.ts"

it.skipIf(!rqlite.available)("an rqlite replica that caught up by a snapshot is not behind its leader", async () => {
  const node = await machine(rqlite)
  const first = await node.found("a")
  await rqlite.write(first, "a")
  const second = await node.host.prepare("acme", "b")
  const third = await node.host.prepare("acme", "c")
  for (const replica of [second, third]) {
    await rqlite.join(node.host, first, replica)
    await holds(rqlite, replica, ["a"])
  }

  await node.host.stop(third)
  for (const key of ["b", "c", "d"]) await rqlite.write(first, key)
  const snapshot = await fetch(`${first.url}/snapshot?trailing_logs=1`, { method: "POST" })
  assert.isTrue(snapshot.ok)
  await rqlite.join(node.host, first, third)
  await holds(rqlite, third, ["a", "b", "c", "d"])

  const { founder } = node.host
  await until("the leader's last entry", async () => {
    const [leader, follower] = await Promise.all([founder.lastEntry(first), founder.lastEntry(third)])
    return follower.index === leader.index && follower.term === leader.term
  })
})
