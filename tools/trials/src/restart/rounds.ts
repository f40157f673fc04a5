/**
 * Three rounds under a writer: `coterie restart`, the same until it is killed, and the usual script. The first turn is
 * slow to catch up.
 */
import { askText, clientOf, type EngineNode, redisThrough, startWriter, version } from "@coterie/tools-engines"
import { type Duration, Effect, Fiber, Schedule } from "effect"

import { waitUntil } from "../harness/waiting.ts"
import type { Site } from "./Site.ts"

/** The demands that a round has broken. */
type Broken = ReadonlyArray<string>

/** Whether, within a minute, there comes a second in which every write succeeds. */
const serves = (site: Site): Effect.Effect<boolean> =>
  Effect.flatMap(startWriter(site.written), ({ stop }) => Effect.delay(stop, "1 second")).pipe(
    Effect.scoped,
    Effect.filterOrFail(({ acknowledged, failed }) => acknowledged >= 3 && failed === 0),
    Effect.retry(Schedule.upTo(Schedule.forever, { duration: "1 minute" })),
    Effect.isSuccess
  )

const underWriter = Effect.fnUntraced(function* (site: Site, round: Effect.Effect<Broken>) {
  const writer = yield* startWriter(site.written)
  if (!(yield* serves(site))) return yield* Effect.die("the cluster does not serve before the round")
  const [duration, broken] = yield* Effect.timed(round)
  // A gap counts only once a write has ended it.
  const isServing = yield* serves(site)
  const report = yield* writer.stop
  return {
    ...report,
    duration,
    /** Reads this round's writes back once more. */
    lostByNow: Effect.map(writer.stop, ({ lost }) => lost),
    broken: [
      ...broken,
      ...(isServing ? [] : ["the cluster does not serve"]),
      ...(report.lost === 0 ? [] : [`${report.lost} acknowledged writes are lost`]),
      ...(yield* site.cluster.damage ?? Effect.succeed([]))
    ]
  }
}, Effect.scoped)

/** What the writer saw in one round. */
export type RoundReport = Effect.Success<ReturnType<typeof underWriter>>

const leadersOf = ({ cluster: { nodes }, scenario: { kind } }: Site): Effect.Effect<ReadonlyArray<string>> =>
  Effect.map(
    Effect.filter(nodes, (node) => Effect.promise(() => clientOf(kind, 5000).leads(node))),
    (leaders) => leaders.map(({ id }) => id)
  )

/** Runs `coterie restart`, and serves its requests until it ends and no node is down. */
const runRestart = Effect.fnUntraced(function* (site: Site, killsAfter?: Duration.Duration) {
  const command = site.begin("restart", "--wait=1m", ...(site.scenario.flags ?? []), "--", ...site.command)
  const killing = yield* Effect.forkChild(
    killsAfter === undefined
      ? Effect.void
      : Effect.delay(
          Effect.sync(() => command.signal("SIGKILL")),
          killsAfter
        )
  )
  const served = [] as Array<string>
  const broken = [] as Array<string>
  for (;;) {
    yield* waitUntil("a request or the end", () => site.hasRequest() || command.exit !== undefined)
    if (!site.hasRequest()) break
    if (site.paused.size > 0) broken.push("a turn began while the slow node was behind")
    served.push(yield* site.serveRequest(served.length === 0))
  }
  yield* Fiber.interrupt(killing)
  yield* waitUntil("the slow node", () => site.paused.size === 0)
  const said = yield* command.ended
  console.error(said)
  return { said, served, broken }
})

/**
 * Each agent restarts with its node. Demands that each turn runs the command once, and that the leaders end where they
 * were.
 */
export const withCoterie = (site: Site) =>
  underWriter(
    site,
    Effect.gen(function* () {
      const before = yield* leadersOf(site)
      const { broken, said, served } = yield* runRestart(site)
      if (!said.startsWith("exit code 0") || said.includes("will pause"))
        return [...broken, `coterie restart ended with ${said}`]
      const after = yield* leadersOf(site)
      // The Sentinels choose the primary themselves.
      const isAsBefore = site.scenario.kind === "sentinel" ? after.length === 1 : String(after) === String(before)
      const isOnceEach = String(served.toSorted()) === String([...site.turns.keys()].toSorted())
      return [
        ...broken,
        ...(isOnceEach ? [] : [`the command ran for ${served.join(", ")}`]),
        ...(isAsBefore ? [] : [`the leaders were ${before.join(", ")}, and are ${after.join(", ")}`]),
        ...(yield* notUpgraded(site))
      ]
    })
  )

const send = redisThrough(({ ports }: EngineNode) => ({ host: "127.0.0.1", port: ports["client"] ?? 0 }), 5000)

/** The version that a server of NATS or Redis runs. */
const runningVersion = async (node: EngineNode): Promise<string | undefined> => {
  const { monitor } = node.ports
  const text = await (monitor === undefined ? send(node, "INFO") : askText(`http://127.0.0.1:${monitor}/varz`))
  return /(?:redis_version:|"version":\s*")([\d.]+)/.exec(text)?.[1]
}

const notUpgraded = ({ cluster, scenario }: Site): Effect.Effect<Broken> =>
  scenario.upgradesFrom === undefined
    ? Effect.succeed([])
    : Effect.map(
        Effect.promise(() => Promise.all(cluster.nodes.map(runningVersion))),
        (all) => (all.every((one) => one === version(scenario.engine)) ? [] : [`the nodes run ${all.join(", ")}`])
      )

/** Kills the command line with SIGKILL after this time. */
export const untilKilled = (site: Site, after: Duration.Duration) =>
  underWriter(
    site,
    Effect.map(runRestart(site, after), ({ broken, said }) =>
      said.startsWith("signal SIGKILL") ? broken : [...broken, `it ended before the kill, with ${said}`]
    )
  )

/** Restart, wait for the port, next. */
export const withScript = (site: Site) =>
  underWriter(
    site,
    Effect.as(
      Effect.forEach(site.turns.values(), (nodes, index) => site.restart(nodes, index === 0)),
      []
    )
  )
