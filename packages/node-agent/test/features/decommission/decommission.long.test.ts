import { withoutStalls } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Latch } from "effect"

import { describeStart } from "../../../src/features/decommission/cli/describeProgress.ts"
import { withAgent } from "../../api/withAgent.ts"
import { eventually } from "../../swimFleet.ts"
import { coterie, makeFleet, quietly } from "./fleet.ts"

const withState = (open: Effect.Effect<void>) => ({
  standbys: 1,
  warmUp: "1 second",
  state: { open: () => open, catchUp: () => Effect.succeed(0) }
})

describe("coterie decommission", () => {
  it.live("is off unless the configuration allows it, and refuses wrong words before it asks", () =>
    withAgent((_, url) =>
      Effect.gen(function* () {
        assert.match(yield* coterie(url, "decommission n1"), /^5: .*set decommission.enabled: true on every agent/)
        assert.match(yield* coterie(url, "decommission --dead"), /^2: these flags need a NODE/)
        assert.match(yield* coterie(url, "replace n1"), /^2: --with NEW/)
        assert.match(yield* coterie(url, "replace n1 --with a,b=c"), /^2: .*letters, digits and \._-/)
        assert.match(yield* coterie(url, "replace n1 --with n4 --host a:1"), /^2: .*without a port/)
      })
    )
  )

  it.live(
    "takes a node out only when another can run its shards, and keeps it drained until it is recommissioned",
    () =>
      Effect.gen(function* () {
        const { start } = yield* makeFleet()
        const n1 = yield* start("n1")
        const n2 = yield* start("n2")
        yield* (yield* n2.runRooms()).ready
        const check = n1.run("decommission n2 --dry-run")
        yield* eventually(check, (said) => said.includes("5: blocked: no other process can run the shards of rooms"))
        assert.match(
          yield* n2.run("decommission n1"),
          /only 0 of the agents' 1 voters would be left; start another agent first/
        )
        assert.match(yield* n2.run("replace n2 --with n3"), /n2 is not a member of any group of an engine/)

        yield* (yield* n1.runRooms()).ready
        yield* eventually(check, (said) => said.startsWith("0: "))
        assert.match(yield* n2.run("decommission n2"), /^0: [^]*n2 is decommissioned$/)
        assert.match(yield* n1.run("shards"), /\nn1 +active +4 /)
        assert.strictEqual(yield* n2.health.stopRequested, "decommissioned")
        assert.match(yield* n1.run("decommission n2 --cancel"), /^5: .*is done; coterie recommission n2/)

        yield* n1.run("undrain n2")
        yield* eventually(n1.run("drain"), (said) => said.includes("drained: n2"))
        assert.strictEqual(yield* n1.run("recommission n2"), "0: n2 is no longer decommissioned or drained")
        yield* eventually(n2.health.drainState, ({ _tag }) => _tag === "Serving")
        assert.strictEqual(yield* n1.run("decommission"), "0: no node is decommissioned")
      }).pipe(quietly, withoutStalls)
  )

  it.live("keeps the number of a shard's copies, and waits until the new ones are warm", () =>
    Effect.gen(function* () {
      const { start } = yield* makeFleet()
      const n1 = yield* start("n1")
      const n2 = yield* start("n2")
      const n3 = yield* start("n3")
      for (const agent of [n1, n2]) yield* agent.runRooms(withState(Effect.void))
      yield* n1.until("shards", /all have a warm standby/)
      assert.match(yield* n1.run("decommission n2"), /^5: [^]*rooms would keep 1 of their 2 copies/)
      assert.match(yield* n1.run("decommission n2 --allow-fewer --dry-run"), /^0: /)

      // Otherwise moves for balance to a process that never gets warm keep the shards from settling.
      yield* n1.run("pause")
      const loaded = yield* Latch.make()
      yield* n3.runRooms(withState(loaded.await))
      yield* n1.until("decommission n2 --detach", /^0: /)
      // A drain alone gives the wait up after `warmUp`.
      assert.match(yield* n1.run("drain n2 --wait"), /^0: /)
      yield* n1.until("decommission", /waiting for rooms standbys to leave n2/)
      yield* loaded.open
      assert.match(yield* n1.run("decommission n2"), /n2 is decommissioned$/)
      assert.match(yield* n1.run("shards"), /all have a warm standby[^]*\nn3 .* 4 warm/)
    }).pipe(quietly, withoutStalls)
  )

  it.live("prints the edits while a member could not follow a change of the agents' list", () =>
    Effect.gen(function* () {
      const { start, startBare } = yield* makeFleet(["n1", "n2"])
      const [n1] = yield* Effect.all([start("n1"), start("n2")], { concurrency: 2 })
      const check = "decommission n2 --dry-run"
      assert.notInclude(yield* n1.until(check, /take n2 out of the agents' voters/), "restart")
      yield* startBare("n3")
      assert.notInclude(yield* n1.until(check, /take n2 out of membership.peers/), "out of the agents' voters")
    }).pipe(quietly, withoutStalls)
  )

  it.live("takes no node out while a restart runs, and then only the node at which it stopped", () =>
    Effect.gen(function* () {
      const { start } = yield* makeFleet()
      const n1 = yield* start("n1")
      yield* start("n2")
      yield* start("n3")
      const restart = (method: string, body: object) =>
        Effect.promise(async () => {
          const headers = { "content-type": "application/json" }
          const request = { method, headers, body: JSON.stringify({ runner: "r", ...body }) }
          const response = await fetch(`${n1.url}/v1/restart`, request)
          assert.isTrue(response.ok, await response.text())
        })
      for (const node of ["n2", "n3"]) yield* n1.until(`decommission ${node} --dry-run`, /^0: /)

      yield* restart("POST", { nodes: ["n2", "n3"] })
      assert.match(yield* n1.run("decommission n2 --detach"), /^5: [^]*is restarting nodes; wait for that/)

      const progress = { done: [], left: ["n2", "n3"], started: { node: "n3" } }
      yield* restart("PUT", { progress, stops: true })
      assert.match(yield* n1.run("decommission n2 --dry-run"), /^5: [^]*a restart stopped at n3/)
      assert.match(yield* n1.run("decommission n3 --dry-run"), /^0: /)
      yield* n1.run("restart --cancel")
      assert.match(yield* n1.run("decommission n2 --dry-run"), /^0: /)
    }).pipe(quietly, withoutStalls)
  )

  it.live("refuses a node whose own agent does not allow it", () =>
    Effect.gen(function* () {
      const { start } = yield* makeFleet()
      const n1 = yield* start("n1")
      yield* start("n2", { enabled: false })
      yield* eventually(n1.run("decommission n2 --dry-run"), (said) =>
        said.includes("n2 cannot take part: decommission.enabled is not set")
      )
    }).pipe(quietly, withoutStalls)
  )
})

it("a start command keeps an engine's odd names as text in a shell", () => {
  const start = { name: "n4", command: ["etcd", "--initial-cluster=it's $(x)=http://a:1"], notes: [] }
  assert.strictEqual(describeStart({ start })[1], String.raw`  etcd '--initial-cluster=it'\''s $(x)=http://a:1'`)
})
