/**
 * The card of replicas, on the page of a real agent whose responses are replaced: a platform too large to run, and
 * states that pass quickly.
 */
import { assert, describe, it } from "@effect/vitest"

import { agentConfig, startAgent } from "../e2e/AgentProcess.ts"
import { assertAccessible, card, click, hasBrowser, newTab, sees } from "./Browser.ts"

const times = (length, make) => Array.from({ length }, (_, index) => make(index))

/** The last node is empty. */
const platformOf = (groupCount, nodeCount) => {
  const groups = times(groupCount, (index) => ({
    group: `t${index}`,
    wanted: 3,
    // A real coordinator sends these for a group without a port or backups.
    port: null,
    backup: null,
    state: "ok",
    replicas: times(3, (place) => {
      const node = `n${(index + place) % (nodeCount - 1)}`
      return { name: `${node}.0000000a`, node, role: place === 0 ? "leader" : "voter", isUp: true }
    })
  }))
  const held = Map.groupBy(
    groups.flatMap(({ replicas }) => replicas),
    ({ node }) => node
  )
  const nodes = times(nodeCount, (index) => ({
    node: `n${index}`,
    state: "up",
    replicas: held.get(`n${index}`)?.length ?? 0
  }))
  return { mode: "act", holds: [], nodes, groups, moves: [], planned: [], drops: [] }
}

const storeOf = ({ groups }) => ({
  groups: groups.map(({ group, replicas }) => ({
    group,
    leader: replicas[0].name,
    alive: 3,
    needed: 2,
    replicas: replicas.map(({ name, node, role }) => ({ id: name, agents: [node], role, answers: true }))
  }))
})

/** The page follows later changes of the report. */
const openWith = async (report, notes = [], problems = [], findings = []) => {
  const agent = await startAgent(agentConfig("n1"))
  const page = await newTab()
  await page.route("**/v1/replicas", (route) => route.fulfill({ json: report }))
  await page.route("**/v1/store", (route) => route.fulfill({ json: storeOf(report) }))
  const status = await (await fetch(`${agent.url}/v1/status`)).json()
  await page.route("**/v1/status", (route) =>
    route.fulfill({ json: { ...status, status: "ok", problems, notes, findings, replicas: { mode: "act" } } })
  )
  await page.goto(`${agent.url}/ui`)
  return page
}

const cellsOf = async (within, group) => {
  const row = within.getByRole("row").filter({ has: within.page().getByText(group, { exact: true }) })
  return (await row.getByRole("cell").allInnerTexts()).map((text) => text.trim().replaceAll(/\s+/g, " "))
}

describe.skipIf(!hasBrowser)("the card of replicas", () => {
  it("shows an empty node, and then each part of a move, a dead node and a foreign member", async () => {
    const report = platformOf(3, 5)
    const page = await openWith(report)
    const replicas = card(page, "Replicas")
    await sees(replicas, "3 groups on 5 nodes · 1 empty node")
    assert.deepStrictEqual(await cellsOf(replicas, "t0"), ["leader", "voter", "voter", "", "", "ok"])

    const [moving, planned, degraded] = report.groups
    moving.state = "moving"
    moving.replicas.push({ name: "n4.0000000b", node: "n4", role: "learner", isUp: true })
    report.moves.push({ group: "t0", from: "n1", to: "n4", step: "catching up", ageMs: 4200 })
    report.planned.push({ group: planned.group, from: "n2", to: "n4" })
    Object.assign(degraded, { state: "degraded", problem: "n3 is down" })
    degraded.replicas[1].isUp = false
    degraded.replicas.push({ name: "<b>backup</b>", role: "learner", isUp: true })
    report.nodes[3].state = "dead"
    report.holds.push("balancing waits: n2 is at 91 % CPU")
    await sees(page, "is moving 1 replica")
    assert.deepStrictEqual(await Promise.all(["t0", "t1", "t2"].map((group) => cellsOf(replicas, group))), [
      ["leader", "leaving", "voter", "", "learner", "", "n1 → n4 catching up · 4 s"],
      ["", "leader", "voter", "voter", "planned", "", "ok next: n2 → n4"],
      ["voter", "", "leader", "down", "", "<b>backup</b> learner", "degraded n3 is down"]
    ])
    await sees(replicas.getByRole("columnheader"), "dead")
    await sees(replicas, "n2 is at 91 % CPU")
    await assertAccessible(page)
  })

  it("names the sick groups in the headline, and says why a replica is kept", async () => {
    const report = platformOf(3, 5)
    const [kept, ...sick] = report.groups
    for (const group of sick) group.state = "degraded"
    kept.replicas.push({ name: "n4", node: "n4", role: "stray", kept: "nothing proves the removal of n4" })
    const page = await openWith(report, [], ["a voter is down"])
    await sees(page, "Groups t1 and t2 are degraded")
    assert.include(await cellsOf(card(page, "Replicas"), "t0"), "ok nothing proves the removal of n4")
    sick[1].state = "unavailable"
    await sees(page, "Group t2 is unavailable")
  })

  it("begins with a dead machine, and folds its consequences away", async () => {
    const findings = [
      { code: "member.silent", summary: "n3.0000000a does not answer", role: "consequence" },
      { code: "replicas.machineDown", subject: "n3", summary: "it affects group t1", role: "cause" }
    ]
    const page = await openWith(
      platformOf(3, 5),
      [],
      findings.map(({ summary }) => summary),
      findings
    )
    await sees(page, "Machine n3 is down")
    assert.isFalse(await page.getByText("does not answer").isVisible())
    await page.getByText("Consequences").click()
    await sees(page, "does not answer")
  })

  it("stays short with 1,000 groups on 50 nodes, and finds a group by its state or its node", async () => {
    const report = platformOf(1000, 50)
    report.groups[777].state = "unavailable"
    const page = await openWith(
      report,
      times(1000, (index) => `group t${index} has a note`)
    )
    const replicas = card(page, "Replicas")
    await sees(replicas, "1–12 of 1,000")
    await sees(card(page, "Leaders"), "1–6 of 1,000")
    assert.isBelow(await page.evaluate("document.documentElement.scrollHeight"), 1800)
    assert.isBelow(await page.locator("section.card *").count(), 1000)

    await replicas.getByRole("searchbox").fill("n48")
    await sees(replicas, "1–12 of 60")
    await replicas.getByRole("searchbox").fill("")
    await click(replicas, "Moving or degraded: 1")
    await sees(replicas, "t777")
    assert.deepStrictEqual(await cellsOf(replicas, "t777"), ["n42 leader n43 voter n44 voter", "unavailable"])
  })
})
