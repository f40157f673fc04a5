/** Three rounds under a writer: plain hand-overs, `coterie restart`, and the usual script. The first node of a restart is slow to catch up. */
import { startWriter } from "@coterie/tools-engines"
import { Effect, Fiber } from "effect"

import type { Site } from "./Site.ts"

const underWriter = Effect.fnUntraced(function* (site: Site, round: Effect.Effect<void>) {
  const writer = yield* startWriter(site.written)
  const startedMillis = performance.now()
  yield* round
  const seconds = (performance.now() - startedMillis) / 1000
  // A gap counts only once a write has ended it.
  yield* Effect.andThen(site.untilWell, Effect.sleep("500 millis"))
  return { seconds, ...(yield* writer.stop) }
}, Effect.scoped)

/** What the writer saw in one round. */
export type RoundReport = Effect.Success<ReturnType<typeof underWriter>>

/** Hands each group over as an operator would, and restarts nothing. */
export const handOvers = (site: Site) => {
  const { engine } = site.written
  const group = engine === "nats" ? "stream/WRITES" : "default"
  const moves =
    engine === "valkey"
      ? ["0-5460", "5461-10922", "10923-16383"].map((shard, index) => [
          "leader",
          shard,
          "--transfer",
          `n${index + 4}`
        ])
      : ["n1", "n2", "n3"].map((to) => ["leader", group, "--transfer", to])
  const move = (words: ReadonlyArray<string>) =>
    Effect.suspend(() => site.begin(...words).ended).pipe(
      Effect.delay("1 second"),
      Effect.filterOrFail(
        (said) => said.startsWith("exit code 0") || said.includes("already"),
        (said) => said
      ),
      Effect.retry({ times: 20 }),
      Effect.orDie
    )
  return underWriter(site, Effect.forEach(moves, move, { discard: true }))
}

/** Each agent restarts with its node. Dies unless every node restarts once, none while it leads, and none while the slow one is behind. */
export const withCoterie = (site: Site) =>
  underWriter(
    site,
    Effect.gen(function* () {
      const { ended } = site.begin("restart", "--wait=2m", "--", ...site.command)
      const restarted: Array<string> = []
      const serve = Effect.gen(function* () {
        if (site.paused() !== undefined)
          return yield* Effect.die("a node was restarted while the slow one was behind")
        restarted.push((yield* site.serveRequest(restarted.length === 0)).id)
      })
      const serving = yield* Effect.forkChild(Effect.forever(Effect.andThen(site.nextRequest, serve)))
      const said = yield* Effect.raceFirst(ended, Fiber.join(serving))
      console.error(said)
      const isComplete = String(restarted.toSorted()) === String(site.nodes.map(({ id }) => id))
      if (!said.startsWith("exit code 0") || !isComplete || said.includes("will pause"))
        return yield* Effect.die(`restarted: ${restarted.join(", ")}; coterie restart ended with ${said}`)
    })
  )

/** Restart, wait for the port, next. */
export const withScript = (site: Site) =>
  underWriter(
    site,
    Effect.forEach(site.nodes, (node, index) => site.restart(node, index === 0), { discard: true })
  )
