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
    replicas: replicas.map(({ name, node, role }) => ({
      id: name,
      agents: role === "learner" ? [] : [node],
      role,
      answers: true
    }))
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

  it("keeps its last reading, with its age, while there is no coordinator", async () => {
    const page = await openWith(platformOf(3, 5))
    await sees(card(page, "Replicas"), "3 groups on 5 nodes")
    const { replicas: _, ...status } = await page.evaluate(`fetch("v1/status").then((response) => response.json())`)
    const findings = [{ code: "replicas.noCoordinator", summary: "no leader" }]
    const json = { ...status, findings, problems: ["no leader"], backend: { engine: "etcd", groups: 0 } }
    await page.route("**/v1/status", (route) => route.fulfill({ json }))
    await page.route("**/v1/replicas", (route) =>
      route.fulfill({ status: 503, contentType: "application/problem+json", json: { detail: "no leader" } })
    )
    await sees(page, /3 etcd groups \d+ s ago/)
    await sees(card(page, "Replicas"), /This is \d+ s old: no leader/)
    assert.strictEqual((await cellsOf(card(page, "Replicas"), "t2")).at(-1), "was ok")
    await sees(card(page, "Nodes").getByRole("columnheader"), /\d+ s ago/)
    await page.reload()
    await sees(card(page, "Replicas"), "Not available: no leader")
    assert.notInclude(await page.locator("main").innerText(), "etcd group")
  })

  it("shows every replica's state and the Drain buttons on a phone, and names a learner by its node", async () => {
    const report = platformOf(3, 5)
    report.groups[0].replicas.push({ name: "n4.0000000b", node: "n4", role: "learner", isUp: true })
    const page = await openWith(report)
    await page.setViewportSize({ width: 375, height: 700 })
    await sees(card(page, "Leader of group t0"), /^n4$/)
    for (const part of [card(page, "Replicas").getByText("learner"), page.getByRole("button", { name: "Drain n1" })]) {
      const { width, x } = await part.filter({ visible: true }).boundingBox()
      assert.isAtMost(x + width, 375)
    }
    const holds = [{ kind: "replicas", name: "2 replicas", count: 2 }]
    await page.route("**/drain", (route) => route.fulfill({ json: { holds } }))
    await click(page, "Drain n1")
    await sees(page, "This moves 2 replicas to other nodes.")
    await click(page, "Cancel")
    await page.route("**/drain", (route) => route.abort())
    await click(page, "Drain n1")
    await sees(page, "Could not check what this would do: the connection failed. Nothing was changed.")
  })

  it("calls a node drained only while a current reading shows nothing on it", async () => {
    const page = await openWith(platformOf(0, 3))
    const status = await page.evaluate(`fetch("v1/status").then((response) => response.json())`)
    const report = { decided: true, holds: [{ kind: "replicas", name: "2 replicas", count: 2 }] }
    await page.route("**/drain", (route) => route.fulfill({ json: report }))
    await page.route("**/v1/status", (route) => route.fulfill({ json: { ...status, decided: { drained: ["n1"] } } }))
    await page.waitForResponse("**/drain")
    await sees(card(page, "Nodes"), /^draining$/)
    assert.strictEqual(
      await card(page, "Nodes")
        .getByText(/^drained$/)
        .count(),
      0
    )
    report.holds = []
    await sees(card(page, "Nodes"), /^drained$/)
    await page.route("**/drain", (route) => route.abort())
    await sees(card(page, "Nodes"), /^draining$/)
  })

  it("calls a leader far only if the agents would move it", async () => {
    const report = platformOf(1, 4)
    const page = await openWith(report)
    const store = storeOf(report)
    const [leader, best] = report.groups[0].replicas.map(({ name }) => name)
    for (const replica of store.groups[0].replicas) replica.writeMs = replica.id === leader ? 12 : 7
    const before = { leader, best, leaderMillis: 12, bestMillis: 7 }
    const explanation = {
      leader,
      gainMillis: 5,
      neededMillis: 83,
      summary: `stays at ${leader}: ${best} would save 5 ms; a move needs at least 83 ms`
    }
    const status = await page.evaluate(`fetch("v1/status").then((response) => response.json())`)
    const answers = {
      store,
      status: { ...status, locality: { mode: "advise" } },
      "locality/plan": { groups: [{ group: "t0", before }] },
      "explain/group*": { explanation }
    }
    for (const [path, json] of Object.entries(answers))
      await page.route(`**/v1/${path}`, (route) => route.fulfill({ json }))
    await page.reload()
    await sees(page, /tays at n0: n1 would save 5 ms; a move needs at least 83 ms/)
    await sees(page, "The cluster is healthy")
    assert.notInclude(await page.locator("main").innerText(), "far away")
    before.target = best
    explanation.neededMillis = 2
    await sees(page, /t0 is far away: moving it would save 5(\.0)? ms/)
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
