/** The page beside real engines, and on the `ops` port of a real program with `runShards`. */
import { spawn } from "node:child_process"
import { dirname, join } from "node:path"

import { requireEngine, startChangingCluster, startValkeyCluster } from "@coterie/tools-engines"
import { assert, describe, it, onTestFinished } from "@effect/vitest"
import { Effect } from "effect"

import { agentConfig, configFile, eventually, freePorts, startAgent } from "../e2e/AgentProcess.ts"
import { printedCommand, startLeavingFleet } from "../e2e/LeavingFleet.ts"
import { assertAccessible, card, click, confirm, hasBrowser, open, sees, show } from "./Browser.ts"

describe.skipIf(!hasBrowser)("the page", { timeout: 240_000 }, () => {
  it.live.skipIf(!requireEngine("valkey", "the page beside a Valkey Cluster").available)(
    "shows slots and memory before and after the plan, applies the plan that it showed, and fails a shard over",
    () =>
      Effect.gen(function* () {
        const cluster = yield* startValkeyCluster({
          replicasPerPrimary: 1,
          extraConfiguration: () => "cluster-slot-stats-enabled yes"
        })
        const first = cluster.primaries[0] ?? assert.fail("no primary")
        // A third of these keys belong to the first primary, which refuses the others.
        yield* Effect.forEach(Array.from({ length: 1500 }), (_, index) =>
          Effect.exit(cluster.command(first, "SETRANGE", `key-${index}`, "200000", "x"))
        )
        yield* Effect.promise(async () => {
          const backend = `backend: { kind: valkey, url: "valkey://127.0.0.1:${first.ports["client"]}" }`
          const page = await open(`${(await startAgent(agentConfig("n1", backend))).url}/ui#load`)
          await sees(card(page, "Slots"), /5,46\d → [\d,]+/)
          await sees(card(page, "Slots"), /MiB → [\d.]+ MiB/)
          await assertAccessible(page)

          const plannedBy = async (button: string) =>
            (await Promise.all([page.waitForResponse(/v1\/balance$/), click(page, button)]))[0]
          let planned = await plannedBy("Apply the plan")
          // On a busy machine, a server can miss the measurement's timeout.
          while (!planned.ok()) planned = await plannedBy("Check again")
          const { moves, plan } = (await planned.json()) as {
            plan: string
            moves: Array<{ count: number }>
          }
          const slots = moves.reduce((sum, { count }) => sum + count, 0).toLocaleString("en")
          await sees(page.getByRole("dialog"), `the plan moves ${slots} slots`)
          const applied = page.waitForRequest((sent) => sent.method() === "POST")
          await confirm(page, "Move the slots")
          assert.deepStrictEqual((await applied).postDataJSON(), { plan })
          await show(page, "Operations")
          await sees(page, `${slots} of ${slots} slots moved`)

          await show(page, "Load")
          await card(page, "Placement of primaries")
            .getByRole("button", { name: /^Fail over shard/ })
            .first()
            .click()
          await sees(page.getByRole("dialog"), "takes over from")
          await confirm(page, "Fail over")
          await show(page, "Timeline")
          await sees(card(page, "What happened"), /127\.0\.0\.1:\d+ leads \d.*asked for it/)
        })
        assert.isAbove(Number(yield* cluster.command(cluster.primaries[1] ?? first, "DBSIZE")), 0)
      })
  )

  it.live.skipIf(!requireEngine("etcd", "the page during a replacement").available)(
    "shows how far a replacement is, and the command that it waits for",
    () =>
      Effect.gen(function* () {
        const cluster = yield* startChangingCluster("etcd")
        const { nodes, place } = cluster
        const { clientAddress, name, peerAddress } = yield* place
        const run = Effect.runPromiseWith(yield* Effect.context())
        yield* Effect.promise(async () => {
          const voters = ["n1", "n2", "n3"]
          const backends = voters.map((id) => [id, `backend: { kind: etcd, url: "${nodes.get(id)?.url}" }`] as const)
          const fleet = await startLeavingFleet(Object.fromEntries(backends), voters)
          const ports = `--peer-port ${peerAddress.split(":")[1]} --client-port ${clientAddress.split(":")[1]}`
          const command = await printedCommand(fleet.begin("n1", `replace n3 --with ${name} --host 127.0.0.1 ${ports}`))
          const page = await open(`${fleet.agent("n1").url}/ui#operations`)
          const replacement = card(page, `Replacement of n3 by ${name}`)
          await sees(replacement, /\d+ of \d+ steps/)
          await eventually(
            () => replacement.locator("pre").innerText(),
            (shown) => shown === command.join(" ")
          )
          await assertAccessible(page)
          await show(page, "Overview")
          await sees(card(page, /^Leader of/), "no vote")
          for (const id of ["n2", "n3"]) await run(cluster.node(id).kill)
          await sees(page, "The cluster has no quorum")
        })
      })
  )

  it("of a program with runShards shows its shards and their copies, and offers no change", async () => {
    const folder = dirname(await configFile(""))
    const [ops] = await freePorts(1)
    const start = (self: string) => {
      const program = join(process.env["COTERIE_PROGRAMS"] ?? "", "roomsWithCopies.js")
      const child = spawn(process.execPath, [program, self, `sqlite:${join(folder, "rooms.db")}`, String(ops)], {
        stdio: "ignore"
      })
      onTestFinished(() => void child.kill("SIGKILL"))
      return child
    }
    const processes = ["p1", "p2"].map(start)
    await eventually(
      () => fetch(`http://127.0.0.1:${ops}/ui`),
      ({ ok }) => ok
    )
    const page = await open(`http://127.0.0.1:${ops}`)
    await sees(page, "12 shards on 2 processes · 1 standby each")
    await sees(page, /shard 7 of rooms failed .*<i>broken<\/i>/)
    await sees(page, /100% of \d+/)
    await page.getByRole("searchbox").fill("room-17")
    await page.keyboard.press("Enter")
    await sees(page, /p\d: standby, warm/)
    await assertAccessible(page)
    assert.strictEqual(await page.locator("main button").count(), 0)

    for (const child of processes) child.kill("SIGKILL")
    await sees(page, "The program does not answer")
  })
})
