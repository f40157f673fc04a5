/**
 * A small document that is replicated to every node.
 *
 * Its version is piggybacked on heartbeats, and a node that sees a higher version pulls the content from that peer.
 * Over SWIM, it reaches N members in about log2(N) rounds. The caller decides who may write: two writers of the same
 * version are detected and reported, but never merged.
 */
import { Effect, Metric, Schema, type Scope, type Stream } from "effect"

import { PeerCall } from "../calls/PeerCall.ts"
import { PeerCalls } from "../calls/PeerCalls.ts"
import { Heartbeats } from "../heartbeat/Heartbeats.ts"
import type { NodeId } from "../Membership.ts"
import { checkOptions, refuseUnknown, Time, type TimeInput, timeProblem } from "../platform/options.ts"
import { decide } from "./core/documentVersion.ts"
import { type DocumentInvalid, type DocumentTooLarge, makeDocumentCodec, Revision } from "./documentCodec.ts"
import { type Divergence, makeDocumentCopy, type Versioned, type VersionNotNewer } from "./documentCopy.ts"
import { makeDocumentPull, pullLoop } from "./documentPull.ts"

/** Holds this node's copy of a document. */
export interface VersionedDocument<A> {
  readonly current: Effect.Effect<Versioned<A>>
  /** Versions adopted from now on, whether written here or pulled; a slow reader loses the oldest. */
  readonly changes: Stream.Stream<Versioned<A>>
  /** Divergences from now on, each peer and content reported once. */
  readonly divergences: Stream.Stream<Divergence>
  /** Adopts a version that is strictly higher; peers pull it after the next heartbeat. */
  replace(value: A, version: number): Effect.Effect<void, VersionNotNewer | DocumentTooLarge | DocumentInvalid>
}

/** Options of a `VersionedDocument`. Give all nodes the same options, except `initial`. */
export interface VersionedDocumentOptions<A> {
  /** The name of the document: 1 to 54 lower-case letters, digits and `._:-`. */
  readonly name: string
  /** Encodes and checks the value. */
  readonly schema: Schema.Codec<A, unknown>
  /** The `value` and `version` that the node starts with. A document that was never written has version 0. */
  readonly initial: { readonly value: A; readonly version: number }
  /** The maximum size of the value as JSON, in bytes. Default 1 MiB. */
  readonly bytesMax?: number | undefined
  /** The timeout of one pull. Default 5 s. */
  readonly pullTimeout?: TimeInput | undefined
}

const bytesMaxDefault = 1_048_576

const Limits = Schema.Struct({ pullTimeout: Time }).check(
  Schema.makeFilter((limits) => timeProblem(limits, { endless: true }))
)

/** Room for the envelope around the content of a pull. */
const envelopeBytesMax = 4_096

const badRevisions = Metric.counter("document_bad_revisions_total", {
  description: "Unreadable revisions heard from peers, by document",
  incremental: true
})

const decodeRevision = Schema.decodeUnknownResult(Revision)

const make = Effect.fnUntraced(function* <A>(
  options: VersionedDocumentOptions<A>
): Effect.fn.Return<VersionedDocument<A>, DocumentTooLarge | DocumentInvalid, Heartbeats | PeerCalls | Scope.Scope> {
  yield* refuseUnknown("VersionedDocument", ["name", "schema", "initial", "bytesMax", "pullTimeout"], options)
  yield* refuseUnknown("VersionedDocument", ["value", "version"], options.initial, "initial.")
  const heartbeats = yield* Heartbeats
  const calls = yield* PeerCalls
  const { name, schema, initial, bytesMax = bytesMaxDefault } = options
  const { pullTimeout } = yield* checkOptions("VersionedDocument", Limits, {
    pullTimeout: options.pullTimeout ?? "5 seconds"
  })
  const piggybackName = `document:${name}`
  const { seal, open } = makeDocumentCodec(name, schema, bytesMax)
  const copy = yield* makeDocumentCopy(name, yield* seal(initial.value, initial.version))
  const revision = () => copy.held().revision

  const pullCall = PeerCall.make({
    name: piggybackName,
    reply: Schema.Json,
    timeout: pullTimeout,
    replyBytesMax: bytesMax + envelopeBytesMax
  })
  const pull = yield* makeDocumentPull({
    content: (peer) => pullCall.call(calls, peer),
    adopt: (answer) => Effect.flatMap(open(answer), copy.adopt),
    isBehind: (version) => revision().version < version
  })

  const hear = Effect.fnUntraced(function* (peer: NodeId, payload: Schema.Json | undefined) {
    if (payload === undefined) return
    const heard = decodeRevision(payload)
    if (heard._tag === "Failure") {
      return yield* Metric.update(Metric.withAttributes(badRevisions, { document: name }), 1)
    }
    const { version, digest } = heard.success
    const decision = decide(revision(), heard.success, (yield* calls.addressOf(peer)) !== undefined)
    if (decision._tag === "Pull") yield* pull(peer, version)
    if (decision._tag === "Stay" && decision.reason === "no_address") yield* pullLoop.failed("no_address")
    if (decision._tag === "Diverged") yield* copy.reportDivergence(peer, digest)
  })

  yield* pullCall.serve(calls, () => Effect.sync(() => ({ ...revision(), value: copy.held().json })))
  yield* heartbeats.ride({
    name: piggybackName,
    audience: "everybody",
    maySkipRepeats: true,
    request: () => Effect.sync(revision),
    onTick: Effect.void,
    onBeat: (from, payload) => (payload === undefined ? Effect.undefined : Effect.map(hear(from, payload), revision)),
    onReply: hear
  })

  return {
    current: Effect.sync(() => ({ value: copy.held().value, ...revision() })),
    changes: copy.changes,
    divergences: copy.divergences,
    replace: Effect.fn("VersionedDocument.replace")(function* (value, version) {
      yield* copy.adopt(yield* seal(value, version))
    })
  }
})

/** Keeps a small document on every member, and spreads its newest version. */
export const VersionedDocument = {
  /**
   * Makes a document that is replicated over this node's heartbeats until the scope closes. Fails if `initial` does not
   * fit the schema or the size limit. Dies if the name is taken.
   */
  make
} as const
