/** What agents show of a real Valkey or Redis Cluster, and how drains and pins find its servers. */
import type { EngineNode, ValkeyCluster } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schedule } from "effect"

import type { ValkeyShardReport } from "../../src/engines/valkey/report/responses.ts"
import { NodeDrainReport } from "../../src/features/drain/responses.ts"
import { HistoryReport } from "../../src/features/groups/responses.ts"
import { agreedLeader, makeLead } from "./AgentCluster.ts"
import { addressOf, makes, startFleet, until } from "./ValkeyFleet.ts"

/** Whether one of these primaries of Redis lists a migration that has not ended. Valkey bears a failover at any time. */
const isMigrating = (
  { engine }: (typeof makes)[number],
  { command }: ValkeyCluster,
  primaries: ReadonlyArray<EngineNode>
) =>
  Effect.forEach(engine === "valkey" ? [] : primaries, (node) =>
    command(node, "CLUSTER", "MIGRATION", "STATUS", "ALL")
  ).pipe(Effect.map((tasks) => /"state","(?!completed|failed|canceled)/.test(JSON.stringify(tasks))))

describe.skipIf(!makes[0].available)("agents beside a Valkey Cluster", () => {
  it.live(
    "show each server with its agent, pin slots, fail over by hand, and name commands that mend what is wrong",
    () =>
      Effect.gen(function* () {
        const { agent, at, cluster, follow, servers } = yield* startFleet(makes[0], {
          beside: [1, 3],
          mode: "advise"
        })
        assert.match(agent("n1").stderr(), /"agent.started".*"backend":"valkey".*"rebalancer":"advise"/)
        const [a, b, c, replicaOfA, , replicaOfC] = servers.map(addressOf)
        const { coterie, shards, status } = at("n1")

        const store = yield* coterie("engine")
        assert.match(
          store.stdout,
          new RegExp(`^5462 \\(5461-10922\\) +${b} +primary +yes +0 +[\\d.]+MiB +z1 +\\w+ [\\d.]+ +n1$`, "m")
        )
        assert.match(store.stdout, new RegExp(`^ +${replicaOfA} +replica +yes .* z2 .* n2$`, "m"))
        const healthy = yield* until(status, (report) => report.status === "ok")
        assert.deepInclude(healthy.valkey, { primaries: 3, replicas: 3, down: 0, slots: 16_384 })
        assert.match(healthy.notes?.join("\n") ?? "", /^valkey: all members are on host 127.0.0.1/m)

        const ofPrimary = yield* at("n2").coterie("drain", "n1", "--dry-run")
        assert.match(
          ofPrimary.stdout,
          /would move [^]*5462 slots[^]*become replicas[^]*2 primaries remain/,
          ofPrimary.stderr
        )
        // The other primaries have room for 2 MB each at most, and n1's has 10 MB of data.
        yield* cluster.command(servers[1], "SETRANGE", "{c}", "10000000", "x")
        const limit = (bytes: string) =>
          Effect.forEach([servers[0], servers[2]], (server) =>
            cluster.command(server, "CONFIG", "SET", "maxmemory", bytes)
          )
        yield* limit("4mb")
        for (const flags of [["--dry-run"], []]) {
          const { code, stderr } = yield* coterie("drain", "n1", ...flags)
          assert.match(`${code} ${stderr}`, /^5 coterie: n1 cannot be drained: .*\d/)
        }
        assert.isUndefined((yield* Effect.promise(status)).decided)
        yield* limit("0")
        const ofReplica = yield* coterie("drain", "n2", "--wait")
        assert.include(
          ofReplica.stdout,
          `nothing is left there\nn2 (${replicaOfA}) is a replica of ${a}`,
          ofReplica.stderr
        )

        // Nobody asked to empty the shard that the drained replica takes over.
        yield* cluster.command(servers[3], "CLUSTER", "FAILOVER")
        const promoted = yield* until(status, ({ problems }) =>
          problems.some((line) => /n2 is drained but.*FAILOVER$/.test(line))
        )
        assert.isFalse((yield* Effect.promise(shards)).some(({ draining }) => draining === true))
        // Agents look every 2 s, so they would miss a quicker way there and back.
        const untilRecorded = (primary: string) =>
          Effect.forEach(["n1", "n2"], (id) =>
            until(
              () => agent(id).text("/v1/events/recent?limit=1000"),
              (text) => text.includes(`${primary} is the primary of shard 0-5460`)
            )
          )
        yield* untilRecorded(replicaOfA)
        yield* follow(promoted.problems[0])
        yield* untilRecorded(a)
        yield* until(shards, ([first]) => first?.servers[0]?.address === a)
        const undrained = yield* coterie("undrain", "n2")
        assert.include(undrained.stdout, `is a replica of ${a}, as before`, undrained.stderr)
        const ofN2 = yield* coterie("why", "node", "n2")
        assert.include(ofN2.stdout, `n2 (${replicaOfA}) is a replica of ${a}`, ofN2.stderr)
        assert.strictEqual((yield* Effect.promise(status)).rebalancer?.wanted, 0)

        const key = "{user:17}:cart"
        const slot = Number(yield* cluster.command(servers[0], "CLUSTER", "KEYSLOT", key))
        const pinned = yield* coterie("pin", "slot", key, "n1")
        assert.include(pinned.stdout, `slot ${slot} is pinned to ${b}#`, pinned.stderr)
        assert.isUndefined((yield* Effect.promise(status)).rebalancer?.wanted, "the plan is older than the pin")
        const why = yield* coterie("why", "shard", key)
        assert.notInclude(why.stdout, "it stays")
        assert.include(why.stderr, `key ${key} is in slot ${slot}, by its hash tag {user:17}`)
        assert.match(why.stdout, new RegExp(`owns slot ${slot}[^]*operators pinned it to the shard of ${b}`))
        assert.deepInclude(yield* coterie("pin", "slot", "16384"), { code: 2, stdout: "" })
        assert.deepInclude(yield* coterie("pin", "slot", "5", "n9"), { code: 5, stdout: "" })
        const unpinned = yield* coterie("unpin", "slot", String(slot))
        assert.strictEqual(unpinned.code, 0, unpinned.stderr)
        assert.strictEqual((yield* coterie("pin")).stdout, "nothing is pinned\n")

        const replicaOfB = addressOf(servers[4])
        const transfer = (...words: Array<string>) =>
          Effect.map(at("n2").coterie("leader", ...words), (ran) => `${ran.code} ${ran.stdout}${ran.stderr}`)
        assert.match(yield* transfer(b, "--transfer", replicaOfB), /^5 .*grant .* \+cluster\|failover/)
        const grant = (right: string) =>
          Effect.forEach(servers, (server) => cluster.command(server, "ACL", "SETUSER", "coterie", right))
        const restart = (...flags: Array<string>) =>
          Effect.map(
            coterie("restart", b, "--endpoint", agent("n1").url, ...flags, "--", "false"),
            (ran) => `${ran.code} ${ran.stdout}${ran.stderr}`
          )
        yield* grant("-acl|dryrun")
        assert.match(yield* restart("--dry-run"), /^0 [^]*\+cluster\|failover .*not checked/)
        yield* grant("-cluster|getslotmigrations")
        assert.match(yield* restart("--dry-run"), /^5 [^]*grant Coterie's user \+cluster\|getslotmigrations/)
        yield* grant("+cluster|getslotmigrations")
        yield* grant("+acl|dryrun")
        for (const flags of [["--dry-run"], []])
          assert.match(yield* restart(...flags), /^5 [^]*the user coterie lacks \+cluster\|failover on/)
        yield* grant("+cluster|failover")
        assert.match(yield* transfer(b, "--transfer", replicaOfB, "--stay"), /^5 .*cannot be pinned/)
        assert.match(yield* transfer(b, "--transfer", replicaOfA), /^5 .*is not a replica of shard 5461-10922/)
        assert.match(yield* transfer("6000", "--transfer", replicaOfB), new RegExp(`^0 [^]*leader +${replicaOfB}`))
        const whyB = yield* coterie("why", "group", "n1")
        assert.include(whyB.stdout, `${replicaOfB} is the primary of shard 5461-10922`, whyB.stderr)
        const stepDown = (json: object) =>
          Effect.promise(async () => {
            const headers = { "content-type": "application/json" }
            const body = JSON.stringify({ node: replicaOfB, ...json })
            return (await fetch(`${agent("n1").url}/v1/step-down`, { method: "POST", headers, body })).json()
          })
        const moved = [{ group: "5461-10922", from: replicaOfB, to: b }]
        assert.deepInclude(yield* stepDown({ dryRun: true }), { moved })
        assert.deepInclude(yield* stepDown({}), { moved })
        assert.deepInclude(yield* stepDown({}), { moved: [] })
        const { changes } = yield* Effect.promise(() => agent("n2").read(HistoryReport, "/v1/history"))
        assert.deepStrictEqual(
          changes.filter(({ group }) => group !== undefined).map(({ cause, to }) => [to, cause?.kind]),
          [
            [replicaOfA, undefined],
            [a, undefined],
            [replicaOfB, "operator"],
            [b, "operator"]
          ]
        )
        assert.include(
          (yield* coterie("events")).stdout,
          `${replicaOfA} is the primary of shard 0-5460 in place of ${a}`
        )

        yield* servers[5].kill
        const isDead = (line = "") =>
          line.startsWith(`valkey: ${replicaOfC} does not answer`) && line.includes("FORGET")
        const dead = yield* until(at("n2").status, ({ problems }) => problems.length === 1 && isDead(problems[0]))
        assert.strictEqual(dead.status, "degraded")
        yield* until(status, ({ problems }) => isDead(problems[0]))
        assert.include((yield* coterie("drain", c, "--dry-run")).stdout, "the shard has no working replica")
        yield* follow(dead.problems[0])
        yield* until(status, ({ problems }) =>
          problems.some((line) => line.startsWith(`valkey: primary ${c} has no replica, though`))
        )

        yield* Effect.forEach(servers, ({ kill }) => kill)
        const blind = yield* coterie("drain", "n1", "--wait")
        assert.strictEqual(blind.code, 6)
        assert.match(blind.stderr, /an unknown number of slots cannot leave n1: no node reports the cluster's topology/)
        yield* until(status, ({ problems }) => /no node reports the cluster's topology/.test(problems.join()))
        assert.strictEqual((yield* coterie("engine")).code, 3)
      }),
    180_000
  )
})

for (const make of makes)
  describe.skipIf(!make.available)(`agents beside a cluster of ${make.engine}`, () => {
    it.live(
      "finish a drain by address after its primary and the agents' leader have died, and end it there",
      () =>
        Effect.gen(function* () {
          const fleet = yield* startFleet(make, { beside: [0, 1, 2], mode: "act" })
          const { agent, agents, at, cluster, follow, servers } = fleet
          const doomed = servers[2]
          const heir = servers[5]
          const name = addressOf(doomed)
          const { coterie, shards } = at("n1")
          // Slot 15495 takes minutes to leave this server, so the drain is under way when it dies.
          yield* cluster.command(doomed, "EVAL", "for i=1,500 do redis.call('set','{a}'..i,i) end", "1", "a")
          const run = Effect.runPromiseWith(yield* Effect.context())
          yield* until(
            () => run(cluster.command(heir, "DBSIZE")),
            (keys) => keys === 500
          )
          yield* cluster.command(doomed, "CONFIG", "SET", "rdb-key-save-delay", "200000")
          yield* Effect.promise(() => makeLead(agents, "n3"))

          const begun = yield* coterie("drain", name)
          assert.match(begun.stdout, /still there: \d+ slots/, begun.stderr)
          agent("n3").child.kill("SIGKILL")
          yield* doomed.kill
          agents.delete("n3")

          const drain = () => agent("n1").read(NodeDrainReport, `/v1/members/${name}/drain`)
          yield* until(drain, ({ holds }) => holds.length === 0)
          const shardOfHeir = (all: ReadonlyArray<ValkeyShardReport>) =>
            all.find((shard) => shard.servers.some(({ address }) => address === addressOf(heir)))
          // The failover, the election and the move of the slots would not fit into one wait on a busy machine.
          yield* until(shards, (all) => shardOfHeir(all)?.slots !== 5461)
          const merged = yield* until(
            shards,
            (all) =>
              shardOfHeir(all)?.slots > 0 &&
              shardOfHeir(all).servers.some((row) => row.address === addressOf(heir) && row.replicating === true)
          )
          const owners = merged
            .filter(({ slots }) => slots > 0)
            .map((shard: ValkeyShardReport) => shard.servers[0]?.address)
          assert.sameMembers(owners, servers.slice(0, 2).map(addressOf))
          yield* until(shards, (all) => all.reduce((sum, shard) => sum + (shard.servers[0]?.keys ?? 0), 0) === 500)

          // The heir is a replica of the receiver now. A failover to it must not empty that shard too.
          const leader = agent(yield* Effect.promise(() => agreedLeader(agents)))
          yield* until(
            () => leader.text("/v1/steering"),
            (text) => /now covers 1 server|no slots left to move/.test(text)
          )
          const receiver = shardOfHeir(merged).servers[0].address
          // Redis 8 can crash when a manual failover meets a slot that is changing hands. A drain would go on in the pause.
          assert.strictEqual((yield* coterie("pause")).code, 0)
          yield* Effect.repeat(isMigrating(make, cluster, servers.slice(0, 2)), {
            schedule: Schedule.spaced("100 millis"),
            until: (isOn) => !isOn,
            times: 200
          })
          yield* cluster.command(heir, "CLUSTER", "FAILOVER")
          const after = yield* until(shards, (all) => shardOfHeir(all)?.servers[0].address === addressOf(heir))
          assert.isUndefined(shardOfHeir(after).draining)
          assert.strictEqual((yield* coterie("resume")).code, 0)

          const undrained = yield* coterie("undrain", receiver)
          assert.include(undrained.stdout, `${receiver} is a replica of ${addressOf(heir)} and gets no slots`)
          yield* follow(undrained.stdout.trim().split("\n").at(-1))
          yield* until(shards, (all) =>
            all.some(({ servers: [first, second] }) => first?.address === receiver && second === undefined)
          )
        }),
      180_000
    )
  })

describe.skipIf(!makes[0].available)("a drain whose moves fail", () => {
  it.live(
    "ends its wait with the cause at any agent, and goes on when it is repeated after the repair",
    () =>
      Effect.gen(function* () {
        const { agents, at, cluster, servers } = yield* startFleet(makes[0], {
          beside: [0, 1, 2],
          mode: ["act", "act", "advise"]
        })
        const allow = (right: string) =>
          Effect.forEach(servers, (server) => cluster.command(server, "ACL", "SETUSER", "coterie", right))
        yield* Effect.promise(() => makeLead(agents, "n3"))
        const advised = yield* at("n2").coterie("drain", "n2", "--wait")
        assert.match(`${advised.code} ${advised.stderr}`, /^6 [^]*mode is advise on n3, which leads the agents/)
        yield* allow("-cluster|migrateslots")
        yield* Effect.promise(() => makeLead(agents, "n1"))
        const failed = yield* at("n2").coterie("drain", "n2", "--wait")
        assert.match(`${failed.code} ${failed.stderr}`, /^6 [^]*5462 slots cannot leave n2: .*migrateslots/i)
        assert.lengthOf((failed.stdout + failed.stderr).match(/grant Coterie's user/g), 1)
        yield* allow("+cluster|migrateslots")
        const repeated = yield* at("n2").coterie("drain", "n2", "--wait")
        assert.include(repeated.stdout, "nothing is left there", repeated.stderr)
        assert.notInclude(repeated.stdout, "coterie drain")
      }),
    180_000
  )
})
