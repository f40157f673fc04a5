/**
 * After a start, a member answers no client until it has found a quorum. Meanwhile, only its peer port tells whom it
 * waits for.
 */
import { refuseUnknown } from "@coterie/membership/internal/options"
import { Clock, Duration, Effect } from "effect"

import { makeEngineHttp } from "../EngineHttp.ts"
import { EngineTls } from "../optionFields.ts"
import { readPeerChain } from "../raft/certificates.ts"
import type { ListedMember } from "../raft/RaftSurvey.ts"
import { type AskedPeer, clientUrlOf, type PeerAnswers, peersOf, whyWaiting } from "./core/whyWaiting.ts"
import { askPeerPort, type Caller, findPeerPort, readMetrics } from "./peerPort.ts"

/**
 * Says why the member at this client URL accepts connections but does not respond. It sends no credentials. Undefined
 * if nothing points to etcd.
 */
export const explainWaitingEtcd = Effect.fnUntraced(function* (
  options: { readonly url: string; readonly tls?: EngineTls | undefined },
  timeout: Duration.Duration
) {
  yield* refuseUnknown("explainWaitingEtcd", ["url", "tls"], options)
  const { tls, url } = options
  yield* refuseUnknown("explainWaitingEtcd", Object.keys(EngineTls.fields), tls, "tls.")
  const caller = { tls, http: yield* makeEngineHttp({ engine: "etcd", responseBytesMax: 4_194_304 }) }
  const step = Duration.times(timeout, 0.6)
  const found = yield* findPeerPort(caller, url, step)
  if (found === undefined) return undefined
  const peers = peersOf(
    yield* Effect.forEach(found.port.members ?? [], (member) => askPeer(caller, member, found, step), {
      concurrency: "unbounded"
    })
  )
  const chain = peers.length === 0 ? yield* readPeerChain(found.origin, tls, step) : []
  const own = { ...found, name: new URL(found.origin).host, chain }
  return whyWaiting(new URL(url).host, own, peers, yield* Clock.currentTimeMillis)
}, Effect.scoped)

const askPeer = Effect.fnUntraced(function* (
  caller: Caller,
  member: ListedMember,
  own: Pick<AskedPeer, "origin" | "port">,
  timeout: Duration.Duration
): Effect.fn.Return<PeerAnswers> {
  const { peerOrigin: origin = "" } = member
  const [port, chain] = yield* Effect.all(
    [
      origin === own.origin ? Effect.succeed(own.port) : askPeerPort(caller, origin, timeout),
      origin.startsWith("https:") ? readPeerChain(origin, caller.tls, timeout) : Effect.succeed([])
    ],
    { concurrency: 2 }
  )
  const client = clientUrlOf(member, port)
  const metrics =
    client === undefined || origin === own.origin
      ? undefined
      : yield* Effect.orElseSucceed(readMetrics(caller, client, timeout), () => undefined)
  return { member, port, chain, metrics }
})
