/** What a request shows of its caller. */
import { isIP } from "node:net"
import { TLSSocket } from "node:tls"

import { isLoopback } from "@coterie/membership/internal/hostPort"
import * as NodeHttpServerRequest from "@effect/platform-node/NodeHttpServerRequest"
import type { HttpServerRequest } from "effect/http"

import { type ApiTokens, hashToken, type TokenHolder } from "../../config/files/apiTokens.ts"
import type { Caller } from "../Caller.ts"
import { clusterHeader, pageHeader, reasonHeader, tokenHeader, userHeader } from "./callerHeaders.ts"
import type { Asking } from "./core/access.ts"
import { type Destination, localTokenOf } from "./localToken.ts"

/** A request on a connection of its own, and whose token came with it. */
export interface Asked {
  readonly asking: Asking
  readonly caller: Caller
  readonly to: Destination
}

/** What an agent with tokens accepts. */
export interface Accepted {
  readonly tokens: ApiTokens
  readonly localSecret: string
}

/** No token of the file can have this name. */
const localHolder: TokenHolder = { name: "local token", role: "operator" }

/** Who asks for the route, by the connection, the headers and the tokens. */
export const readAsking = (
  request: HttpServerRequest.HttpServerRequest,
  route: string,
  accepted: Accepted | undefined
): Asked => {
  const { headers, method } = request
  const { socket } = NodeHttpServerRequest.toIncomingMessage(request)
  const from = plainAddress(socket.remoteAddress)
  const host = hostOf(headers["host"] ?? "")
  const to = { address: plainAddress(socket.localAddress), port: socket.localPort ?? 0 }
  const isLocal = isLoopback(from) || from === to.address
  const holder = holderOf(headers, accepted, isLocal ? to : undefined)
  return {
    asking: {
      method,
      route,
      from,
      isLocal,
      host,
      isOwnHost: isLoopback(host) || isIP(host) !== 0,
      isPage: headers["origin"] !== undefined,
      cluster: readClaim(headers[clusterHeader]),
      ownPage: ownPageOf(headers),
      token: typeof holder === "object" ? holder.role : holder,
      isEncrypted: socket instanceof TLSSocket
    },
    caller: {
      who: whoIs(typeof holder === "object" ? holder : undefined, from, readClaim(headers[userHeader])),
      reason: readClaim(headers[reasonHeader])
    },
    to
  }
}

type RequestHeaders = Readonly<Record<string, string | undefined>>

/** Undefined unless the request comes from a page that this server has served, directly or through a proxy. */
export const ownPageOf = (headers: RequestHeaders): Asking["ownPage"] => {
  const claimed = headers[pageHeader]
  // Browsers send no `Origin` with a GET, and `Sec-Fetch-Site` only over HTTPS and loopback.
  const { origin = claimed, "sec-fetch-site": site = "same-origin" } = headers
  if (claimed === undefined || origin !== claimed || site !== "same-origin") return undefined
  return { isLoopback: isLoopback(hostOf(URL.parse(claimed)?.host ?? "unknown")) }
}

/** The facts come first, so no claim can imitate them, even if the text is cut short. */
const whoIs = (holder: TokenHolder | undefined, from: string, claim: string | undefined): string => {
  const known = holder === undefined ? from : `${holder.name}@${from}`
  const isNamed = holder !== undefined && holder !== localHolder
  return isNamed || claim === undefined ? known : `${known} (claims to be ${claim})`
}

/** An IPv4 address as such, also where the listener takes both kinds. */
const plainAddress = (address = "unknown"): string => address.replace(/^::ffff:/, "")

const hostOf = (header: string): string => URL.parse(`http://${header}`)?.hostname.replace(/^\[|\]$/g, "") ?? header

/** Other schemes are left to a proxy before this node, which may pass its own credentials on. */
const holderOf = (
  headers: RequestHeaders,
  accepted: Accepted | undefined,
  local: Destination | undefined
): TokenHolder | "unknown" | undefined => {
  const token = headers[tokenHeader] ?? /^bearer +(\S+)$/i.exec(headers["authorization"] ?? "")?.[1]
  if (token === undefined || accepted === undefined) return undefined
  // The time that it takes to compare two hashes reveals nothing about the token.
  const hash = hashToken(token)
  return local !== undefined && hash === hashToken(localTokenOf(accepted.localSecret, local))
    ? localHolder
    : (accepted.tokens.get(hash) ?? "unknown")
}

/** Longest name or reason that is kept. */
const claimLengthMax = 256

/** What a caller says of itself: printable, and not too long. */
const readClaim = (header = ""): string | undefined => {
  const text = decodeText(header)
    .replace(/\p{Cc}+/gu, " ")
    .trim()
    .slice(0, claimLengthMax)
  return text === "" ? undefined : text
}

/** Our client escapes what a header cannot hold; a person with curl may not. */
const decodeText = (header: string): string => {
  try {
    return decodeURIComponent(header)
  } catch {
    return header
  }
}
