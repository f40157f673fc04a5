/** `coterie dev` in a real browser: five agents, real writes and real shards. */
import type { ShardsReport } from "@coterie/rebalancer/internal/ShardsApi"
import { assert, describe, it } from "@effect/vitest"
import type { Page } from "playwright-core"

import { answers, DevProcess, until } from "../dev/DevProcess.ts"
import { eventually } from "../e2e/AgentProcess.ts"
import { assertAccessible, card, click, confirm, hasBrowser, open, sees, show } from "./Browser.ts"

const openShowroom = async (dev: DevProcess) => {
  const [, url = ""] = await dev.line(/^page: (\S+)$/, 200_000)
  const rooms = async () => ((await (await fetch(new URL("v1/shards", url))).json()) as ShardsReport).spaces[0]
  await eventually(rooms, (space) => space?.isSettled === true && space.processes.length === 5)
  return open(url)
}

const writeMillis = async (page: Page) =>
  Number.parseFloat(await card(page, "Real writes").locator("strong").innerText())

const tilesOf = (page: Page, node: string) =>
  card(page, /^Shards of/)
    .getByRole("row")
    .filter({ has: page.getByRole("rowheader", { name: node, exact: true }) })
    .locator(".tile")

describe.skipIf(!hasBrowser)("the showroom", { timeout: 300_000 }, () => {
  it("shows the far leader; after a handover writes are fast, and a drain takes a node's last shard", async () => {
    await using dev = new DevProcess("--advise")
    const page = await openShowroom(dev)
    await sees(page, /the leader of group demo is far away: moving it would save \d+ ms/)
    await eventually(
      () => writeMillis(page),
      (millis) => millis >= 510
    )
    await assertAccessible(page)
    await show(page, "Network")
    await sees(card(page, "Round trips").locator(".heat4"), /\d{3}/)
    await assertAccessible(page)

    await show(page, "Overview")
    await click(page, "Drain echo")
    await sees(page, "It cannot move the leader of group demo.")
    await click(page, "Cancel")
    await click(page, "Make leader: alpha")
    await sees(page, "coterie leader demo --transfer alpha")
    await page.getByLabel("Reason").fill("<b>too far</b>")
    await confirm(page, "Hand over")
    // Not even one round trip to echo.
    await eventually(
      () => writeMillis(page),
      (millis) => millis < 256
    )

    await click(page, "Drain charlie")
    await sees(page, /This moves .*\d+ shards of rooms/)
    await confirm(page, "Drain")
    await show(page, "Operations")
    await sees(page, "Nothing is left on charlie.")
    await assertAccessible(page)
    await show(page, "Load")
    await sees(page, /\d+ warm/)
    await eventually(
      async () => [await tilesOf(page, "charlie").count(), await page.locator(".tile").count()].join(),
      (counts) => counts === "0,40"
    )
    await assertAccessible(page)
    await show(page, "Timeline")
    await sees(page, /alpha leads demo, after echo.*<b>too far<\/b>/)
    await sees(page.locator(".axis"), /\d\d:\d\d/)
    assert.strictEqual(await page.locator("main b").count(), 0)
    await assertAccessible(page)
    await page.setViewportSize({ width: 375, height: 700 })
    const labels = await page.evaluate<Array<{ left: number; right: number }>>(
      `[...document.querySelectorAll(".axis time")].map((label) => label.getBoundingClientRect().toJSON()).filter(({ width }) => width > 0)`
    )
    assert.isAbove(labels.length, 1)
    assert.deepStrictEqual(
      labels.filter(({ right }, index) => right > (labels[index + 1]?.left ?? Infinity)),
      []
    )
  })

  it("moves shards off a busy node, shows each fault and its end, and leaves no stopped node behind", async () => {
    await using dev = new DevProcess()
    const page = await openShowroom(dev)
    await show(page, "Load")
    await eventually(
      () => tilesOf(page, "bravo").count(),
      (count) => count > 4
    )
    const busy = await tilesOf(page, "bravo").allInnerTexts()
    await click(page, "Heat bravo")
    await sees(card(page, /^Shards of/), /went to process [acde].*bravo (had more than its share|was overloaded)/)
    await eventually(
      () => tilesOf(page, "bravo").allInnerTexts(),
      (shards) => busy.some((shard) => !shards.includes(shard))
    )

    const foreign = { method: "POST", headers: { origin: "http://127.0.0.1:1" } }
    assert.strictEqual((await fetch(new URL("dev/nodes/alpha/killed", page.url()), foreign)).status, 403)

    await show(page, "Overview")
    await click(page, "Slow delta")
    await sees(card(page, "Nodes").getByRole("row", { name: /^delta / }), /^\d{3} ms$/)
    // The page has been reading from alpha.
    for (const button of ["Stop alpha", "Cut charlie"]) await click(page, button)
    await sees(page, "3 of 5 agents alive")
    await sees(page, /\balpha does not answer.*group demo will stop.*check .*the network to it/)
    await sees(page, /\bcharlie does not answer.*group demo will stop.*check .*the network to it/)
    for (const button of ["Stop alpha", "Cut charlie"]) await click(page, button)
    await sees(page, "5 of 5 agents alive")
    await click(page, "Kill echo")
    await dev.line(/^echo: dead$/)
    await show(page, "Network")
    await sees(card(page, "Round trips").getByRole("row", { name: /^echo/ }), "down: old values")
    await assertAccessible(page)

    await show(page, "Overview")
    await click(page, "Stop bravo")
    await page.getByRole("button", { name: "Stop bravo", pressed: true }).waitFor()
    dev.signal("SIGKILL")
    await until(
      async () => !(await Promise.all(dev.urls.map(answers))).includes(true),
      30_000,
      () => "a node still listens"
    )
    assert.lengthOf(dev.urls, 5)
  })
})
