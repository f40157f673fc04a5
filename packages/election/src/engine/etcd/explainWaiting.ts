/** After a start, a member answers no client until it has found a quorum. Meanwhile, only its peer port tells whom it waits for. */
import { Clock, Duration, Effect } from "effect"

import { makeEngineHttp } from "../EngineHttp.ts"
import type { EngineTls } from "../optionFields.ts"
import { readPeerChain } from "../raft/certificates.ts"
import type { ListedMember } from "../raft/RaftSurvey.ts"
import { hasNotJoined } from "./core/judgeEtcd.ts"
import { type AskedPeer, whyWaiting } from "./core/whyWaiting.ts"
import { askPeerPort, type Caller, findPeerPort, readMetrics } from "./peerPort.ts"

/** Says why the member at this client URL accepts connections and does not answer. It sends no login. Undefined if nothing points to etcd. */
export const explainWaitingEtcd = Effect.fnUntraced(function* (
  { tls, url }: { readonly url: string; readonly tls?: EngineTls | undefined },
  timeout: Duration.Duration
) {
  const caller = { tls, http: yield* makeEngineHttp({ engine: "etcd", responseBytesMax: 4_194_304 }) }
  const step = Duration.times(timeout, 0.6)
  const found = yield* findPeerPort(caller, url, step)
  if (found === undefined) return undefined
  const asked = yield* Effect.forEach(
    found.port.members ?? [],
    (member) => askPeer(caller, member, found, step),
    {
      concurrency: "unbounded"
    }
  )
  const peers = asked.map(({ id, peer }) =>
    Object.assign(peer, {
      getsSnapshot: asked.some(({ metrics }) => metrics?.sendsSnapshotTo.includes(id) === true)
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
) {
  const { id, name, peerOrigin: origin = "" } = member
  const [port, chain] = yield* Effect.all(
    [
      origin === own.origin ? Effect.succeed(own.port) : askPeerPort(caller, origin, timeout),
      origin.startsWith("https:") ? readPeerChain(origin, caller.tls, timeout) : Effect.succeed([])
    ],
    { concurrency: 2 }
  )
  // A member that has never had a quorum knows no client URLs, so each member is asked for its own.
  const client = port?.members?.find(({ peerOrigin }) => peerOrigin === origin)?.origin
  const metrics =
    client === undefined || origin === own.origin
      ? undefined
      : yield* Effect.orElseSucceed(readMetrics(caller, client, timeout), () => undefined)
  const isServing = metrics?.hasLeader === true
  const peer: AskedPeer = {
    name,
    origin,
    port,
    chain,
    isServing,
    clientUrl: client,
    isNew: hasNotJoined(member)
  }
  return { id, metrics, peer }
})
