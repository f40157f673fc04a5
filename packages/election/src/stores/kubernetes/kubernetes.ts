/**
 * `LeaseStore` in Kubernetes: a lease is a Lease object, and its notes are annotations. The account needs `get`,
 * `create` and `update` on it.
 *
 * Epochs are about 1.8e12, and keep increasing when the Lease is deleted. A store that has seen the Lease reports a
 * missing one as still held, because its holder may not know yet, and restores the notes when it creates the Lease
 * again.
 */
import { monotonicMillis } from "@coterie/membership"
import { checkOptions, duration, timeProblem } from "@coterie/membership/internal/options"
import { Clock, Effect, Layer, Schema } from "effect"

import { ProtocolViolation } from "../../ConsensusGroups.ts"
import { IsUrgent } from "../../engines/EngineHttp.ts"
import { EngineOrigin } from "../../engines/optionFields.ts"
import { type Holder, type Lease, LeaseStore, type LeaseStoreError } from "../LeaseStore.ts"
import { makeStoreCall } from "../storeCall.ts"
import { type KubernetesApi, makeKubernetesApi } from "./kubernetesApi.ts"
import {
  created,
  type LeaseDraft,
  type LeaseObject,
  leaseOf,
  noteOf,
  notesOf,
  objectName,
  released,
  renewed,
  takenOver,
  withNote
} from "./kubernetesLease.ts"

/** Options of the store in `@coterie/election/store/kubernetes`. A pod needs none of them. */
export const KubernetesLeaseOptions = Schema.Struct({
  /**
   * The URL of the API server. An `http` URL, such as that of `kubectl proxy`, gets no token. Default: the pod's
   * `KUBERNETES_SERVICE_HOST` and `KUBERNETES_SERVICE_PORT`.
   */
  url: Schema.optionalKey(EngineOrigin),
  /** The namespace of the Leases. Default: the pod's. */
  namespace: Schema.optionalKey(
    Schema.String.check(
      Schema.isPattern(/^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/, {
        message: "expected up to 63 lower-case letters, digits and hyphens"
      })
    )
  ),
  /** The file with the bearer token, read for each request. Default: that of the pod's ServiceAccount. */
  tokenFile: Schema.optionalKey(Schema.NonEmptyString),
  /** The PEM file of the API server's CA, read for each request. Default: that of the pod's ServiceAccount. */
  caFile: Schema.optionalKey(Schema.NonEmptyString),
  /** The timeout of a call to the store, which takes two requests or more. Default 5 s. */
  timeout: duration("5 seconds")
}).check(Schema.makeFilter((options) => timeProblem(options)))

/**
 * Keeps leases in Kubernetes. An invalid option is a defect (`OptionInvalid`), and so is a missing `url` outside a pod.
 * The layer starts even if the API server is down.
 */
export const layerKubernetes = (
  options: (typeof KubernetesLeaseOptions)["~type.make.in"] = {}
): Layer.Layer<LeaseStore> =>
  Layer.effect(LeaseStore, Effect.flatMap(checkOptions("store/kubernetes", KubernetesLeaseOptions, options), make))

const make = Effect.fnUntraced(function* (options: typeof KubernetesLeaseOptions.Type) {
  const during = makeStoreCall("kubernetes", options.timeout)
  const { change, find } = makeLeases(yield* makeKubernetesApi(options))
  const changeOwn = (
    name: string,
    by: Holder,
    next: (held: LeaseObject, nowMillis: number) => LeaseDraft | undefined
  ) =>
    change(name, ({ lease, object }, nowMillis) =>
      object !== undefined && lease?.holder === by.holder && lease.epoch === by.epoch
        ? next(object, nowMillis)
        : undefined
    ).pipe(Effect.map((changed) => changed !== undefined))

  return LeaseStore.of({
    system: "kubernetes",
    read: (name) => Effect.map(find(name), ({ lease }) => lease).pipe(during("read")),
    takeOver: (name, claim) =>
      change(name, ({ deleted, lease, object }, nowMillis) => {
        if (lease?.epoch !== claim.from?.epoch || lease?.seq !== claim.from?.seq) return undefined
        return object === undefined ? created(deleted, claim, nowMillis) : takenOver(object, claim, nowMillis)
      }).pipe(
        Effect.map((taken) => taken && leaseOf(taken).epoch),
        during("takeOver")
      ),
    renew: (name, by) => changeOwn(name, by, renewed).pipe(Effect.provideService(IsUrgent, true), during("renew")),
    release: (name, by) => changeOwn(name, by, released).pipe(during("release")),
    notes: {
      read: (name, note) =>
        Effect.map(find(name), ({ deleted, object }) => noteOf(object ?? deleted, note)).pipe(during("readNote")),
      write: (name, note, { by, from, text }) =>
        changeOwn(name, by, (held) =>
          (noteOf(held, note)?.version ?? 0) === from ? withNote(held, note, { version: from + 1, text }) : undefined
        ).pipe(during("writeNote"))
    },
    survivesRestarts: true,
    keepsReleased: true
  })
})

/** What there is under a name. */
interface Found {
  readonly lease: Lease | undefined
  readonly object?: LeaseObject
  /** Where the object is missing: the object as this store last saw it. */
  readonly deleted?: LeaseObject
}

/** A Lease as it was last seen, and when the request for it was sent. */
interface Seen {
  readonly object: LeaseObject
  readonly atMillis: number
}

/** Reads and changes Leases, and remembers each. */
const makeLeases = (api: KubernetesApi) => {
  const seen = new Map<string, Seen>()

  const find = Effect.fnUntraced(function* (name: string): Effect.fn.Return<Found, LeaseStoreError["reason"]> {
    const before = seen.get(name)
    const atMillis = yield* monotonicMillis
    const object = yield* api.get(objectName(name))
    const last = seen.get(name)
    if (object === undefined)
      return last === undefined
        ? { lease: undefined }
        : { lease: stillHeld(last, yield* monotonicMillis), deleted: last.object }
    // A change that ended meanwhile may be newer than this answer.
    if (last === before) {
      seen.set(name, { object, atMillis })
      if (before !== undefined) yield* warnOfLoss(name, before.object, object)
    }
    return { lease: leaseOf(object), object }
  })

  /** Writes the result of `next` to the Lease, and retries after a conflict. Undefined if `next` declines. */
  const change = Effect.fnUntraced(function* (
    name: string,
    next: (found: Found, nowMillis: number) => LeaseDraft | undefined
  ) {
    for (let found = yield* find(name); ;) {
      const draft = next(found, yield* Clock.currentTimeMillis)
      if (draft === undefined) return undefined
      const atMillis = yield* monotonicMillis
      const written = yield* Effect.catchTag(api.put(objectName(name), draft), "WriteRefused", ({ detail }) =>
        Effect.succeed(detail)
      )
      if (typeof written !== "string") {
        seen.set(name, { object: written, atMillis })
        if (found.deleted !== undefined) yield* Effect.logWarning(createdAgain, { lease: objectName(name) })
        return written
      }
      found = yield* find(name)
      // No other write came first, so the draft itself was refused.
      if (found.object?.metadata.resourceVersion === draft.metadata.resourceVersion)
        return yield* new ProtocolViolation({ detail: written })
    }
  })
  return { find, change }
}

/**
 * A deleted lease counts as held, with a `seq` of its own so that contenders wait for a whole `ttl` from now. Its
 * holder finds its own name and creates the Lease again at once. After a release or a whole `ttl`, any process may have
 * taken it unseen.
 */
const stillHeld = ({ atMillis, object }: Seen, nowMillis: number): Lease => {
  const lease = leaseOf(object)
  const holder = nowMillis - atMillis < lease.ttlMillis ? lease.holder : undefined
  return { ...lease, holder: holder ?? "unknown", seq: 0 }
}

const createdAgain = "the Lease was deleted; this process has created it again, with its notes and a higher token"

const warnOfLoss = (name: string, before: LeaseObject, now: LeaseObject): Effect.Effect<void> =>
  Object.keys(notesOf(before)).every((key) => key in notesOf(now))
    ? Effect.void
    : Effect.logWarning(
        "the Lease has lost its notes. If agents use it, stop all of them, start them again, and repeat your drains, pins and pauses",
        { lease: objectName(name) }
      )
