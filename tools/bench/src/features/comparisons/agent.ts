/** The usual commands and routes, with three agents beside three NATS servers that have N replicated streams. */
import { strictEqual } from "node:assert"

import { startNatsCluster } from "@coterie/tools-engines"
import { Effect } from "effect"

import { createStreams, freshMillis, startAgents, untilAbove } from "../../scale/axes/natsFleet.ts"
import { type Comparison, type Feature, type Input, type Sample, sizesOf } from "../Comparison.ts"
import { coterieCommand } from "../coterieCommand.ts"
import { timeOften, timeOnce, timeProgram } from "../timing.ts"

const streams = 10

const startFleet = Effect.fnUntraced(function* (size: number) {
  const cluster = yield* startNatsCluster()
  yield* createStreams(cluster, size)
  const agents = yield* startAgents(cluster, {})
  for (const agent of agents) yield* untilAbove(agent, "locality_decisions_total", size)
  const { endpoint } = yield* Effect.fromNullishOr(agents[0])
  return { endpoint, engine: cluster.nodes[0]?.url ?? "", monitor: cluster.monitorUrls[0] ?? "", askedAtMillis: 0 }
})

type Fleet = Effect.Success<ReturnType<typeof startFleet>>

const get = (url: string) =>
  Effect.promise(async () => {
    const response = await fetch(url)
    await response.arrayBuffer()
    strictEqual(response.status, 200, `${url} responded with ${response.status}`)
  })

/** The least that a command in Node can do: it prints the engine's own report. */
const printReport = `http.get(process.argv[1], async (response) => {
  console.log(JSON.stringify(await require("node:stream/consumers").json(response), null, 2))
})`

const streamReport = "/jsz?streams=true"

export const feature: Feature = Effect.gen(function* () {
  const coterie = yield* coterieCommand
  const sizes = sizesOf(streams)
  const fleets = yield* Effect.forEach(sizes, startFleet, { concurrency: 2 })

  const at =
    (time: (fleet: Fleet) => Effect.Effect<number>) =>
    ({ size }: Input) =>
      Effect.flatMap(Effect.fromNullishOr(fleets[sizes.indexOf(size)]), time)
  const afresh = (time: (fleet: Fleet) => Effect.Effect<number>): Sample =>
    at((fleet) =>
      Effect.delay(time(fleet), Math.max(0, fleet.askedAtMillis + freshMillis - performance.now())).pipe(
        Effect.tap(() => Effect.sync(() => (fleet.askedAtMillis = performance.now())))
      )
    )
  const ask = (...words: ReadonlyArray<string>) => afresh(({ endpoint }) => coterie(...words, `--endpoint=${endpoint}`))

  const command = (name: string, sample: Sample, report: string): Comparison => ({
    task: "time of a command beside N streams",
    size: streams,
    ours: { [`command: \`${name}\``]: sample },
    peer: {
      name: `Node printing \`${report}\` of one NATS server`,
      sample: at(({ monitor }) => timeProgram(process.execPath, ["--eval", printReport, monitor + report]))
    }
  })
  /** A route that people ask rarely is timed with a fresh reading, and one that programs poll in a loop. */
  const route = (path: string, report: string, use: "rare" | "polled"): Comparison => {
    const sampleOf = (urlOf: (fleet: Fleet) => string) => (fleet: Fleet) =>
      (use === "rare" ? timeOnce : timeOften)(get(urlOf(fleet)))
    return {
      task: `time of a ${use === "rare" ? "fresh" : "repeated"} request beside N streams`,
      size: streams,
      ours: {
        [`HTTP: \`${path}\``]: (use === "rare" ? afresh : at)(sampleOf(({ endpoint }) => `http://${endpoint}${path}`))
      },
      peer: { name: `\`${report}\` of one NATS server`, sample: at(sampleOf(({ monitor }) => monitor + report)) }
    }
  }
  return {
    help: {
      task: "time of a command",
      ours: { "command: `--help`": () => coterie("--help") },
      peer: { name: "Node alone", sample: () => timeProgram(process.execPath, ["--eval", ""]) }
    },
    check: command(
      "check",
      at(({ engine }) => coterie("check", engine)),
      streamReport
    ),
    status: command("status", ask("status"), streamReport),
    engine: command("engine", ask("engine"), streamReport),
    groups: command("groups", ask("groups"), streamReport),
    "ok-to-stop": command("ok-to-stop", ask("ok-to-stop", "n2"), streamReport),
    members: command("members", ask("members"), "/routez"),
    leader: command("leader", ask("leader"), "/jsz"),
    "get-status": route("/v1/status", streamReport, "rare"),
    "get-groups": route("/v1/groups", streamReport, "rare"),
    "get-members": route("/v1/members", "/routez", "polled"),
    "get-metrics": route("/metrics", streamReport, "polled"),
    "get-ready": route("/health/ready", "/healthz?js-server-only=true", "polled")
  }
})
