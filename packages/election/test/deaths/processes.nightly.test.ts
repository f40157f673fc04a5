/** What ends a lease early, and what must not, with real processes and stores. */
import { execFileSync, spawn } from "node:child_process"
import { once } from "node:events"
import { existsSync, lstatSync, rmSync } from "node:fs"
import { connect } from "node:net"
import { join } from "node:path"

import {
  freePorts,
  requireCapability,
  requireEngine,
  requireKubernetes,
  startEtcdCluster,
  startKubernetes,
  startPostgres,
  startRedisSetup,
  startRqliteCluster
} from "@coterie/tools-engines"
import { Effect } from "effect"
import { assert, describe, it } from "vitest"

import { stage, until } from "../support/provenLeaders.ts"

const has = (engine) => requireEngine(engine, "proofs of death").available

const using = (resource, use) =>
  Effect.runPromise(Effect.scoped(Effect.flatMap(resource, (opened) => Effect.promise(() => use(opened)))))

const stores = {
  SQLite: [true, Effect.succeed({})],
  PostgreSQL: [has("postgres"), Effect.map(startPostgres(), ({ url }) => ({ store: url }))],
  etcd: [has("etcd"), Effect.map(startEtcdCluster({ nodes: 1 }), ({ nodes }) => ({ store: `etcd:${nodes[0].url}` }))],
  rqlite: [
    has("rqlite"),
    Effect.map(startRqliteCluster({ voters: 1 }), ({ nodes }) => ({ store: `rqlite:${nodes[0].url}` }))
  ],
  Valkey: [
    has("valkey"),
    Effect.map(startRedisSetup({ engine: "valkey", topology: "single" }), ({ url }) => ({ store: url }))
  ],
  Kubernetes: [
    requireKubernetes("proofs of death").available,
    Effect.flatMap(startKubernetes(), ({ account }) =>
      Effect.promise(async () => {
        const { url, ...access } = await account("deaths")
        return { store: `kubernetes:${url}?${new URLSearchParams(access).toString()}` }
      })
    )
  ]
}

const startVoters = async ({ folder, start }, prefix = []) => {
  const ports = await freePorts(3)
  const peers = Object.fromEntries(["a", "b", "c"].map((id, index) => [id, `http://127.0.0.1:${ports[index]}`]))
  const voters = Object.keys(peers).map((self) =>
    start({ peers, self, stateFile: join(folder, self), plaintext: true, lease: "20s" }, prefix)
  )
  await until(() => voters.some(({ hasLed }) => hasLed()))
  const index = voters.findIndex(({ hasLed }) => hasLed())
  await voters[index].settles()
  return { leader: voters[index], port: ports[index], others: voters.toSpliced(index, 1) }
}

describe.concurrent("after kill -9", () => {
  it.for(Object.entries(stores))(
    "a survivor leads at once, and then a restarted process, in %s",
    async ([name, [isAvailable, store]], test) => {
      test.skip(isAvailable !== true, `needs ${name}`)
      const { start } = stage(test)
      await using(store, async (options) => {
        const first = start(options)
        const { term } = await first.tells("leads")
        await first.settles()
        const second = start(options)
        await second.tells("read")
        const file = first.proofFile()
        await first.kill()
        const next = await second.tells("leads")
        assert.isAbove(next.term, term)
        await until(() => !existsSync(file))
        await second.kill()
        assert.isAbove((await start(options).tells("leads")).term, next.term)
      })
    }
  )

  it("a job runs again at once, in a restarted process and in a survivor", async (test) => {
    const { start } = stage(test)
    const first = start({ job: "report" })
    await first.tells("leads")
    await first.kill()
    const second = start({ job: "report" })
    const { term } = await second.tells("leads")
    const third = start({ job: "report" })
    await third.tells("loaded")
    await second.settles()
    await second.kill()
    assert.isAbove((await third.tells("leads")).term, term)
  })

  it("another voter leads before the votes have expired", async (test) => {
    const { leader, others } = await startVoters(stage(test))
    await leader.kill()
    const killedAt = performance.now()
    await until(() => others.some(({ hasLed }) => hasLed()))
    // The votes have at least 15 s left.
    assert.isBelow(performance.now() - killedAt, 14_000)
  })
})

const fillBacklog = async (path, { onTestFinished }) => {
  for (;;) {
    const socket = connect(path).on("error", () => {})
    onTestFinished(() => void socket.destroy())
    const error = await once(socket, "connect").then(() => undefined, Object)
    if (error !== undefined) return assert.strictEqual(error.code, "EAGAIN")
  }
}

describe.concurrent("a living holder keeps its lease", () => {
  const troubles = {
    "when it is stopped": ({ child }) => child.kill("SIGSTOP"),
    "when its event loop is blocked": ({ child }) => child.send("block"),
    "when it is stopped, and its backlog is full": ({ child, proofFile }, test) => (
      child.kill("SIGSTOP"),
      fillBacklog(proofFile(), test)
    ),
    "when it has no file descriptor left": async ({ child, tells }) => {
      child.send("exhaust")
      assert.strictEqual((await tells("exhausted")).exhausted, "EMFILE")
    },
    "when its socket file is deleted": ({ proofFile }) => rmSync(proofFile()),
    "when its scope has closed without a release": ({ child, tells }) => (child.send("close"), tells("closed"))
  }

  it.for(Object.entries(troubles))("%s", async ([, strike], test) => {
    const { start } = stage(test)
    const holder = start({}, ["prlimit", "--nofile=256"])
    await holder.tells("leads")
    const before = start()
    await before.tells("read")
    await holder.settles()
    await strike(holder, test)
    const after = start()
    await Promise.all([before.looksOn(), after.looksOn()])
    assert.deepStrictEqual([before.hasLed(), after.hasLed()], [false, false])

    // Both were able to use a proof all along.
    const hasProof = existsSync(holder.proofFile())
    await holder.kill()
    if (hasProof) await until(() => before.hasLed() || after.hasLed())
  })

  const hasFirewall = requireCapability("network-namespaces", "a firewall").available

  it("behind a firewall that rejects connections to it", async (test) => {
    test.skip(!hasFirewall, "needs network namespaces")
    const keeper = spawn("unshare", ["--net", "sh", "-c", "ip link set lo up; echo; exec cat"])
    test.onTestFinished(() => void keeper.kill("SIGKILL"))
    await once(keeper.stdout, "data")
    const inside = ["nsenter", `--net=/proc/${keeper.pid}/ns/net`]
    const { leader, others, port } = await startVoters(stage(test), inside)
    const rules = [`add pref 1 ipproto tcp dport ${port} prohibit`, "add pref 2 lookup local", "del pref 0"]
    execFileSync(inside[0], [inside[1], "sh", "-ec", rules.map((rule) => `ip rule ${rule}`).join("; ")])
    const knock = `require("net").connect(${port}, "127.0.0.1").on("error", ({ code }) => console.log(code)).end()`
    assert.strictEqual(String(execFileSync(inside[0], [inside[1], process.execPath, "-e", knock])), "EACCES\n")
    // Three rounds of heartbeats, in which the others are refused.
    for (let round = 0; round < 3; round++) {
      const { mtimeMs } = lstatSync(leader.proofFile())
      await until(() => lstatSync(leader.proofFile()).mtimeMs > mtimeMs)
    }
    assert.isFalse(others.some(({ hasLed }) => hasLed()))
    await leader.kill()
    await until(() => others.some(({ hasLed }) => hasLed()))
  })
})

it("a restored store that names a run which died long ago makes a new process wait for a whole lease", async (test) => {
  test.skip(!has("postgres"), "needs PostgreSQL")
  const { start } = stage(test)
  await using(startPostgres(), async ({ query, url }) => {
    const options = { store: url, lease: "2s" }
    const first = start(options)
    await first.tells("leads")
    await first.kill()
    const { mtimeMs } = lstatSync(first.proofFile())
    // A leader on another machine follows, and leaves the dead run's file alone.
    await Effect.runPromise(query("CREATE TABLE backup AS TABLE coterie_lease"))
    await Effect.runPromise(query("UPDATE coterie_lease SET holder = 'far#1', epoch = epoch + 1, seq = 1"))
    await until(() => Date.now() > mtimeMs + 4000)
    await Effect.runPromise(query("DELETE FROM coterie_lease; INSERT INTO coterie_lease TABLE backup"))
    const next = start(options)
    const read = await next.tells("read")
    const leads = await next.tells("leads")
    assert.isAtLeast(leads.atMillis - read.atMillis, 2000)
  })
})
