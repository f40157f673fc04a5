import { applyRules } from "../../../diagnosis/core/rule.ts"
/** Why servers that run have no route, as far as their route ports show it. */
import type { Finding } from "../../../EngineReading.ts"
import { peerCertificateRules } from "../../raft/core/rules/peerCertificates.ts"
import type { RoutePort } from "./Look.ts"
import { namesOf } from "./streamFindings.ts"

/** `known` are the other findings. A server may skip the checks of a certificate, so a misfit counts only where a route is missing. */
export const routeFindings = (
  ports: ReadonlyArray<RoutePort>,
  known: ReadonlyArray<Finding>,
  nowMillis: number
): ReadonlyArray<Finding> => {
  const unrouted = new Set(
    known
      .filter(({ code }) => code === "nats.noRoute" || code === "nats.isolated")
      .flatMap(({ members }) => members)
  )
  const byName = [...new Map(ports.map((port) => [port.name, port])).values()]
  const peers = byName.map(({ chain, name }) => ({ name, chain, mustFitHost: unrouted.has(name) }))
  return [...mixedTls(byName), ...applyRules(peerCertificateRules("nats"), { peers, nowMillis })]
}

/** A route needs TLS at both ends or at neither, so servers cannot be switched over one at a time. */
const mixedTls = (ports: ReadonlyArray<RoutePort>): ReadonlyArray<Finding> => {
  const secure = ports.filter(({ chain }) => chain.length > 0).map(({ name }) => name)
  const plain = ports.filter(({ chain }) => chain.length === 0).map(({ name }) => name)
  if (secure.length === 0 || plain.length === 0) return []
  return [
    {
      code: "nats.routeTls",
      level: "problem",
      members: secure.length < plain.length ? secure : plain,
      summary: `routes use TLS at ${namesOf(secure)}, but not at ${namesOf(plain)}, so the two sides cannot connect`,
      remedy: "set cluster.tls on every server or on none, and restart those that you change"
    }
  ]
}
