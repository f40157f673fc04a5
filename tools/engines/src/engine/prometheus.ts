/** Starts Prometheus with given rules and targets. */
import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { Effect, type Scope } from "effect"

import type { EngineStartError } from "../EngineError.ts"
import { freePorts } from "../freePorts.ts"
import { httpAnswer } from "../httpAnswer.ts"
import { launchCluster } from "../launchCluster.ts"

/** What Prometheus scrapes and evaluates, every second. */
export interface PrometheusOptions {
  readonly job: string
  /** Each as `host:port`. */
  readonly targets: ReadonlyArray<string>
  /** The text of a rule file. */
  readonly rules: string
}

/** Starts Prometheus on loopback, waits until it takes queries, and answers its URL. Ends with the scope. */
export const startPrometheus = ({
  job,
  rules,
  targets
}: PrometheusOptions): Effect.Effect<string, EngineStartError, Scope.Scope> =>
  launchCluster("prometheus", { startTimeoutMillis: 120_000 }, async ({ directory, program }) => {
    const [port = 0] = await freePorts(1)
    const url = `http://127.0.0.1:${port}`
    const configuration = {
      global: { scrape_interval: "1s", evaluation_interval: "1s" },
      rule_files: ["rules.yml"],
      scrape_configs: [{ job_name: job, static_configs: [{ targets }] }]
    }
    writeFileSync(join(directory, "rules.yml"), rules)
    writeFileSync(join(directory, "prometheus.yml"), JSON.stringify(configuration))
    const command = [
      program,
      `--config.file=${join(directory, "prometheus.yml")}`,
      `--storage.tsdb.path=${join(directory, "data")}`,
      `--web.listen-address=127.0.0.1:${port}`
    ] as const
    const ready = async () => ((await httpAnswer(`${url}/-/ready`)).status === 200 ? undefined : "not ready")
    return { nodes: [{ id: "prometheus", url, ports: { client: port }, process: { command }, ready }] }
  }).pipe(Effect.map(({ nodes }) => nodes[0]?.node.url ?? ""))
