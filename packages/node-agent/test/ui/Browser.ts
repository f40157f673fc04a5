/**
 * A real Chromium for the tests of the page. Every page fails its test if it throws or breaks its content security
 * policy.
 */
import { once } from "node:events"
import { createServer, type RequestListener } from "node:http"
import type { AddressInfo } from "node:net"

import { locate, requireEngine } from "@coterie/tools-engines"
import { afterAll, assert, onTestFinished } from "@effect/vitest"
import type { Browser, BrowserContextOptions, Locator, Page } from "playwright-core"

/** Whether there is a browser. */
export const { available: hasBrowser } = requireEngine("chromium", "the web page")

let launched: Promise<Browser> | undefined

const launch = async () =>
  (await import("playwright-core")).chromium.launch({
    executablePath: locate("chromium") ?? "",
    // Gives the tests' own servers names that are not this machine's.
    args: ["--host-resolver-rules=MAP *.test 127.0.0.1"]
  })

afterAll(async () => (await launched)?.close())

/** An empty tab of a browser profile of its own, until the test ends. */
export const newTab = async (options: BrowserContextOptions = {}): Promise<Page> => {
  const context = await (await (launched ??= launch())).newContext(options)
  context.setDefaultTimeout(60_000)
  const errors: Array<string> = []
  context.on("weberror", (error) => errors.push(String(error.error())))
  context.on("console", (message) => {
    if (/violates .* "default-src/.test(message.text())) errors.push(message.text())
  })
  onTestFinished(async () => {
    await context.close()
    assert.deepStrictEqual(errors, [])
  })
  return context.newPage()
}

/** A tab at this address. */
export const open = async (url: string, options?: BrowserContextOptions): Promise<Page> => {
  const page = await newTab(options)
  await page.goto(url)
  return page
}

/** Waits until the text is there. A failure shows what is there instead. */
export const sees = (within: Page | Locator, text: string | RegExp): Promise<void> =>
  within
    .getByText(text)
    .filter({ visible: true })
    .first()
    .waitFor()
    .catch(async () => {
      const page = "goto" in within ? within : within.page()
      throw new Error(`not within the timeout: no ${String(text)} in:\n${await page.locator("body").innerText()}`)
    })

/** The card with this title. */
export const card = (page: Page, title: string | RegExp): Locator =>
  page.locator("section").filter({ has: page.getByRole("heading", { name: title, exact: true }) })

/** Clicks the button with this name. */
export const click = (within: Page | Locator, name: string): Promise<void> =>
  within.getByRole("button", { name, exact: true }).click()

/** Opens a view. */
export const show = (page: Page, view: string): Promise<void> => page.getByRole("link", { name: view }).click()

/** Confirms the open dialog, and waits until the change is made. */
export const confirm = async (page: Page, verb: string): Promise<void> => {
  await click(page.getByRole("dialog"), verb)
  await page
    .getByRole("dialog")
    .waitFor({ state: "detached" })
    .catch(async () => assert.fail(await page.getByRole("dialog").innerText()))
}

/** Fails if axe finds anything in either theme, or if the page is wider than a phone. */
export const assertAccessible = async (page: Page): Promise<void> => {
  await page.evaluate((await import("axe-core")).default.source)
  const size = page.viewportSize() ?? assert.fail("no viewport")
  for (const [colorScheme, width] of [
    ["dark", 375],
    ["light", size.width]
  ] as const) {
    await page.emulateMedia({ colorScheme })
    await page.setViewportSize({ ...size, width })
    const found = await page.evaluate(`axe.run({ resultTypes: ["violations"] }).then(({ violations }) =>
      violations.flatMap(({ id, nodes }) => nodes.map((node) => id + " " + node.html + " " + node.failureSummary)))`)
    assert.deepStrictEqual(found, [], colorScheme)
    assert.isAtMost(await page.evaluate<number>("document.documentElement.scrollWidth"), width)
  }
}

/** Serves on a free port until the test ends, and returns the port. */
export const serve = async (listener: RequestListener): Promise<number> => {
  const server = createServer(listener)
  await once(server.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => server.close().closeAllConnections())
  return (server.address() as AddressInfo).port
}
