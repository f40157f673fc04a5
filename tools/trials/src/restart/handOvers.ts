/**
 * Handovers under Sentinel while two real clients write: Coterie's, also in bad conditions, and a plain `SENTINEL
 * FAILOVER`.
 */
import { readFileSync } from "node:fs"

import { type RedisSetup, type RedisSetupOptions, startRedisSetup, version } from "@coterie/tools-engines"
import { Effect, Schedule, type Scope } from "effect"

import { makeLauncher } from "../harness/Launcher.ts"
import { waitUntil } from "../harness/waiting.ts"
import { sentinelClients, writesIn } from "./sentinelClients.ts"

const downAfterMillis = 5000

type Roles = Effect.Success<ReturnType<RedisSetup["settled"]>>

const setDownAfter = ({ sentinels }: RedisSetup, millis: number) =>
  Effect.forEach(sentinels, ({ command }) =>
    command("SENTINEL", "SET", "main", "down-after-milliseconds", String(millis))
  )

/** Each lasts until its scope closes. */
const conditions = {
  healthy: () => Effect.void,
  // A paused replica still answers, but applies nothing that its primary sends.
  "a lagging replica": (_, { replicas }) =>
    Effect.forEach(replicas.slice(0, 1), ({ command }) =>
      Effect.acquireRelease(command("CLIENT", "PAUSE", "60000", "WRITE"), () => command("CLIENT", "UNPAUSE"))
    ),
  "a dead Sentinel": ({ sentinels }) =>
    Effect.forEach(sentinels.slice(0, 1), ({ node }) =>
      Effect.acquireRelease(node.kill, () => Effect.orDie(node.restart))
    ),
  "a down-after of 1 s": (setup) =>
    Effect.acquireRelease(setDownAfter(setup, 1000), () => setDownAfter(setup, downAfterMillis))
} satisfies Record<string, (setup: RedisSetup, roles: Roles) => Effect.Effect<unknown, never, Scope.Scope>>

type Condition = keyof typeof conditions

/** Of twenty handovers, six are in a bad condition. */
const conditionAt = (index: number): Condition => {
  const bad = ["a lagging replica", "a dead Sentinel", "a down-after of 1 s"] as const
  return (index % 3 === 2 ? bad[Math.floor(index / 3) % 3] : undefined) ?? "healthy"
}

/** What one handover has cost. */
export interface HandOverReport {
  readonly server: string
  readonly how: "`SENTINEL FAILOVER`" | "Coterie"
  readonly condition: Condition
  readonly hasMoved: boolean
  /** Promotions beyond the one that was asked for. */
  readonly unasked: number
  readonly clients: ReadonlyArray<{
    readonly name: string
    readonly acknowledged: number
    readonly lost: number
    readonly pauseMillis: number
  }>
}

/**
 * Starts a primary with two replicas and three Sentinels, and reports each handover. `program` is the bundled
 * `coterie`. It hands over `count` times, and a plain `SENTINEL FAILOVER` follows for every six of those.
 */
export const tryHandOvers = Effect.fnUntraced(function* (
  program: string,
  engine: RedisSetupOptions["engine"],
  count: number
) {
  const setup = yield* startRedisSetup({ engine, topology: "sentinel", downAfterMillis })
  const launcher = yield* makeLauncher(program, setup.directory)
  const server = `${engine.replace(/\d$/, "")} ${version(engine)}`
  const clients = sentinelClients()
  const ports = setup.sentinels.map(({ node }) => String(node.ports["client"]))
  const coterie = (words: ReadonlyArray<string>) => launcher.run(words).ended
  let promotionsSeen = 0

  const round = Effect.fnUntraced(function* (how: HandOverReport["how"], condition: Condition) {
    const before = yield* setup.settled("any")
    yield* before.primary.command("DEL", ...clients.keys())
    const writers = [...clients].map(([name, words]) => ({
      name,
      run: launcher.spawn(name, [...words, ...ports])
    }))
    const moreWrites = Effect.forEach(writers, ({ name, run: { printed } }) =>
      Effect.suspend(() => {
        const { length } = printed()
        return waitUntil(`writes of ${name}`, () => printed().length > length + 300)
      })
    )
    yield* moreWrites
    const said = yield* Effect.scoped(
      Effect.andThen(
        conditions[condition](setup, before),
        how === "Coterie" ? transfer(coterie, before, condition) : failOver(setup)
      )
    )
    const isAsked = !said.startsWith("exit code 5")
    if (how !== "Coterie") yield* waitUntil("the promotion", () => promotionsIn(setup) > promotionsSeen)
    const { primary } = yield* setup.settled("any")
    yield* moreWrites
    yield* Effect.forEach(writers, ({ run }) => Effect.promise(() => run.kill()))
    const unasked = Math.max(0, promotionsIn(setup) - promotionsSeen - (isAsked ? 1 : 0))
    promotionsSeen = promotionsIn(setup)
    const written = yield* Effect.forEach(writers, ({ name, run }) => readBack(primary, name, run.printed()))
    const report: HandOverReport = {
      server,
      how,
      condition,
      hasMoved: primary !== before.primary,
      unasked,
      clients: written
    }
    console.error(`${JSON.stringify(report)}\n${said}`)
    return report
  })

  const ours = yield* Effect.forEach(Array.from({ length: count }), (_, index) => round("Coterie", conditionAt(index)))
  return [...(yield* Effect.replicateEffect(round("`SENTINEL FAILOVER`", "healthy"), Math.floor(count / 6))), ...ours]
}, Effect.scoped)

/** The Sentinels need some seconds to see the last handover, so a refusal in a healthy cluster is tried again. */
const transfer = (
  coterie: (words: ReadonlyArray<string>) => Effect.Effect<string>,
  { primary, replicas }: Roles,
  condition: Condition
) =>
  Effect.suspend(() => {
    const to = new URL(replicas.at(-1)?.node.url ?? "").host
    const words = ["leader", "main", "--transfer", to, "--engine", primary.node.url]
    return coterie(words)
  }).pipe(
    Effect.repeat({
      while: (said) => condition === "healthy" && said.startsWith("exit code 5"),
      schedule: Schedule.passthrough(Schedule.upTo(Schedule.spaced("2 seconds"), { duration: "30 seconds" }))
    })
  )

const failOver = ({ sentinels }: RedisSetup) =>
  Effect.forEach(sentinels.slice(0, 1), ({ command }) => command("SENTINEL", "FAILOVER", "main")).pipe(
    Effect.sandbox,
    Effect.retry(Schedule.upTo(Schedule.spaced("1 second"), { duration: "30 seconds" })),
    Effect.orDie,
    Effect.map(String)
  )

/** Only the Sentinel that runs a failover logs this. */
const promotionsIn = ({ sentinels }: RedisSetup): number =>
  sentinels.flatMap(({ node }) => readFileSync(node.logPath, "utf8").match(/\+promoted-slave/g) ?? []).length

const readBack = (primary: Roles["primary"], name: string, printed: string) =>
  Effect.map(primary.command("SMEMBERS", name), (members) => {
    const found = new Set(members as ReadonlyArray<string>)
    const { pauseMillis, values } = writesIn(printed)
    return {
      name,
      acknowledged: values.length,
      lost: values.filter((value) => !found.has(value)).length,
      pauseMillis
    }
  })

/** The demands that this handover has broken. In a bad condition, Coterie may refuse. */
export const brokenBy = ({
  clients,
  condition,
  hasMoved,
  how,
  server,
  unasked
}: HandOverReport): ReadonlyArray<string> =>
  how !== "Coterie"
    ? []
    : [
        ...clients.flatMap(({ lost, name }) => (lost === 0 ? [] : [`${lost} writes of ${name} are lost`])),
        ...(unasked === 0 ? [] : ["a failover came that nobody had asked for"]),
        ...(hasMoved || condition !== "healthy" ? [] : ["the primary has not moved"])
      ].map((text) => `${server}, ${condition}: ${text}`)
