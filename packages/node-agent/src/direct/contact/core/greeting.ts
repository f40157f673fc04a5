/** Tells from a server's first words which kind it is. */
import { isWholeResponse } from "../../../core/isWholeResponse.ts"
import type { Recognized } from "../../../engines/EngineAddress.ts"
import type { FindableKind } from "./target.ts"

/**
 * A request that each kind answers in its own way. It has no `Host` line by default: Valkey logs that line as an
 * attack.
 */
export const question = (host?: string): string =>
  `GET /version HTTP/1.0\r\n${host === undefined ? "" : `Host: ${host}\r\n`}\r\n`

/** A server that was recognized. */
export interface Server extends Recognized {
  readonly kind: FindableKind
}

/** Whether the server has said enough. */
export const isEnough = (answer: string): boolean =>
  answer.startsWith("HTTP/") ? isWholeResponse(answer) : answer.includes("\n")

/** The first of the kinds that recognizes the answer. `isSecure` says whether it came over TLS. */
export const recognize = (kinds: ReadonlyArray<FindableKind>, answer: string, isSecure: boolean): Server | undefined =>
  kinds.flatMap((kind) => {
    const found = kind.address.recognize?.(answer, isSecure)
    return found === undefined ? [] : [{ ...found, kind }]
  })[0]

/** What well-known proxies say when they answer by themselves. */
const proxies = {
  Envoy: /^server: (istio-)?envoy|^-downstream protocol error/im,
  nginx: /^server: (nginx|openresty)/im,
  HAProxy: /No server is available to handle this request/,
  Caddy: /^server: caddy/im,
  "AWS Elastic Load Balancing": /^server: awselb/im
}

/** The name of the proxy that gave this answer. */
export const proxyIn = (answer: string): string | undefined =>
  Object.entries(proxies).find(([, words]) => words.test(answer))?.[0]
