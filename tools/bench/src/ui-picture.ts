/**
 * `npm run ui:picture`: takes the README's picture from `coterie dev`. It looks best with the font Inter installed
 * (Debian: fonts-inter).
 */
import { spawn } from "node:child_process"
import { createInterface } from "node:readline"
import { fileURLToPath } from "node:url"

import { bundleAgent } from "@coterie/tools-trials/harness/bundleAgent"
import { Effect } from "effect"

import { launchBrowser } from "./harness/launchBrowser.ts"

const path = fileURLToPath(new URL("../../../docs/images/page.png", import.meta.url))

const pageUrlIn = async (output: NodeJS.ReadableStream): Promise<string> => {
  for await (const line of createInterface({ input: output })) if (line.startsWith("page: ")) return line.slice(6)
  throw new Error("coterie dev ended before it printed its page")
}

const takePicture = Effect.gen(function* () {
  const program = yield* bundleAgent
  const browser = yield* launchBrowser
  const dev = yield* Effect.acquireRelease(
    Effect.sync(() => spawn(process.execPath, [program, "dev"], { stdio: ["pipe", "pipe", "inherit"] })),
    (child) => Effect.sync(() => child.kill())
  )
  yield* Effect.promise(async () => {
    const page = await browser.newPage({
      viewport: { width: 1200, height: 760 },
      deviceScaleFactor: 1.5,
      colorScheme: "dark"
    })
    await page.goto(await pageUrlIn(dev.stdout))
    dev.stdout.resume()
    await page.getByRole("button", { name: "Make leader: echo" }).waitFor({ timeout: 120_000 })
    // The chart is 20 s wide.
    await page.waitForTimeout(17_000)
    await page.getByText("The cluster is healthy").waitFor()
    await page.screenshot({ path })
  })
  console.log(path)
})

await Effect.runPromise(Effect.scoped(takePicture))
