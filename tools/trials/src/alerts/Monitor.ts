/** A real Prometheus with the shipped rules, and what the trial asks it. */
import { httpAnswer, startPrometheus } from "@coterie/tools-engines"
import { Effect } from "effect"

import { panelQueries, type Scale, scaledRules } from "./shipped.ts"

/** What Prometheus knows of one cluster. */
export type Monitor = Effect.Success<ReturnType<typeof startMonitor>>

type Labels = Readonly<Record<string, string>>

const job = "trial"

/** Scrapes the targets until the scope closes. */
export const startMonitor = Effect.fnUntraced(function* (targets: ReadonlyArray<string>, scale: Scale) {
  const url = yield* startPrometheus({ job, targets, rules: scaledRules(scale) })
  const startedMillis = Date.now()

  /** The labels of each series that the query has returned at any time since then. */
  const series = async (query: string, sinceMillis?: number): Promise<ReadonlyArray<Labels>> => {
    const range = { start: String((sinceMillis ?? 0) / 1000), end: String(Date.now() / 1000), step: "1" }
    const path =
      sinceMillis === undefined
        ? `query?${new URLSearchParams({ query }).toString()}`
        : `query_range?${new URLSearchParams({ query, ...range }).toString()}`
    const { body, status } = await httpAnswer(`${url}/api/v1/${path}`, { timeoutMillis: 30_000 })
    if (status !== 200) throw new Error(`Prometheus refuses ${query}: ${body}`)
    const { data } = JSON.parse(body) as { data: { result: ReadonlyArray<{ metric: Labels }> } }
    return data.result.map(({ metric }) => metric)
  }

  return {
    /** The names of the alerts with these labels, now or at any time since then. */
    alerts: async (matchers: string, sinceMillis?: number) => [
      ...new Set((await series(`ALERTS{${matchers}}`, sinceMillis)).map(({ alertname = "" }) => alertname))
    ],
    /** Whether the last scrape of every target succeeded. */
    scrapesAll: async () => (await series("up == 1")).length === targets.length,
    /** The dashboard's queries that have returned a number since the start. */
    panelsWithData: async () => {
      const found = panelQueries.map(async ({ expr, name }) => {
        const query = expr.replaceAll("$job", job).replaceAll("$__rate_interval", "4s")
        // A comparison drops NaN, which a quantile of nothing is.
        return (await series(`(${query}) >= 0`, startedMillis)).length > 0 ? [name] : []
      })
      return (await Promise.all(found)).flat()
    }
  }
})
