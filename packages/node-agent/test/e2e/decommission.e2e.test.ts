import { assert } from "@effect/vitest"
import { Effect } from "effect"

import { eventually } from "./AgentProcess.ts"
import { printedCommand, startLeavingFleet } from "./LeavingFleet.ts"
import { besideEach, on, voters, withNew } from "./underWriter.ts"

on("etcd", "a cancel takes the learner and the drain back, and a dead node is replaced", async (cluster) => {
  const fleet = await startLeavingFleet(besideEach(cluster), voters)
  const place = await Effect.runPromise(cluster.place)
  const replace = `replace n3 ${withNew(place)}`
  const first = fleet.begin("n1", replace)
  await printedCommand(first)
  assert.match(
    await fleet.coterie("n2", "replace n3 --cancel"),
    /remove the learner n4\n[^]*replacing n3 with n4 is cancelled/
  )
  assert.strictEqual((await first.ended).code, 1)
  await eventually(
    () => fleet.agent("n3").status("/readyz"),
    (status) => status === 200
  )

  await Promise.all([fleet.kill("n3"), Effect.runPromise(cluster.node("n3").kill)])
  await fleet.leader()
  assert.include(await fleet.coterie("n1", replace, 5), "n3 does not answer; start it, or add --dead")
  const second = fleet.begin("n1", `${replace} --dead`)
  const command = await printedCommand(second)
  await fleet.untilStatusSays("n2", /"alive":2,"suspect":0/)
  await fleet.untilStatusSays(
    "n2",
    new RegExp(`"problems":\\[\\],"notes":\\["learner \\w+ was added at http://${place.peerAddress}, `)
  )
  await Effect.runPromise(cluster.start(place, command))
  const { code, stderr } = await second.ended
  assert.strictEqual(code, 0, stderr)
  assert.match(stderr, /\nremove n3\n[^]*add n4 as a learner\n[^]*promote n4\n/)
})
