/** Asks a port whether it is a proxy of etcd, or a port that is not for clients. */
import { Duration, Effect } from "effect"

import { isWholeResponse } from "../../core/isWholeResponse.ts"
import { askPort } from "../askPort.ts"
import type { EtcdConfig } from "./config.ts"
import { clientUrlsIn, explainResponses, responderOf, responderUrlOf } from "./core/recognize.ts"

/** Each request has a connection of its own. */
const ask = ({ tls, url = "" }: EtcdConfig, timeout: Duration.Duration, line: string, body = "") => {
  const port = new URL(url)
  const request = `${line} HTTP/1.0\r\nHost: ${port.host}\r\nContent-Length: ${body.length}\r\n\r\n${body}`
  return askPort(port, tls, { request, timeout, isEnough: isWholeResponse })
}

/** Undefined for any other server. */
export const explainOtherPort = Effect.fnUntraced(function* (engine: EtcdConfig, timeout: Duration.Duration) {
  const get = (path: string) => ask(engine, timeout, `GET ${path}`)
  const responses = yield* Effect.all(
    {
      version: get("/version"),
      members: get("/members"),
      proxyHealth: get("/proxy/health"),
      metrics: get("/metrics")
    },
    { concurrency: "unbounded" }
  )
  return explainResponses(new URL(engine.url ?? ""), responses)
})

/**
 * A proxy such as `etcd gateway` passes each connection on to another member. An address that a member advertises costs
 * one request.
 */
export const memberBehindProxy = Effect.fnUntraced(function* (engine: EtcdConfig, timeout: Duration.Duration) {
  const list = ask(engine, Duration.divideUnsafe(timeout, 4), "POST /v3/cluster/member/list", "{}")
  const first = yield* list
  const urls = clientUrlsIn(first)
  if (urls.length < 2 || urls.includes(engine.url ?? "")) return undefined
  const others = yield* Effect.all([list, list], { concurrency: 2 })
  const responders = new Set([first, ...others].flatMap((response) => responderOf(response) ?? []))
  return responders.size > 1 ? responderUrlOf(first) : undefined
})
