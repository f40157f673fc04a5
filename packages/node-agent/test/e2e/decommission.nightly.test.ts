import { natsRequest } from "@coterie/tools-engines"
import { assert } from "@effect/vitest"
import { Effect } from "effect"

import { eventually } from "./AgentProcess.ts"
import { printedCommand, startLeavingFleet } from "./LeavingFleet.ts"
import { backend, besideEach, on, voters, withNew } from "./underWriter.ts"

on(
  "rqlite",
  "a replacement outlives its command and the leading agent, and a node that returns is noticed",
  async (cluster) => {
    const fleet = await startLeavingFleet(besideEach(cluster), voters)
    const old = await fleet.leader()
    const [other = "", third = ""] = voters.filter((id) => id !== old)
    assert.include(
      await fleet.coterie(other, "decommission n9", 5),
      "n9 is neither an agent (n1, n2 and n3) nor a member of an engine"
    )
    assert.match(
      await fleet.coterie(other, `decommission ${old} --dead`, 5),
      /answers; leave --dead out\n.*only 2 voters would be left/
    )

    const place = await Effect.runPromise(cluster.place)
    const replace = `replace ${old} ${withNew(place)}`
    assert.match(
      await fleet.coterie(other, `${replace} --dry-run`),
      new RegExp(`1\\. drain ${old}\n[^]*remove ${old}\nwarning: this engine has no learners`)
    )
    assert.isUndefined((await fleet.status(old)).decided)

    const first = fleet.begin(other, replace)
    await printedCommand(first)
    first.child.kill("SIGINT")
    assert.strictEqual((await first.ended).code, 130)
    assert.include(
      await fleet.coterie(third, `decommission ${third}`, 5),
      `another operation is under way: coterie replace ${old} --with n4`
    )
    await fleet.untilStatusSays(old, /n4 must be started/)
    const leader = await fleet.leader()
    await fleet.kill(leader)
    await fleet.restart(leader)

    const second = fleet.begin(old, replace)
    await Effect.runPromise(cluster.start(place, await printedCommand(second)))
    const { code, stderr, stdout } = await second.ended
    assert.strictEqual(code, 0, stderr)
    assert.match(
      stdout,
      new RegExp(
        `^n4 has replaced ${old}\n[^]*start an agent beside n4, unless you already have; that of ${old} then ends by itself[^]*coterie join n4 `
      )
    )
    assert.match(
      fleet.agent(await fleet.leader()).stderr(),
      new RegExp(`"audit".*replace ${old} --with n4: remove ${old}`)
    )
    assert.strictEqual(await fleet.agent(old).status("/readyz"), 503)
    assert.include(
      await fleet.coterie(other, `decommission ${other} --dry-run`, 5),
      "only 1 of the agents' 3 voters would be left"
    )

    const seed = cluster.node(other)
    const { ports } = cluster.node(old)
    await Effect.runPromise(cluster.node(old).kill)
    await fleet.agent(old).text("/v1/store")
    assert.notInclude((await fleet.status(old)).problems.join(), "cannot read its engine")
    const again = {
      name: old,
      clientAddress: `127.0.0.1:${ports["http"]}`,
      peerAddress: `127.0.0.1:${ports["raft"]}`
    }
    const flags = [`-node-id=${old}`, `-http-addr=${again.clientAddress}`, `-raft-addr=${again.peerAddress}`]
    await Effect.runPromise(
      cluster.start(again, ["rqlited", ...flags, `-join=127.0.0.1:${seed.ports["raft"]}`, "data"])
    )
    await fleet.untilStatusSays(third, new RegExp(`${old} was decommissioned, and is back in the cluster`))
    assert.include(await fleet.coterie(third, `decommission ${old}`), `remove ${old}`)

    assert.strictEqual((await fleet.agent(old).ended).code, 0)

    await fleet.coterie(third, `recommission ${old}`)
    await fleet.restart(old)
    await fleet.untilStatusSays(old, /"alive":3,"needed":2/)
    await eventually(
      () => fleet.agent(old).status("/readyz"),
      (status) => status === 200
    )
  }
)

on(
  "nats",
  "an agent of another name leaves with its server, ends with 0, and is not ready when started again",
  async (cluster) => {
    const { url } = cluster.node("n1")
    const fleet = await startLeavingFleet({ boss: "", a: backend(cluster, "n1"), c: backend(cluster, "n3") }, ["boss"])
    await natsRequest(url, "$JS.API.STREAM.CREATE.ORDERS", {
      body: { name: "ORDERS", num_replicas: 3 },
      timeoutMillis: 10_000
    })
    await eventually(
      () => fleet.agent("boss").text("/v1/store"),
      (text) => /"agents":\["c"\]/.test(text)
    )
    assert.include(
      await fleet.coterie("a", "decommission c --allow-fewer", 5),
      "no other member can take the replica of APP/ORDERS, APP/WRITES"
    )

    const place = await Effect.runPromise(cluster.place)
    const command = fleet.begin("c", `replace c ${withNew(place)}`)
    await Effect.runPromise(cluster.start(place, await printedCommand(command)))
    const { code, stderr } = await command.ended
    assert.strictEqual(code, 0, stderr)
    assert.match(stderr, /move APP\/ORDERS off n3\n[^]*remove n3\n/)
    assert.strictEqual((await fleet.agent("c").ended).code, 0)

    await fleet.restart("c")
    await fleet.untilStatusSays("c", /"decommissioned":\["c"\]/)
    assert.strictEqual(await fleet.agent("c").status("/readyz"), 503)
  }
)
