/**
 * The page of one real agent in a real browser: when the agent is gone, behind proxies, with tokens, and among other
 * pages.
 */
import { writeFile } from "node:fs/promises"
import { request } from "node:http"
import { buffer } from "node:stream/consumers"

import { assert, describe, it } from "@effect/vitest"
import type { Page } from "playwright-core"

import { OverridesReport } from "../../src/features/drain/responses.ts"
import {
  agentConfig,
  configFile,
  eventually,
  freePorts,
  run,
  type RunningAgent,
  startAgent
} from "../e2e/AgentProcess.ts"
import { assertAccessible, card, click, confirm, hasBrowser, newTab, open, sees, serve, show } from "./Browser.ts"

const withApi = (keys: string) => agentConfig("n1").replace('ops: "127.0.0.1:0"', keys)

/** A cluster of one node, once it leads. */
const startAlone = async (configuration = agentConfig("n1")) => {
  const agent = await startAgent(configuration)
  await eventually(
    () => agent.status("/leader"),
    (status) => status === 200
  )
  return agent
}

const decided = async (agent: RunningAgent) => (await agent.read(OverridesReport, "/v1/steering")).record

const signIn = async (page: Page, token: string) => {
  await page.getByRole("button", { name: "Sign in" }).last().click()
  await page.getByLabel("Token").fill(token)
  await page.keyboard.press("Enter")
}

/**
 * A proxy as people set them up: under /ops/, with a login of its own, with the agent's address in `Host`, and holding
 * answers back until they end.
 */
const startProxy = (agent: RunningAgent, change = (text: string) => text) =>
  serve((asked, response) => {
    if (asked.headers.authorization !== `Basic ${btoa("pat:secret")}`)
      return void response.writeHead(401, { "www-authenticate": 'Basic realm="ops"' }).end()
    if (asked.url?.startsWith("/ops/") !== true) return void response.writeHead(404).end()
    const headers = { ...asked.headers, host: new URL(agent.url).host, "accept-encoding": "identity" }
    const onward = request(agent.url + asked.url.slice(4), { method: asked.method, headers }, (answered) => {
      const { "content-length": _, ...kept } = answered.headers
      buffer(answered).then(
        (body) => response.writeHead(answered.statusCode ?? 502, kept).end(change(body.toString())),
        () => response.destroy()
      )
    })
    asked.pipe(onward.on("error", () => response.writeHead(502).end("Bad Gateway")))
  })

const httpCredentials = { username: "pat", password: "secret" }

describe.skipIf(!hasBrowser)("the agent's page", () => {
  it("says when the agent is frozen or dead and how old the page is, and recovers", async () => {
    const [port] = await freePorts(1)
    const configuration = withApi(`ops: "127.0.0.1:${port}"`)
    const agent = await startAlone(configuration)
    const page = await open(agent.url)
    await sees(page, "The cluster is healthy")
    assert.deepStrictEqual(await page.getByRole("link").allInnerTexts(), ["Overview", "Timeline", "Operations"])

    agent.child.kill("SIGSTOP")
    await sees(page, "The agent on n1 does not answer")
    agent.child.kill("SIGCONT")
    await sees(page, /^Live$/)

    agent.child.kill("SIGKILL")
    await sees(page, /the connection failed\. What you see is \d+ s old/)
    await sees(page, "Last seen:")
    assert.match(await page.title(), /^No answer/)
    await assertAccessible(page)

    await startAlone(configuration)
    await sees(page, /^Live$/)
    assert.strictEqual(await page.getByRole("alert").count(), 0)
  })

  it("is steered by keyboard, once for a double click, and keeps markup as text, whatever the browser's clock says", async () => {
    const markup = "<img src=x onerror=alert(1)>"
    const id = "n".repeat(60)
    const agent = await startAlone(agentConfig(id).replace("stateFolder", `tags: { rack: "${markup}" }, stateFolder`))
    const page = await newTab()
    await page.clock.setSystemTime(new Date("2001-02-03"))
    await page.goto(`${agent.url}/ui/`)
    await sees(page, `rack=${markup}`)
    await assertAccessible(page)

    await page.getByRole("button", { name: "Pause moves" }).focus()
    await page.keyboard.press("Enter")
    await page.getByLabel("Reason").fill(`it's ${markup}`)
    await sees(page, `coterie pause --for 30m --reason 'it'\\''s ${markup}'`)
    await assertAccessible(page)
    assert.isEmpty(await decided(agent))
    await page.getByRole("dialog").getByRole("button", { name: "Pause" }).dblclick()
    await sees(page, /paused for another (29|30) min/)
    assert.deepStrictEqual(
      (await decided(agent)).map(({ reason }) => reason),
      [`it's ${markup}`]
    )
    assert.strictEqual(await page.evaluate("document.activeElement.textContent"), "Resume moves")

    await show(page, "Operations")
    await sees(card(page, "What operators decided"), markup)
    await sees(card(page, "What operators decided"), /^\d+ s ago$/)
    assert.strictEqual(await page.locator("main img").count(), 0)
  })

  it("works behind a proxy, where changes need an operator's token, and notices an upgrade and a revoked token", async () => {
    const tokens = await configFile("")
    const create = async (name: string, role: string) =>
      (await run(["token", "create", name, "--role", role, "--file", tokens])).stdout.trim()
    const viewer = await create("eve", "viewer")
    const operator = await create("olga", "operator")
    const agent = await startAgent(withApi(`ops: "127.0.0.1:0", tokens_file: ${tokens}`))
    await eventually(
      () => fetch(`${agent.url}/leader`, { headers: { authorization: `Bearer ${viewer}` } }),
      ({ ok }) => ok
    )
    let isUpgraded = false
    const port = await startProxy(agent, (text) =>
      isUpgraded ? text.replace(/"version":"[^"]*"/, '"version":"9.0.0"') : text
    )
    const page = await newTab({ httpCredentials })
    const addresses: Array<string> = []
    page.on("request", (sent) => addresses.push(sent.url()))
    await page.goto(`http://proxy.test:${port}/ops/`)

    await sees(page, /needs a token/)
    await signIn(page, "wrong")
    await sees(page, "this node does not know the token")
    await page.getByLabel("Token").fill(viewer)
    await page.keyboard.press("Enter")
    await click(page, "Pause moves")
    await sees(page, /Read-only: .*your token has the role viewer/)
    await signIn(page, operator)
    await confirm(page, "Pause")
    assert.deepStrictEqual(
      JSON.parse((await run(["drain", "--json", "--endpoint", agent.url])).stdout).record.map(({ who }) => who),
      ["olga@127.0.0.1"]
    )

    await run(["resume", "--endpoint", agent.url])
    await sees(page, /^Pause moves$/)
    isUpgraded = true
    await sees(page, "The agent now runs version 9.0.0")
    await click(page, "Reload")
    await sees(page, "Sign out")

    await writeFile(tokens, "")
    await create("other", "viewer")
    await sees(page, "Your token is no longer accepted")
    assert.notInclude(await page.locator("main").innerText(), "healthy")
    assert.notInclude(addresses.join() + agent.stderr(), operator)
    assert.deepStrictEqual(
      addresses.filter((url) => !url.startsWith(`http://proxy.test:${port}/ops/`)),
      []
    )
  })

  it("lets a page of another origin or another name achieve nothing", async () => {
    const agent = await startAlone(withApi('ops: "127.0.0.1:0", hosts: [listed.test]'))
    const { port } = new URL(agent.url)
    const other = await serve((_, response) =>
      response.writeHead(200, { "content-type": "text/html" }).end(`<iframe src="${agent.url}/ui"></iframe>`)
    )
    const page = await open(`http://127.0.0.1:${other}`)
    const tries = (base: string) => `Promise.all([
      fetch("${base}/v1/members/n1/drain", { method: "POST", mode: "no-cors" }),
      fetch("${base}/v1/members/n1/drain", { method: "POST", headers: { "coterie-page": location.origin } }),
      fetch("${base}/v1/members/n1/drain", { method: "POST", headers: { "coterie-page": "${agent.url}" } }),
      fetch("${base}/v1/status")
    ].map((sent) => sent.then(({ status }) => status, () => "blocked")))`
    assert.deepStrictEqual(await page.evaluate(tries(agent.url)), [0, "blocked", "blocked", "blocked"])
    assert.strictEqual(await page.frameLocator("iframe").getByText("Coterie").count(), 0)

    // As after DNS rebinding: another name leads to the agent. The document has no content security policy.
    await page.goto(`http://rebound.test:${port}/health/live`)
    assert.deepStrictEqual(await page.evaluate(tries("")), [403, 403, 403, 403])
    await page.goto(`http://rebound.test:${port}/ui`)
    await sees(page, "add the name to api.hosts")
    await page.goto(`http://listed.test:${port}/health/live`)
    assert.deepStrictEqual(await page.evaluate(tries("")), [403, 403, 403, 200])
    assert.isEmpty(await decided(agent))
  })

  it("changes no other cluster than the one of its dialog, and says when a proxy wants a new login", async () => {
    const [first, other] = await Promise.all([startAlone(), startAlone(agentConfig("n1").replace("e2e", "production"))])
    const page = await open(`${first.url}/ui`)
    await click(page, "Drain n1")
    await sees(page, "In cluster e2e")
    // As when a tunnel is opened anew.
    await page.route("**/v1/members/n1/drain", async (route) =>
      route.fulfill({ response: await route.fetch({ url: `${other.url}/v1/members/n1/drain` }) })
    )
    await click(page.getByRole("dialog"), "Drain")
    await sees(page, "meant for cluster e2e, but this agent belongs to cluster production")
    assert.isEmpty(await decided(other))

    await page.route("**/v1/status", (route) => route.fulfill({ status: 302, headers: { location: "/login" } }))
    await sees(page, "Your session there may have expired")
  })

  it("stays live in eight tabs, which share one stream of events", async () => {
    const agent = await startAlone()
    const first = await newTab()
    const streams = new Set<unknown>()
    const context = first.context()
    context.on("request", (sent) => sent.url().endsWith("/v1/events") && streams.add(sent))
    context.on("requestfailed", (sent) => streams.delete(sent))
    const tabs = [first]
    while (tabs.length < 8) tabs.push(await context.newPage())
    for (const tab of tabs) await tab.goto(`${agent.url}/ui`)
    await run(["pause", "--endpoint", agent.url])
    for (const tab of tabs) await sees(tab, "Automatic moves are paused")
    await eventually(
      async () => streams.size,
      (size) => size === 1
    )
    await click(first, "Resume moves")
    await confirm(first, "Resume")
    assert.lengthOf(await decided(agent), 2)
  })
})
