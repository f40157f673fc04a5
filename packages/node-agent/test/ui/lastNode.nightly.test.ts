/** Pins, restarts and the drain of the last node, with `coterie dev` in a real browser. */
import { assert, it } from "@effect/vitest"

import { DevProcess } from "../dev/DevProcess.ts"
import { run } from "../e2e/AgentProcess.ts"
import { assertAccessible, card, click, confirm, hasBrowser, open, sees, show } from "./Browser.ts"

it.skipIf(!hasBrowser)(
  "pins a leader in place, gives no wrong advice after a restart, and drains the last node only if forced",
  { timeout: 300_000 },
  async () => {
    await using dev = new DevProcess("--advise")
    const [, url = ""] = await dev.line(/^page: (\S+)$/, 200_000)
    const page = await open(url)
    const leader = card(page, "Leader of group demo")
    await sees(page, "is far away")
    await click(leader, "Pin the leader")
    await confirm(page, "Pin")
    await sees(leader, "an operator pinned the leader to node echo")
    await sees(page, "The cluster is healthy")
    await assertAccessible(page)
    await click(page, "Make leader: alpha")
    await sees(page.getByRole("dialog"), "The leader is pinned to node echo. This removes that pin.")
    await click(page, "Cancel")
    await click(leader, "Unpin")
    await confirm(page, "Unpin")
    await sees(page, "is far away")

    // Another operator pins the leader elsewhere while the dialog is open.
    await click(leader, "Pin the leader")
    await sees(page.getByRole("dialog"), "coterie pin group demo echo")
    assert.include(await run(["leader", "demo", "--transfer", "bravo", "--stay", "--endpoint", dev.urls[0]]), {
      code: 0
    })
    await click(page.getByRole("dialog"), "Pin")
    await sees(page.getByRole("dialog"), /Nothing was changed, because group demo has been pinned to node bravo since/)
    await click(page, "Check again")
    await sees(page.getByRole("dialog"), "The leader is pinned to node bravo. This replaces that pin.")
    await click(page, "Cancel")
    await sees(leader, "an operator pinned the leader to node bravo")

    await click(page, "Make leader: alpha")
    await confirm(page, "Hand over")
    await sees(page, "The pin to node bravo is removed.")
    await page.getByRole("button", { name: "Make leader: alpha" }).waitFor({ state: "detached" })
    assert.strictEqual(await page.evaluate("document.activeElement.ariaLabel"), "replicas of demo")

    await show(page, "Load")
    await page.getByRole("searchbox").fill("9".repeat(30))
    await page.keyboard.press("Enter")
    await sees(page, "rooms has the shards 0 to 39.")

    await show(page, "Overview")
    await click(page, "Kill delta")
    await dev.line(/^delta: dead$/)
    await click(page, "Start delta")
    await sees(page, "5 of 5 agents alive")
    await sees(page, /The cluster is healthy|far away/)
    const [endpoint = ""] = dev.urls
    const events = await (await fetch(`${endpoint}/v1/events/recent?limit=1000`)).text()
    assert.include(events, "delta")
    assert.notInclude(events, "common key")

    // Of two drains at once, one must lose.
    const drain = async (node) => (await fetch(`${endpoint}/v1/members/${node}/drain`, { method: "POST" })).status
    for (const node of ["alpha", "bravo", "charlie"]) assert.strictEqual(await drain(node), 202)
    const statuses = await Promise.all(["delta", "echo"].map(drain))
    assert.sameMembers(statuses, [202, 409])
    const last = statuses[0] === 409 ? "delta" : "echo"
    for (const flags of [[], ["--dry-run"]]) {
      const { code, stderr } = await run(["drain", last, ...flags, "--endpoint", endpoint])
      assert.match(`${code} ${stderr}`, /^[1-9].* is the last node that can take .*shards of rooms.*--force/)
    }
    await click(page, `Drain ${last}`)
    const dialog = page.getByRole("dialog")
    await sees(dialog, `${last} is the last node that can take`)
    await sees(dialog, `coterie drain ${last} --force`)
    await assertAccessible(page)
    assert.isTrue(await dialog.getByRole("button", { name: "Drain" }).isDisabled())
    await dialog.getByLabel("Force the drain").check()
    await confirm(page, "Drain")
    assert.strictEqual((await run(["drain", last, "--force", "--endpoint", endpoint])).code, 0)
    // The shards stay there until that process ends.
    await click(page, `Kill ${last}`)
    await sees(page, /shards of rooms have no owner, because every node that can run them is draining/)
  }
)
