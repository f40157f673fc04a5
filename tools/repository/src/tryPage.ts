/** The web page must be built into the packages: a user has none of the tools that bundle it. */
import { spawn } from "node:child_process"
import { setTimeout } from "node:timers/promises"

import { freePort } from "./freePort.ts"

/** Throws unless the endpoint serves the page's files. */
export const tryPage = async (endpoint: string): Promise<void> => {
  const expected = { ui: "ui/page.js", "ui/page.js": "does not answer", "ui/page.css": ".verdict" }
  for (const [path, text] of Object.entries(expected))
    if (!(await (await fetch(`${endpoint}/${path}`)).text()).includes(text))
      throw new Error(`/${path} of the installed package is not the page`)
}

/** The same for a program with `runShards`, in a folder where the packages are installed. */
export const tryShardsPage = async (folder: string): Promise<void> => {
  const port = await freePort()
  const source = `import { runShards } from "@coterie/rebalancer/runShards"
    await runShards({ name: "rooms", shards: 1, store: "sqlite:rooms.db", ops: ${port}, run: () => {} })`
  const child = spawn(process.execPath, ["--input-type=module", "-e", source], {
    cwd: folder,
    stdio: ["ignore", "ignore", "inherit"],
    timeout: 120_000
  })
  const endpoint = `http://127.0.0.1:${port}`
  try {
    const isListening = () =>
      fetch(`${endpoint}/metrics`).then(
        () => true,
        () => false
      )
    while ((child.exitCode ?? child.signalCode) === null && !(await isListening())) await setTimeout(100)
    await tryPage(endpoint)
  } finally {
    child.kill("SIGKILL")
  }
}
