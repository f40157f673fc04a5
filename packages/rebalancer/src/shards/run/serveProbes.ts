/** The port of the option `probes`, for an orchestrator, a load balancer or Prometheus. */
import { createServer } from "node:http"

import { formatHostPort } from "@coterie/membership/internal/hostPort"
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Effect, Metric } from "effect"

import type { JoinedKind } from "../node/KindSupervisor.ts"
import type { ClusterPlace } from "./bootstrap.ts"
import { metricsText, metricsType } from "./metricsText.ts"
import { sharedByProcess } from "./sharedByProcess.ts"

/** Answers until the scope closes, if there is a port. Fails with `OptionInvalid` when the port cannot be opened. */
export const serveProbes = Effect.fnUntraced(function* (options: ClusterPlace, isReady: () => boolean) {
  const { name, probes: port } = options
  if (port === undefined) return
  const host = hostOf(options)
  const kinds = yield* servers(formatHostPort({ host, port }), name, serve(host, port))
  kinds.set(name, { isReady, registry: yield* Metric.MetricRegistry })
  yield* Effect.addFinalizer(() => Effect.sync(() => kinds.delete(name)))
})

/**
 * Returns a function that says whether these shards are ready.
 *
 * Once ready, a process stays ready until it withdraws. If readiness followed the whole cluster, one death would make
 * every process unready.
 */
export const followReadiness = Effect.fnUntraced(function* ({ isWithdrawing, shards }: JoinedKind) {
  let hasStarted = false
  yield* shards.ready.pipe(
    Effect.map(() => (hasStarted = true)),
    Effect.exit,
    Effect.forkScoped
  )
  return (): boolean => hasStarted && !isWithdrawing()
})

const hostOf = ({ host = "127.0.0.1", peers, self = "" }: ClusterPlace): string =>
  peers === undefined ? host : new URL(peers[self] ?? "").hostname.replace(/^\[(.*)\]$/, "$1")

/** The clusters that share a port, by name. */
type Kinds = Map<string, { readonly isReady: () => boolean; readonly registry: Metric.MetricRegistry }>

const servers = sharedByProcess<Kinds>()

const serve = Effect.fnUntraced(function* (host: string, port: number) {
  const kinds: Kinds = new Map()
  const server = createServer({ requestTimeout: 10_000 }, ({ method = "", url = "" }, response) => {
    const [status, text, type = "text/plain"] = answer(kinds, method, url.replace(/\?.*/, ""))
    response.writeHead(status, { "content-type": type, "cache-control": "no-store" }).end(`${text}\n`)
  })
  server.maxConnections = 512
  yield* Effect.acquireRelease(
    Effect.callback<void, OptionInvalid>((resume) => {
      server.on("error", ({ message }) => {
        const detail = `the port of probes cannot be opened: ${message}`
        resume(Effect.fail(new OptionInvalid({ of: "runShards", option: "probes", detail })))
      })
      server.listen(port, host, () => resume(Effect.void))
    }),
    () => Effect.sync(() => server.close().closeAllConnections())
  )
  return kinds
})

const answer = (kinds: Kinds, method: string, path: string): readonly [status: number, text: string, type?: string] => {
  const isReading = ["GET", "HEAD", "OPTIONS"].includes(method)
  if (isReading && path === "/health/live") return [200, "live"]
  if (isReading && path === "/health/ready")
    return kinds.size > 0 && [...kinds.values()].every(({ isReady }) => isReady()) ? [200, "ready"] : [503, "not ready"]
  if (isReading && path === "/metrics")
    return [200, metricsText(Array.from(kinds.values(), ({ registry }) => registry)).trimEnd(), metricsType]
  return [404, "this port answers only /health/live, /health/ready and /metrics"]
}
