/**
 * Probes and drain.
 *
 * A probe answers from memory; its status code is the answer, the body says why.
 */
import { Membership } from "@coterie/membership"
import { Duration, Effect } from "effect"
import { HttpServerResponse } from "effect/http"

import { serve, servePlain } from "../../api/Routes.ts"
import { type DrainState, Health } from "../../Health.ts"
import { isUnlisted } from "../../peers/agents/keepList.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { HealthGroup } from "./api.ts"
import type { Check, DrainReport, HealthReport } from "./responses.ts"

const answer = (report: HealthReport) =>
  HttpServerResponse.jsonUnsafe(report, {
    status: report.status === "ok" ? 200 : 503,
    headers: { "cache-control": "no-store" }
  })

const failedUnless = (checks: ReadonlyArray<Check>): HealthReport => ({
  status: checks.every(({ ok }) => ok) ? "ok" : "failed",
  checks
})

/** The probes of this node. */
const makeProbes = Effect.gen(function* () {
  const health = yield* Health
  const membership = yield* Membership
  const { agents } = yield* PeerNetwork
  const startup = Effect.map(health.startup, (phase): HealthReport => {
    const checks = [{ name: "startup", ok: phase === undefined }]
    return phase === undefined ? { status: "ok", checks } : { status: "starting", phase, checks }
  })
  const ready = Effect.gen(function* () {
    const started = yield* startup
    const drain = yield* health.drainState
    const members = yield* membership.members
    const checks = [
      ...started.checks,
      { name: "not-draining", ok: drain._tag === "Serving" },
      { name: "alive", ok: members.some(({ id, state }) => id === membership.self && state === "alive") },
      ...(isUnlisted(agents) ? [{ name: "listed", ok: false }] : []),
      ...(yield* health.readiness)
    ]
    if (started.status !== "ok") return { ...started, checks }
    return drain._tag === "Serving" ? failedUnless(checks) : { status: "draining" as const, checks }
  })
  return {
    live: Effect.map(Effect.map(health.liveness, failedUnless), answer),
    startup: Effect.map(startup, answer),
    ready: Effect.map(ready, answer)
  }
})

const drainReport = (state: DrainState): DrainReport => {
  const schema = "drain/v1"
  switch (state._tag) {
    case "Serving":
      return { schema, state: "serving" }
    case "Draining":
      return { schema, state: "draining", elapsedMs: Duration.toMillis(state.elapsed) }
    case "Drained":
      return { schema, state: "drained", elapsedMs: Duration.toMillis(state.elapsed) }
  }
}

/** The paths under which orchestrators and load balancers also look for a probe. */
const aliases = {
  live: ["/livez", "/liveness"],
  startup: ["/startupz"],
  ready: ["/healthz", "/readyz", "/readiness"]
} as const

export const probePaths: ReadonlySet<string> = new Set([
  ...Object.keys(aliases).map((name) => `/health/${name}`),
  ...Object.values(aliases).flat()
])

/**
 * Serves the probes and the drain of this node. Probes also answer under their other names, and to OPTIONS, which some
 * load balancers send.
 */
export const serveHealth = Effect.gen(function* () {
  const probes = yield* makeProbes
  const health = yield* Health
  const drainState = Effect.map(health.drainState, drainReport)
  yield* serve(HealthGroup, {
    live: () => probes.live,
    startup: () => probes.startup,
    ready: () => probes.ready,
    drainState: () => drainState,
    drain: () => Effect.andThen(health.drain, drainState),
    cancelDrain: () => Effect.andThen(health.cancelDrain, drainState)
  })
  yield* servePlain(
    "OPTIONS",
    "/health/drain",
    Effect.map(drainState, (report) => HttpServerResponse.jsonUnsafe(report))
  )
  for (const name of ["live", "startup", "ready"] as const) {
    yield* servePlain("OPTIONS", `/health/${name}`, probes[name])
    for (const path of aliases[name]) {
      yield* servePlain("GET", path, probes[name])
      yield* servePlain("OPTIONS", path, probes[name])
    }
  }
})
