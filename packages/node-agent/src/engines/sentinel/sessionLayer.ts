/** The session with servers and their Sentinels. It connects at its first use. */
import type { EngineReading } from "@coterie/election"
import { Duration, Effect, Schema } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { hostOf } from "../../core/hostOf.ts"
import { noServer, serverLabel } from "../../core/labels.ts"
import { namesOf } from "../core/agentsBeside.ts"
import type { OpenOptions } from "../EngineKind.ts"
import type { EngineNodes, EngineProblem, EngineSession } from "../EngineSession.ts"
import { problemOf, valkeyConnection } from "../valkey/connection.ts"
import type { SentinelConfig } from "./config.ts"
import { makeSentinelDriver, SentinelInspection, sentinelReading } from "./driver/sentinel.ts"

/** A server takes up to 2 s to show its Sentinels. */
const inspectTimeout = Duration.seconds(5)

const connect = Effect.fnUntraced(function* (engine: SentinelConfig, key: string, timeout?: Duration.Duration) {
  const connection = yield* valkeyConnection(engine, key)
  const { password, username } = engine.system ?? {}
  const sentinelLogin = password && { password, ...(username !== undefined && { username }) }
  const driver = yield* Effect.mapError(
    makeSentinelDriver({ ...connection, sentinelLogin, ...(timeout && { timeout }) }),
    ({ message }) => new AgentFailed({ key, detail: message })
  )
  return { driver, address: connection.nodes[0] ?? "" }
})

/** Undefined if the server does not tell, unless the operator has given a login that only Sentinels take. */
export const isOutsideCluster = (
  engine: SentinelConfig,
  timeout: Duration.Duration
): Effect.Effect<boolean | undefined> =>
  connect(engine, "backend", timeout).pipe(
    Effect.flatMap(({ address, driver }) => driver.isCluster(address)),
    Effect.match({ onSuccess: (isCluster) => !isCluster, onFailure: () => engine.system && true }),
    Effect.scoped
  )

/** Fails with `AgentFailed` when a file cannot be read. */
export const open = Effect.fnUntraced(function* (engine: SentinelConfig, key: string, { lookTimeout }: OpenOptions) {
  const { address, driver } = yield* connect(engine, key, lookTimeout)
  const inspect: EngineSession["inspect"] = Effect.fnUntraced(function* ({ onAnswers, readsData, timeout }) {
    const inspection = yield* Effect.mapError(driver.inspect(timeout, readsData), problemOf)
    onAnswers?.(Schema.encodeSync(Schema.toCodecJson(SentinelInspection))(inspection))
    const { servers } = inspection
    // A Sentinel may answer without the login that all its servers demand.
    if (servers.length > 0 && servers.every(({ failure }) => failure?.detail.startsWith("NOAUTH") === true))
      return yield* Effect.fail({ kind: "Unauthorized", detail: "the servers require authentication" })
    return sentinelReading(inspection)
  })
  const session: EngineSession = {
    inspect,
    inspectTimeout,
    nodes: inspect({ timeout: inspectTimeout }).pipe(
      Effect.tap(requireLogin),
      Effect.map((reading) => nodesIn(reading, engine.url, address))
    ),
    showsAgents: driver.showsAgents,
    restartObstacle: driver.unrest.pipe(Effect.catch(({ message }) => Effect.succeed(message))),
    handOver: {
      choosesSuccessor: true,
      // The reading names the unread facts already.
      check: ({ acceptsUnchecked, group: { leader = "", name }, ignored }) =>
        Effect.as(driver.checkHandOver(name, leader, { acceptsUnchecked, ignored }), []),
      run: Effect.fnUntraced(function* ({
        acceptsUnchecked,
        group: { leader = "", name },
        ignored,
        warn = Effect.logWarning
      }) {
        const done = yield* driver.handOver(name, leader, { acceptsUnchecked, ignored })
        for (const warning of done.warnings) yield* warn(warning)
        return done.leader
      })
    },
    removal: Effect.succeed({
      resolve: ({ labels }) => (labels?.[serverLabel] === noServer ? Effect.undefined : Effect.fail(noRemoval)),
      step: () => Effect.die(noRemoval.problem)
    })
  }
  return session
})

const noRemoval = {
  problem: "Coterie neither replaces nor removes a server outside a Cluster, or a Sentinel",
  remedy: "stop it when coterie ok-to-stop agrees, and then run SENTINEL RESET on each Sentinel, 30 s apart"
}

/** A Sentinel may answer without the login that its servers demand. */
const requireLogin = ({ members }: EngineReading): Effect.Effect<void, EngineProblem> => {
  const silence = members.find((member) => member.silence?.cause === "login")?.silence
  return silence === undefined ? Effect.void : Effect.fail({ kind: "Unauthorized", detail: silence.detail })
}

/** Each server gets an agent. So does a Sentinel on a host without a server, because the agents need a majority too. */
const nodesIn = ({ groups, members }: EngineReading, url: string, address: string): EngineNodes => {
  const servers = groups.flatMap(({ copies, rule }) => (rule === "vote" ? [] : copies.map(({ member }) => member)))
  const hosts = new Set(servers.map(hostOf))
  return {
    nodes: members
      .filter(({ name }) => servers.includes(name) || !hosts.has(hostOf(name)))
      .map(({ name }) => ({ name, url: `${url.split("://")[0]}://${name}` })),
    self: members.find((member) => namesOf(member).includes(address))?.name
  }
}
