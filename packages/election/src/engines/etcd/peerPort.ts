/** The peer port of a member. It lists the members without credentials, also while the member serves no client. */
import { connect } from "node:net"
import { networkInterfaces } from "node:os"

import { lookup } from "@coterie/membership/internal/sharedLookup"
import { type Duration, Effect } from "effect"

import { silenceOf } from "../core/silenceOf.ts"
import type { EngineHttp, HttpAnswer } from "../EngineHttp.ts"
import type { EngineTls } from "../optionFields.ts"
import { decodeCommandLine } from "../raft/commandLine.ts"
import type { MemberView } from "../raft/core/view/ClusterView.ts"
import { readEtcdMetrics } from "./core/etcdMetrics.ts"
import { listedOf } from "./core/EtcdState.ts"
import type { EtcdPeerPort, EtcdState } from "./EtcdSurvey.ts"
import { decodePeerList } from "./replies.ts"

/** What asking without credentials needs. */
export interface Caller {
  readonly http: EngineHttp
  readonly tls: EngineTls | undefined
}

/** A path at which etcd asks for no token. */
export const get = ({ http, tls }: Caller, origin: string, path: string, timeout: Duration.Duration) =>
  http.ask({ origin, tls }, { method: "GET", path, headers: {}, timeout })

/** The metrics at a client URL. They are copied, because V8 would keep the whole text for the sake of a substring. */
export const readMetrics = (caller: Caller, origin: string, timeout: Duration.Duration) =>
  Effect.map(get(caller, origin, "/metrics", timeout), ({ body, date }) => structuredClone(readEtcdMetrics(body, date)))

/** The command line of the member at a client URL. */
export const readCommandLine = (caller: Caller, origin: string, timeout: Duration.Duration) =>
  Effect.flatMap(get(caller, origin, "/debug/vars", timeout), ({ body }) => decodeCommandLine(body))

/**
 * Who is behind a peer port; undefined without a clear answer. Its certificate is not verified, since it may be the
 * fault.
 */
export const askPeerPort = Effect.fnUntraced(
  function* ({ http, tls }: Caller, origin: string, timeout: Duration.Duration) {
    const askAt = (url: string) =>
      Effect.matchEffect(get({ http, tls: { ...tls, rejectUnauthorized: false } }, url, "/members", timeout), {
        onSuccess: peerPortOf,
        onFailure: (error) => Effect.succeed(failedPeerPort(error))
      })
    const port = yield* askAt(origin)
    if (port !== "garbled") return port
    const other = yield* askAt(
      origin.startsWith("https:") ? origin.replace("https:", "http:") : origin.replace("http:", "https:")
    )
    const otherScheme: EtcdPeerPort = { state: "otherScheme" }
    return other !== "garbled" && other?.state === "answers" ? otherScheme : undefined
  },
  (asking, _caller, _origin, timeout) =>
    Effect.timeoutOrElse(asking, { duration: timeout, orElse: () => Effect.undefined })
)

/**
 * The same for a member. If it is unreachable at both ports, bare connections tell a firewall from a process that
 * hangs.
 */
export const askPeerPortOf = Effect.fnUntraced(function* (
  caller: Caller,
  { answers, origin, peerOrigin }: MemberView<EtcdState>,
  timeout: Duration.Duration
): Effect.fn.Return<EtcdPeerPort | undefined> {
  if (peerOrigin === undefined) return undefined
  const asking = askPeerPort(caller, peerOrigin, timeout)
  if (answers !== undefined || origin === undefined) return yield* asking
  const [port, atClientPort, atPeerPort] = yield* Effect.all(
    [asking, accepts(origin, timeout), accepts(peerOrigin, timeout)],
    { concurrency: 3 }
  )
  return port ?? (atClientPort && !atPeerPort ? { state: "blocked" } : undefined)
})

const accepts = (origin: string, duration: Duration.Duration): Effect.Effect<boolean> =>
  Effect.callback<boolean>((resume) => {
    const { hostname, port, protocol } = new URL(origin)
    const socket = connect({
      host: hostname.replaceAll(/^\[|\]$/g, ""),
      port: Number(port) || (protocol === "https:" ? 443 : 80),
      lookup
    })
    const end = (isAccepted: boolean) => {
      socket.destroy()
      resume(Effect.succeed(isAccepted))
    }
    socket.on("connect", () => end(true)).on("error", () => end(false))
    return Effect.sync(() => socket.destroy())
  }).pipe(Effect.timeoutOrElse({ duration, orElse: () => Effect.succeed(false) }))

/**
 * The peer port of the member at this client URL, if it is one above the client port, as with 2379 and 2380. With
 * kubeadm, clients use 127.0.0.1:2379, and the peer port listens only at the host's own address.
 */
export const findPeerPort = Effect.fnUntraced(function* (caller: Caller, url: string, timeout: Duration.Duration) {
  const { host, hostname, port } = new URL(url)
  if (port === "" || port === "65535") return undefined
  const interfaces = /^(localhost|127\.0\.0\.1):2379$/.test(host) ? Object.values(networkInterfaces()).flat() : []
  const hosts = interfaces.flatMap((one) => (one?.family === "IPv4" && !one.internal ? [one.address] : []))
  const origins = [hostname, ...hosts.slice(0, 8)].flatMap((name) =>
    ["https", "http"].map((scheme) => `${scheme}://${name}:${Number(port) + 1}`)
  )
  const found = yield* Effect.forEach(
    origins,
    (origin) =>
      Effect.map(askPeerPort(caller, origin, timeout), (answer) =>
        answer?.state === "answers" ? [{ origin, port: answer }] : []
      ),
    { concurrency: "unbounded" }
  )
  return found.flat()[0]
})

const peerPortOf = ({ body, clusterId = "" }: HttpAnswer): Effect.Effect<EtcdPeerPort | "garbled"> =>
  /^[\da-f]{1,16}$/.test(clusterId)
    ? decodePeerList(body).pipe(
        Effect.map(({ members }) => members.slice(0, 100).map((member) => listedOf(member, "http:"))),
        Effect.orElseSucceed(() => undefined),
        Effect.map((members) => ({
          state: "answers",
          clusterId: BigInt(`0x${clusterId}`).toString(),
          members
        }))
      )
    : Effect.succeed("garbled")

/** A process that fails over a certificate runs too. */
const failedPeerPort = (error: unknown): EtcdPeerPort | "garbled" | undefined => {
  const { cause, detail } = silenceOf(error)
  if (cause === "unknown" || /wrong version number|packet length too long/i.test(detail)) return "garbled"
  if (cause === "refused") return { state: "refused" }
  return cause === "certificate" ? { state: "answers" } : undefined
}
