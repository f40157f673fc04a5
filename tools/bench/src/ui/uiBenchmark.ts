/**
 * What the web page costs: the agent's processor time, the time to draw a large cluster, and the page's memory under
 * many events.
 */
import { readFileSync } from "node:fs"
import { setTimeout } from "node:timers/promises"
import { gzipSync } from "node:zlib"

import { markdownTable } from "@coterie/tools-trials/harness/table"
import { Effect } from "effect"
import type { Browser, Page } from "playwright-core"

import type { BenchmarkReport } from "../harness/BenchmarkReport.ts"
import { largeCluster } from "./largeCluster.ts"
import { launchBrowser } from "./launchBrowser.ts"
import { standIn } from "./standIn.ts"
import { startAgents } from "./startAgents.ts"

type Row = readonly [what: string, found: string]

/** Each window of processor time lasts `seconds`. */
export const uiBenchmark = (seconds: number): Promise<BenchmarkReport> =>
  Effect.gen(function* () {
    const agent = yield* startAgents
    const browser = yield* launchBrowser
    return yield* Effect.promise(async () => {
      const size = await sizeOfPage(agent.url)
      const drawing = await drawLargeCluster(browser, agent.url)
      const memory = await hourOfEvents(browser, agent.url)
      const { hiddenRequests, rows: cost } = await costForAgent(browser, agent, seconds)
      const rows = [size, ...cost, ...drawing, memory]
      return {
        tables: [markdownTable(["what", "measured"], rows)],
        data: { rows },
        broken: hiddenRequests > 0 ? [`a hidden tab sent ${hiddenRequests} requests`] : []
      }
    })
  }).pipe(Effect.scoped, Effect.runPromise)

const sizeOfPage = async (url: string): Promise<Row> => {
  const files = await Promise.all(
    ["ui", "ui/page.js", "ui/page.css"].map(async (path) => (await fetch(`${url}/${path}`)).text())
  )
  return ["the page, gzipped", `${Math.round(files.reduce((sum, text) => sum + gzipSync(text).length, 0) / 1000)} kB`]
}

/** User and system time of all threads, in ticks of 10 ms. */
const ticksOf = (pid: number): number => {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]?.split(" ") ?? []
  return Number(fields[11]) + Number(fields[12])
}

const costForAgent = async (browser: Browser, { pid, url }: { pid: number; url: string }, seconds: number) => {
  const percent = async () => {
    const before = ticksOf(pid)
    await setTimeout(seconds * 1000)
    return `${((ticksOf(pid) - before) / seconds).toFixed(1)} % of a core`
  }
  const without = await percent()
  await using page = await browser.newPage()
  await page.goto(`${url}/ui`)
  await page.getByText("Placement:").waitFor()
  const open = await percent()
  // A headless browser hides no tab, so the page is told what a browser would tell it.
  await page.evaluate(
    `Object.defineProperty(document, "hidden", { value: true }); document.dispatchEvent(new Event("visibilitychange"))`
  )
  await setTimeout(500)
  let hiddenRequests = 0
  page.on("request", () => (hiddenRequests += 1))
  const hidden = await percent()
  const rows: ReadonlyArray<Row> = [
    ["the agent without a page", without],
    ["the agent with an open page", open],
    ["the agent with a hidden tab", `${hidden}, ${hiddenRequests} requests`]
  ]
  return { rows, hiddenRequests }
}

/** Each view, and a text that appears once it has drawn its largest answer. */
const views = {
  overview: "1–6 of 1,000",
  network: "40 places",
  load: "10.0.0.24:4002",
  timeline: "1–14 of 20"
}

const drawLargeCluster = async (browser: Browser, url: string): Promise<ReadonlyArray<Row>> => {
  const read = async (name: string) => [name, await (await fetch(`${url}/v1/${name}`)).json()] as const
  const recorded = Object.fromEntries(await Promise.all(["status", "members", "store", "rtt"].map(read)))
  using server = await standIn(url, largeCluster(recorded as never))
  const rows: Array<Row> = []
  for (const [view, text] of Object.entries(views)) {
    await using page = await browser.newPage()
    await page.addInitScript(
      `longest = 0; new PerformanceObserver((list) => list.getEntries().forEach(({ duration }) => (longest = Math.max(longest, duration)))).observe({ type: "longtask" })`
    )
    const session = await page.context().newCDPSession(page)
    await session.send("Performance.enable", { timeDomain: "threadTicks" })
    await page.goto(`${server.url}/ui#${view}`)
    const drawn = await page.waitForFunction(`document.body.textContent.includes("${text}") && performance.now()`)
    const longest = await page.evaluate<number>("longest")
    const { metrics } = await session.send("Performance.getMetrics")
    const busy = 1000 * (metrics.find(({ name }) => name === "TaskDuration")?.value ?? Number.NaN)
    const task = longest === 0 ? "under 50" : Math.round(longest)
    rows.push([
      `${view} of the large cluster, from a cold start`,
      `${Math.round(Number(await drawn.jsonValue()))} ms (${Math.round(busy)} ms of processor time), longest task ${task} ms`
    ])
  }
  return rows
}

const heapOf = async (page: Page): Promise<string> => {
  const session = await page.context().newCDPSession(page)
  await session.send("HeapProfiler.collectGarbage")
  return `${((await session.send("Runtime.getHeapUsage")).usedSize / 1e6).toFixed(1)} MB`
}

/** The page's clock jumps ahead 20 s at a time, and each time the timeline draws the 2,000 events of that time. */
const hourOfEvents = async (browser: Browser, url: string): Promise<Row> => {
  using server = await standIn(url, {})
  await using page = await browser.newPage()
  await page.clock.install()
  await page.goto(`${server.url}/ui#timeline`)
  const heaps: Array<string> = []
  for (let step = 1; step <= 180; step += 1) {
    server.happen(2000)
    await page.clock.fastForward(20_000)
    while (!(await page.evaluate<boolean>(`document.body.textContent.includes("event ${2000 * step}")`)))
      await setTimeout(10)
    if (step % 60 === 0) heaps.push(await heapOf(page))
  }
  return ["heap after 20, 40 and 60 min of 100 events a second", heaps.join(", ")]
}
