/**
 * `npm run platform:picture`: takes the picture of `npm run platform` while a fifth node takes its share. It looks best
 * with the font Inter installed.
 */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { createInterface } from "node:readline"
import { fileURLToPath } from "node:url"

import { Effect } from "effect"

import { launchBrowser } from "./harness/launchBrowser.ts"

const path = fileURLToPath(new URL("../../../docs/images/platform.png", import.meta.url))
const demo = fileURLToPath(new URL("../../../examples/platform-demo.ts", import.meta.url))

const pageUrlIn = async (output: NodeJS.ReadableStream): Promise<string> => {
  for await (const line of createInterface({ input: output })) if (line.startsWith("n1 is up: ")) return line.slice(10)
  throw new Error("the demo ended before it printed its page")
}

const takePicture = Effect.gen(function* () {
  const browser = yield* launchBrowser
  const { stdin, stdout } = yield* Effect.acquireRelease(
    Effect.sync(() => spawn(process.execPath, [...process.execArgv, demo], { stdio: ["pipe", "pipe", "inherit"] })),
    (child) => Effect.promise(async () => child.kill() && once(child, "exit"))
  )
  yield* Effect.promise(async () => {
    const page = await browser.newPage({
      viewport: { width: 1200, height: 520 },
      deviceScaleFactor: 1.5,
      colorScheme: "dark"
    })
    page.setDefaultTimeout(120_000)
    await page.goto(await pageUrlIn(stdout))
    stdout.resume()
    // While the groups still grow, this line also counts their moves.
    await page.getByText("6 groups on 4 nodes", { exact: true }).waitFor()
    await page.getByRole("heading", { name: /healthy/i }).waitFor()
    stdin.write("add\n")
    await page.locator("main", { hasText: /is moving.*on 5 nodes.*learner/ }).waitFor()
    await page.screenshot({ path })
  })
  console.log(path)
})

await Effect.runPromise(Effect.scoped(takePicture))
