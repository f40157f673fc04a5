/** `coterie agent`: runs until it is asked to stop, then drains and ends with exit code 0. */
import { Membership } from "@coterie/membership"
import { Context, Duration, Effect, Exit, Layer, Queue, Result, Scope } from "effect"

import { ApiServer } from "../api/ApiServer.ts"
import { CliFailure, configFailure, exitCode } from "../cli/exit.ts"
import { StopSignal } from "../cli/StopSignal.ts"
import { insecureNotices } from "../config/checks/insecureNotices.ts"
import type { ConfigSources } from "../config/loadConfig.ts"
import type { RuntimeConfig } from "../config/runtimeConfig.ts"
import { pathKey } from "../config/sources/SourceTree.ts"
import { hasVote } from "../config/voters.ts"
import type { Feature } from "../Feature.ts"
import { Health } from "../Health.ts"
import { PeerNetwork } from "../peers/PeerNetwork.ts"
import { ProgramVersion } from "../version.ts"
import { drain, isLoneOnLoopback } from "./drain.ts"
import { AgentElection } from "./election/AgentElection.ts"
import type { EventLog } from "./events/EventLog.ts"
import { jsonLogs } from "./logging/jsonLogs.ts"
import { reloadAndReport } from "./reload/handlers.ts"
import { makeReloader } from "./reload/makeReloader.ts"
import { Reloader } from "./reload/Reloader.ts"
import { agentLayer } from "./startAgent.ts"
import { Status } from "./status/Status.ts"
import { awaitBreakdown } from "./watchLoops.ts"

/**
 * Runs an agent. Fails with exit code 9 for a wrong configuration, and with 1 when it cannot start or loses one of its
 * loops.
 */
export const runAgent = Effect.fnUntraced(function* (
  features: ReadonlyArray<Feature>,
  sources: ConfigSources,
  version: string
) {
  const nextHangUp = yield* listenForHangUps
  const { config, origins, reloader } = yield* makeReloader(features, sources).pipe(
    Effect.catch(({ problems }) => configFailure(problems))
  )
  const reloadOnHangUps = Effect.forever(Effect.andThen(nextHangUp, Effect.ignore(reloadAndReport(reloader))))
  const isDelayChosen = origins.has(pathKey(["drain", "readinessDelay"]))
  yield* run(features, config, { isDelayChosen, reloadOnHangUps }).pipe(
    Effect.provide(jsonLogs(config)),
    Effect.provideService(Reloader, reloader),
    Effect.provideService(ProgramVersion, version),
    // The daemon exports no traces.
    Effect.withTracerEnabled(false)
  )
}, Effect.scoped)

const run = Effect.fnUntraced(function* (
  features: ReadonlyArray<Feature>,
  config: RuntimeConfig,
  {
    isDelayChosen,
    reloadOnHangUps
  }: { readonly isDelayChosen: boolean; readonly reloadOnHangUps: Effect.Effect<never, never, EventLog> }
) {
  const stop = yield* StopSignal
  const stopAsked = yield* stop.claim
  const scope = yield* Scope.make()
  const agent = yield* Layer.buildWithScope(agentLayer(features, config, {}), scope).pipe(
    Effect.mapError((error) => new CliFailure({ code: exitCode.internal, detail: error.message }))
  )
  yield* sayStarted.pipe(Effect.provide(agent))
  // Only now has every feature registered its part. A SIGHUP that came during the start has waited.
  yield* reloadOnHangUps.pipe(Effect.provide(agent), Effect.forkIn(scope))
  const health = Context.get(agent, Health)
  const close = Effect.andThen(health.stop, Scope.close(scope, Exit.void))
  const cause = Effect.raceFirst(
    Effect.map(stopAsked, (signal) => ({ signal })),
    Effect.map(health.stopRequested, (reason) => ({ reason }))
  )
  const end = yield* Effect.raceFirst(
    Effect.map(cause, Result.succeed),
    Effect.map(awaitBreakdown(health), Result.fail)
  )
  yield* stop.endWithin(Duration.toMillis(config.drain.deadline), exitCode.internal)
  if (Result.isFailure(end)) {
    // No drain: it needs the loops, and the engine is not at fault.
    const detail = `the agent is stopping and must be restarted: ${end.failure}`
    yield* Effect.logError(detail, { event: "agent.failed" })
    yield* close
    return yield* new CliFailure({ code: exitCode.internal, detail })
  }
  yield* Effect.logInfo("stopping", { event: "agent.stopping", ...end.success })
  const neighbours = { agents: Context.get(agent, PeerNetwork).agents, membership: Context.get(agent, Membership) }
  if (!isDelayChosen && (yield* isLoneOnLoopback(neighbours))) yield* health.skipReadinessDelay
  yield* drain.pipe(Effect.provide(agent))
  yield* close
  yield* Effect.logInfo("stopped", { event: "agent.stopped" })
})

const sayStarted = Effect.gen(function* () {
  const config = (yield* PeerNetwork).agents.config()
  const { election } = yield* AgentElection
  const { url } = yield* ApiServer
  yield* Effect.logInfo("started", {
    event: "agent.started",
    version: yield* ProgramVersion,
    api: url,
    membership: config.membership.mode,
    peers: config.membership.peers.length,
    election: election === undefined ? "none" : config.election.strategy,
    votes: election !== undefined && hasVote(config),
    ...(yield* (yield* Status).startFields)
  })
  yield* Effect.forEach(insecureNotices(config), ({ event, notice }) => Effect.logWarning(notice, { event }))
})

/**
 * Listens for SIGHUP until the scope closes. The effect waits for the next one; several that came meanwhile count as
 * one.
 */
const listenForHangUps = Effect.gen(function* () {
  const received = yield* Queue.sliding<void>(1)
  const onSignal = () => void Queue.offerUnsafe(received, undefined)
  yield* Effect.acquireRelease(
    Effect.sync(() => process.on("SIGHUP", onSignal)),
    () => Effect.sync(() => process.off("SIGHUP", onSignal))
  )
  return received
}).pipe(Effect.map(Queue.take))
