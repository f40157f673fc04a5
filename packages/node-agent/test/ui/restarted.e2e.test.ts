/** Real agents on SWIM, whose web UI needs a token. */
import { assert, it } from "@effect/vitest"

import { newSwimKey } from "../../src/config/sections/swimKey.ts"
import { agentConfig, configFile, eventually, freePorts, run, startAgentFrom } from "../e2e/AgentProcess.ts"
import { card, click, hasBrowser, open, sees } from "./Browser.ts"

it.skipIf(!hasBrowser)("behind a token, a restarted agent shows the dead member that the others show", async () => {
  const tokens = await configFile("")
  const token = (await run(["token", "create", "eve", "--role", "viewer", "--file", tokens])).stdout.trim()
  const ports = await freePorts(3)
  const peers = `[{ id: n1, address: "127.0.0.1:${ports[0]}" }]`
  const membership = `membership: { mode: swim, profile: local, keys: ["${newSwimKey()}"], peers: ${peers} }`
  const files = await Promise.all(
    ports.map((port, index) => configFile(agentConfig(`n${index + 1}`, membership, port)))
  )
  const start = (file) => startAgentFrom(file, { COTERIE_API__TOKENS_FILE: tokens })
  const [n1, n2, n3] = await Promise.all(files.map(start))
  const says = (agent, pattern) =>
    eventually(
      async () => (await fetch(`${agent.url}/v1/status`, { headers: { authorization: `Bearer ${token}` } })).text(),
      (text) => pattern.test(text)
    )
  await says(n1, /"alive":3/)
  n3.child.kill("SIGKILL")
  await says(n1, /"dead":1/)
  n2.child.kill("SIGKILL")
  await n2.ended
  const restarted = await start(files[1])

  const page = await open(`${restarted.url}/ui`)
  await sees(page, "This agent needs a token")
  assert.notInclude(await page.locator("body").innerText(), "n1")
  await click(page, "Sign in")
  await page.getByLabel("Token").fill(token)
  await page.keyboard.press("Enter")
  await sees(page, "2 of 3 agents alive")
  await sees(page, "Agent n3 is dead")
  await sees(card(page, "Nodes").getByRole("row").filter({ hasText: "n3" }), "dead")

  // This user runs the agent, and so needs no token for a command.
  assert.include(await run(["members", "force-leave", "n3", "--endpoint", restarted.url]), { code: 0 })
  await says(n1, /"dead":0,"left":1/)
  await sees(page, "2 of 2 agents alive")
})
