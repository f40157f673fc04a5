/** `npm run platform` as its guide uses it: real etcd, commands on its input, and the web UI in a real browser. */
import { spawn, spawnSync } from "node:child_process"
import { randomInt } from "node:crypto"
import { once } from "node:events"
import { existsSync, globSync, readFileSync } from "node:fs"
import { dirname, resolve } from "node:path"

import { listens, locate, pollUntil, requireEngine } from "@coterie/tools-engines"
import { assert, it, onTestFinished } from "@effect/vitest"

import { eventually } from "../e2e/AgentProcess.ts"
import { assertAccessible, card, hasBrowser, open, sees } from "./Browser.ts"

const demo = ["--conditions=@coterie/source", resolve(import.meta.dirname, "../../../../examples/platform-demo.ts")]

it("says how to install etcd when it is missing", () => {
  const { status, stderr } = spawnSync(process.execPath, demo, {
    env: { ...process.env, PATH: "" },
    encoding: "utf8"
  })
  assert.strictEqual(status, 1)
  assert.include(stderr, "apt install etcd-server")
})

const startDemo = async () => {
  // Its ports are fixed, so it gets a loopback address of its own.
  const ip = `127.75.${randomInt(256)}.${randomInt(1, 255)}`
  const env = { ...process.env, PLATFORM_IP: ip, PATH: `${dirname(locate("etcd"))}:${process.env["PATH"]}` }
  const child = spawn(process.execPath, demo, { env })
  onTestFinished(() => void child.kill())
  let output = ""
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (output += chunk))
  const prints = (text) => pollUntil(() => (output.includes(text) ? undefined : output), { timeoutMillis: 180_000 })
  await prints("platform> ")

  return { child, ip, prints, printed: () => output }
}

const canRun = hasBrowser && requireEngine("etcd", "the example of a platform").available

it.skipIf(!canRun)(
  "gives a new node its share, empties a drained one, and leaves nothing behind after Ctrl-C",
  async () => {
    const { child, ip, prints, printed } = await startDemo()

    const page = await open(`http://${ip}:21000/ui`)
    // One wait covers several moves.
    page.setDefaultTimeout(180_000)
    const replicas = card(page, "Replicas")
    const column = (node) => replicas.getByRole("columnheader").filter({ hasText: node })
    await sees(replicas, /^6 groups on 4 nodes$/)

    await sees(replicas, /acme is ready at http:.*?:(\d+)/.exec(printed())[1])

    child.stdin.write("kill n7\nadd\n")
    await prints("kill needs one of n1, n2, n3, n4")
    await sees(replicas, /n\d → n5/)
    await sees(column("n5"), "3 replicas")
    await sees(replicas, /^6 groups on 5 nodes$/)
    await assertAccessible(page)

    child.stdin.write("drain n4\n")
    await sees(column("n4"), /draining\s+empty/)
    await eventually(
      () => replicas.getByText("leader", { exact: true }).count(),
      (leaders) => leaders === 6
    )

    const directory = /nodes in (\S+)/.exec(printed())[1]
    const urls = globSync(`${directory}/*/*/replica.json`).map(
      (file) => new URL(JSON.parse(readFileSync(file, "utf8")).url)
    )
    const serving = async () =>
      (await Promise.all(urls.map(({ hostname, port }) => listens(Number(port), hostname)))).filter(
        (refusal) => refusal === undefined
      ).length
    assert.isAtLeast(await serving(), 18)
    child.kill("SIGINT")
    await once(child, "exit")
    assert.isFalse(existsSync(directory))
    await eventually(serving, (count) => count === 0)
  },
  600_000
)

it.skipIf(!canRun)(
  "advises no recovery during an election, and marks the old reading while there is no coordinator",
  async () => {
    const { child, ip } = await startDemo()
    const page = await open(`http://${ip}:24000/ui`)
    const replicas = card(page, "Replicas")
    await sees(replicas, /^ok$/)
    const { leader } = (await (await fetch(`http://${ip}:24000/v1/status`)).json()).election
    await page.evaluate(`window.texts = new Set()
      new MutationObserver(() => texts.add(document.body.textContent))
        .observe(document.body, { subtree: true, childList: true, characterData: true })`)
    child.stdin.write(`kill ${leader}\n`)
    await sees(page, `Machine ${leader} is down`)
    await sees(page, new RegExp(`node (?!${leader})n\\d leads the agents`))
    await sees(replicas.getByRole("columnheader"), "dead")
    assert.notInclude(await page.evaluate("[...texts].join()"), "recover-quorum")

    child.stdin.write(`kill ${leader === "n1" ? "n2" : "n1"}\n`)
    await sees(replicas, "whether to run coterie recover-quorum")
    await sees(replicas, /This is \d+ s old/)
    await sees(replicas, /^was /)
    assert.strictEqual(await replicas.getByText(/^ok$/).count(), 0)
    child.kill("SIGINT")
    await once(child, "exit")
  },
  600_000
)
