/** What may stop, asked of an agent beside a real etcd: on the command line, and on the page. */
import { requireEngine, startEtcdCluster } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { agentConfig, eventually, run, start, startAgent } from "../e2e/AgentProcess.ts"
import { assertAccessible, card, hasBrowser, open, sees } from "./Browser.ts"

const hosts = ["127.0.37.11", "127.0.37.12", "127.0.37.13"]

it.live.skipIf(!requireEngine("etcd", "ok-to-stop").available || !hasBrowser)(
  "one of three members may stop, but no second one until the first is back",
  () =>
    Effect.gen(function* () {
      const { nodes } = yield* startEtcdCluster({ placements: hosts.map((host) => ({ host })) })
      const [first, second, third] = nodes
      if (!first || !second || !third) return assert.fail("three members")
      const runEffect = Effect.runPromiseWith(yield* Effect.context())
      yield* Effect.promise(async () => {
        const agent = await startAgent(agentConfig("a1", `backend: { kind: etcd, url: "${first.url}" }`))
        const command = (...args: ReadonlyArray<string>) => ["ok-to-stop", ...args, "--endpoint", agent.url]
        const one = await run(command("--host", "127.0.37.13", "--wait=1m"))
        assert.deepStrictEqual([one.code, one.stdout.split("\n")[0]], [0, `ok to stop ${third.id}`])
        const two = await run(command("a1", second.id, "--json"))
        assert.strictEqual(two.code, 4)
        assert.deepInclude(JSON.parse(two.stdout), { isOk: false, members: [first.id, second.id] })
        const unknown = await run(command("n9"))
        assert.strictEqual(unknown.code, 2)
        assert.include(unknown.stderr, "the engine has no node n9; nodes: ")

        const page = await open(`${agent.url}/ui`)
        const failures = card(page, "If one host or zone fails")
        await sees(failures, "enough replicas remain in 3 of 3 cases")
        const askAbout = async ({ id }: typeof second) => await agent.text(`/v1/ok-to-stop?node=${id}`)
        assert.include(await askAbout(second), '"isOk":true')
        await runEffect(third.kill)
        assert.include(await askAbout(second), '"isOk":false', "the reading from before the kill is still kept")
        await sees(page, "it refuses connections")
        await sees(failures, "the engine stops")
        await assertAccessible(page)

        const waiting = start(command(second.id, "--wait=2m"))
        await eventually(
          async () => waiting.stderr(),
          (text) => text.includes("waiting: ")
        )
        await runEffect(third.restart)
        assert.strictEqual((await waiting.ended).code, 0)
      })
    })
)
