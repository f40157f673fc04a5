import type { EngineNode } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { eventually } from "./AgentProcess.ts"
import { startLeavingFleet } from "./LeavingFleet.ts"
import { addressOf, makes } from "./ValkeyFleet.ts"

const reading = "+info +config|get +cluster|shards +cluster|nodes +cluster|info +cluster|slot-stats"

const beside = (node: EngineNode) => `
backend: { kind: valkey, url: "valkey://${addressOf(node)}", username: coterie, password: secret }
rebalancer: { mode: act, interval: 2s }`

for (const make of makes) {
  it.live.skipIf(!make.available)(
    `${make.engine}: a primary fails over and leaves alone, a dead replica is forgotten, and a shard leaves with its flag`,
    () =>
      Effect.gen(function* () {
        const cluster = yield* make.start({
          replicasPerPrimary: 1,
          extraConfiguration: () =>
            `user coterie on >secret ${reading} ${make.moving} +cluster|failover +cluster|reset\ncluster-slot-stats-enabled yes`
        })
        const [first, second, third, heir, dead, last] = [
          ...cluster.primaries,
          ...cluster.replicas
        ] as Array<EngineNode> & Record<0 | 1 | 2 | 3 | 4 | 5, EngineNode>
        const run = Effect.runPromiseWith(yield* Effect.context())
        const command = (node: EngineNode, ...words: [string, ...Array<string>]) => run(cluster.command(node, ...words))
        const listedAt = async (node: EngineNode) =>
          String(await command(node, "CLUSTER", "NODES"))
            .trim()
            .split("\n")

        yield* Effect.promise(async () => {
          // Slots 3300 and 15495: of the first and the third shard.
          await command(first, "SET", "b", "kept")
          await command(third, "SET", "a", "moved")
          const fleet = await startLeavingFleet({ boss: beside(second), n1: beside(first) }, ["boss"])
          await eventually(
            () => fleet.coterie("boss", "decommission n1 --dry-run"),
            (text) => text.includes("over to a replica")
          )

          assert.include(
            await fleet.coterie("boss", "replace n1 --with n9", 5),
            "start n9 as a replica in the same shard, then run coterie decommission n1"
          )

          const grant = async (rights: string) => {
            for (const node of [first, second, third, heir, dead, last])
              await command(node, "ACL", "SETUSER", "coterie", ...rights.split(" "))
          }
          const wholeShard = `decommission ${addressOf(first)} --shard --allow-fewer --dry-run`
          const unchecked = await fleet.coterie("boss", wholeShard, 5)
          assert.match(unchecked, /the user coterie needs .*\+cluster\|forget.*lacks \+acl\|dryrun/)
          assert.match(unchecked, new RegExp(`stop ${addressOf(first)}.* for good`))
          const right = make.moving.split(" ").at(-1)
          await grant(`+acl|dryrun ${right.replace("+", "-")}`)
          const found = await fleet.coterie("boss", wholeShard, 5)
          for (const blocker of [`lacks ${right} on`, "lacks +cluster|forget on", "the agent n1 reaches"])
            assert.include(found, blocker)
          assert.notMatch(found, /cluster\|(reset|syncslots)|dryrun/)
          await grant(`-acl|dryrun ${right}`)

          // An emptied primary ends up like this: a drained replica in a shard that is to stay.
          await fleet.coterie("boss", `drain ${addressOf(last)}`)
          assert.include(
            await fleet.coterie("boss", `decommission ${addressOf(last)} --shard --allow-fewer --dry-run`, 5),
            `is now a replica of ${addressOf(third)}`
          )
          await fleet.coterie("boss", `undrain ${addressOf(last)}`)

          const leaving = fleet.begin("boss", "decommission n1")
          await fleet.untilStatusSays("boss", /decommission n1 is blocked: cannot have the cluster forget .*NOPERM/)
          for (const node of [second, third, heir, dead, last])
            await command(node, "ACL", "SETUSER", "coterie", "+cluster|forget")
          const { code, stderr } = await leaving.ended
          assert.strictEqual(code, 0, stderr)
          assert.include(stderr, `warning: ${addressOf(heir)} will have no replica`)
          assert.strictEqual(await command(heir, "GET", "b"), "kept")
          assert.include(
            (await listedAt(second)).find((line) => line.includes(addressOf(heir))),
            " 0-546"
          )
          assert.lengthOf(await listedAt(third), 5)
          assert.strictEqual((await fleet.agent("n1").ended).code, 0)

          // A server that comes back empty has a new id, and the cluster lists the old one without an address.
          const untilListed = (pattern: RegExp) =>
            eventually(
              () => Promise.all([second, third, heir, dead, last].map(listedAt)),
              (lists) => lists.every((lines) => lines.some((line) => pattern.test(line)))
            )
          await command(first, "CLUSTER", "RESET", "HARD")
          const ghost = String(await command(first, "CLUSTER", "MYID")).slice(0, 8)
          await command(second, "CLUSTER", "MEET", ...addressOf(first).split(":"), String(first.ports["bus"]))
          await untilListed(new RegExp(`^${ghost}`))
          await command(first, "CLUSTER", "RESET", "HARD")
          await untilListed(/noaddr/)
          assert.include(
            await fleet.coterie("boss", `decommission ${addressOf(dead)}`, 5),
            `node ${ghost} does not answer`
          )
          await fleet.coterie("boss", `decommission ${ghost} --dead`)

          await run(dead.kill)
          assert.include(await fleet.coterie("boss", `decommission ${addressOf(dead)}`, 5), "add --dead")
          await fleet.coterie("boss", `decommission ${addressOf(dead)} --dead`)

          assert.deepStrictEqual((await fleet.status("boss")).decided?.drained, ["n1"])

          const shard = `decommission ${addressOf(third)} --shard`
          assert.include(await fleet.coterie("boss", shard, 5), "only 2 primaries would be left")
          await fleet.coterie("boss", `${shard} --allow-fewer`)
          assert.lengthOf(await listedAt(heir), 2)
          assert.include(String(await command(heir, "CLUSTER", "INFO")), "cluster_state:ok")
          const keys = await Promise.all([heir, second].map((node) => command(node, "DBSIZE")))
          assert.strictEqual(Number(keys[0]) + Number(keys[1]), 2)
        })
      }),
    300_000
  )
}
