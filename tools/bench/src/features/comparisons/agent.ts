/** The usual commands and routes, with three agents beside three NATS servers that have N replicated streams. */
import { strictEqual } from "node:assert"

import { locate, startNatsCluster } from "@coterie/tools-engines"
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
  return { endpoint, engine: cluster.nodes[0]?.url ?? "", monitors: cluster.monitorUrls, askedAtMillis: 0 }
})

type Fleet = Effect.Success<ReturnType<typeof startFleet>>

const get = (url: string) =>
  Effect.promise(async () => {
    const response = await fetch(url)
    await response.arrayBuffer()
    strictEqual(response.status, 200, `${url} responded with ${response.status}`)
  })

/** Prints the servers' own reports, as an operator's script would. */
const printReports = `for (const url of process.argv.slice(1)) http.get(url, async (response) => {
  console.log(JSON.stringify(await require("node:stream/consumers").json(response), null, 2))
})`

/** The reports of NATS that answer the same question, and whether every server must be asked. */
interface Reports {
  readonly paths: ReadonlyArray<string>
  readonly of: "one NATS server" | "each NATS server"
}

const ofOne = (path: string): Reports => ({ paths: [path], of: "one NATS server" })
/** Only a stream's leader knows how far its replicas are. */
const replicas: Reports = { paths: ["/jsz?streams=true"], of: "each NATS server" }
const health: Reports = { ...replicas, paths: ["/healthz", ...replicas.paths] }

const nameOf = ({ of, paths }: Reports): string => `${paths.map((path) => `\`${path}\``).join(" and ")} of ${of}`

const urlsOf = ({ of, paths }: Reports, { monitors }: Fleet): ReadonlyArray<string> =>
  monitors.slice(0, of === "one NATS server" ? 1 : undefined).flatMap((url) => paths.map((path) => url + path))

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

  const command = (name: string, sample: Sample, reports: Reports): Comparison => ({
    task: "time of a command beside N streams",
    size: streams,
    ours: { [`command: \`${name}\``]: sample },
    peer: {
      name: `Node printing ${nameOf(reports)}`,
      sample: at((fleet) => timeProgram(process.execPath, ["--eval", printReports, ...urlsOf(reports, fleet)]))
    }
  })
  /** A route that people ask rarely is timed with a fresh reading, and one that programs poll in a loop. */
  const route = (path: string, reports: Reports, use: "rare" | "polled"): Comparison => {
    const sampleOf = (urls: (fleet: Fleet) => ReadonlyArray<string>) =>
      (use === "rare" ? afresh : at)((fleet) =>
        (use === "rare" ? timeOnce : timeOften)(Effect.forEach(urls(fleet), get, { concurrency: "unbounded" }))
      )
    return {
      task: `time of a ${use === "rare" ? "fresh" : "repeated"} request beside N streams`,
      size: streams,
      ours: { [`HTTP: \`${path}\``]: sampleOf(({ endpoint }) => [`http://${endpoint}${path}`]) },
      peer: { name: nameOf(reports), sample: sampleOf((fleet) => urlsOf(reports, fleet)) }
    }
  }
  return {
    help: {
      task: "time of a command",
      ours: { "command: `--help`": () => coterie("--help") },
      peer: { name: "`etcdctl --help`", sample: () => timeProgram(locate("etcdctl") ?? "etcdctl", ["--help"]) }
    },
    check: command(
      "check",
      at(({ engine }) => coterie("check", engine)),
      health
    ),
    status: command("status", ask("status"), health),
    engine: command("engine", ask("engine"), health),
    groups: command("groups", ask("groups"), replicas),
    "ok-to-stop": command("ok-to-stop", ask("ok-to-stop", "n2"), health),
    members: command("members", ask("members"), ofOne("/routez")),
    leader: command("leader", ask("leader"), ofOne("/jsz")),
    "get-status": route("/v1/status", health, "rare"),
    "get-groups": route("/v1/groups", replicas, "rare"),
    "get-members": route("/v1/members", ofOne("/routez"), "polled"),
    "get-metrics": route("/metrics", ofOne("/jsz?streams=true"), "polled"),
    "get-ready": route("/health/ready", ofOne("/healthz?js-server-only=true"), "polled")
  }
})
