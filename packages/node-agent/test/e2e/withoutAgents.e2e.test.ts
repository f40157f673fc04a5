/** The commands that take `--engine`, against a real etcd. `trial:restart` restarts whole clusters under a writer. */
import { requireEngine, startEtcdCluster } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { run } from "./AgentProcess.ts"

const hosts = ["127.0.58.11", "127.0.58.11", "127.0.58.12"]

const coterie = (...words: ReadonlyArray<string>) =>
  Effect.map(
    Effect.promise(() => run(words)),
    ({ code, stderr, stdout }) => `${code} ${stdout}${stderr}`
  )

it.live.skipIf(!requireEngine("etcd", "commands without agents").available)(
  "a restart refuses a host with a majority, and one that fails prints how to go on and how to move the leader back",
  () =>
    Effect.gen(function* () {
      const { nodes } = yield* startEtcdCluster({ placements: hosts.map((host) => ({ host })) })
      const [first, second, third] = nodes
      const engine = ["--engine", first.url]
      assert.match(yield* coterie("ok-to-stop", third.id, "--wait=1m", ...engine), /^0 ok to stop/)
      assert.match(yield* coterie("ok-to-stop", first.id, second.id, ...engine), /^4 not ok to stop/)
      assert.match(yield* coterie("ok-to-stop", hosts[0], ...engine), /^4 not ok to stop/)
      assert.match(yield* coterie("leader", ...engine), /^0 group +default\nleader +\S/)
      const withVariable = (...words) =>
        Effect.promise(() => run(words, { ETCDCTL_ENDPOINTS: first.url, COTERIE_ENDPOINT: "127.0.0.1:1" }))
      assert.strictEqual((yield* withVariable("ok-to-stop", third.id)).code, 3)
      assert.strictEqual((yield* withVariable("ok-to-stop", third.id, "--no-agent")).code, 0)
      assert.match(yield* coterie("ok-to-stop", first.id, "--username", "root"), /^2 .*require --engine/)
      assert.match(yield* coterie("restart", ...engine, "--", "true", "{host}"), /^5 [^]*no majority would remain/)

      assert.match(yield* coterie("leader", "default", "--transfer", third.id, ...engine), /^0 |already leads/)
      for (const flags of [["--dry-run"], []])
        assert.match(
          yield* coterie("restart", third.id, ...engine, ...flags, "--", "no-such-program"),
          /^5 .*there is no program "no-such-program"/s
        )
      const stale = ["--engine", "127.0.0.1:1"]
      const words = ["restart", third.id, ...engine, ...stale]
      assert.match(
        yield* coterie(...words, "--", "false", "{node}"),
        /^5 .*127\.0\.0\.1:1, which cannot be read.*--accept-unchecked/s
      )
      const failed = yield* coterie(...words, "--accept-unchecked", "--", "false", "{node}")
      assert.include(failed, "not checked: whether 127.0.0.1:1")
      assert.match(failed, /coterie restart --engine \S+,http:\/\/127\.0\.0\.1:1,/)
      assert.match(failed, /^1 .*now leads the cluster.*which may be down/s)
      assert.match(
        failed,
        new RegExp(`coterie restart --engine \\S+ --by node --accept-unchecked ${third.id} -- false '\\{node\\}'`)
      )
      const [, handBack = ""] = /coterie (leader .*)/.exec(failed) ?? []
      assert.match(yield* coterie(...handBack.split(" ")), new RegExp(`^0 .*leader +${third.id}`, "s"))
    }),
  120_000
)
