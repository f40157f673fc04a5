/** Tells the monitoring port and the WebSocket port of NATS from other HTTP servers. */
import { type Duration, Effect } from "effect"

import { askPort } from "../askPort.ts"
import type { NatsConfig } from "./config.ts"
import { explainHttpPort } from "./core/recognize.ts"

/** The monitoring port answers this request with its settings, and the WebSocket port with its greeting. */
const requestTo = (address: string): string =>
  [
    "GET /varz HTTP/1.1",
    `Host: ${address}`,
    "Connection: Upgrade, close",
    "Upgrade: websocket",
    "Sec-WebSocket-Version: 13",
    "Sec-WebSocket-Key: Y290ZXJpZSBjaGVjayAgIA==",
    "\r\n"
  ].join("\r\n")

/** Undefined for any other server. */
export const explainOtherPort = (
  { tls, url }: NatsConfig,
  timeout: Duration.Duration
): Effect.Effect<string | undefined> => {
  const port = new URL(url)
  const explain = (response: string) => explainHttpPort(port, response)
  const isEnough = (response: string) => explain(response) !== undefined
  return Effect.map(askPort(port, tls, { request: requestTo(port.host), isEnough, timeout }), explain)
}
