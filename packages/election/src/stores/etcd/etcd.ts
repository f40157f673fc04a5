/**
 * `LeaseStore` in etcd 3.4 or newer, through its JSON gateway. A lease is a key whose create revision is the epoch and
 * whose version is `seq`.
 *
 * The key is not attached to an etcd lease: a slow former etcd leader may revoke the leases of live holders (etcd
 * #15247), which would cause two leaders. So the key outlives its holder, and contenders measure expiry by their own
 * clocks, as in every store. The user needs permission to read and write the keys under `prefix`.
 */
import { checkLayerOptions, duration, timeProblem, withDefault } from "@coterie/membership/internal/options"
import { Effect, Layer, Schema } from "effect"

import { EtcdAuth } from "../../engines/etcd/EtcdOptions.ts"
import { EngineOrigin, EngineTls } from "../../engines/optionFields.ts"
import { type Holder, LeaseStore, type TakeOver } from "../LeaseStore.ts"
import { makeStoreCall } from "../storeCall.ts"
import { type EtcdGateway, makeEtcdGateway } from "./etcdGateway.ts"
import {
  encodeKey,
  encodeNoteKey,
  encodeText,
  encodeValue,
  epochIs,
  type EtcdCompare,
  holderIs,
  versionIs
} from "./etcdLease.ts"

export { type EtcdCompare } from "./etcdLease.ts"

const defaultPrefix = "coterie/lease/"

/** Options of the store in `@coterie/election/store/etcd`. */
export const EtcdLeaseOptions = Schema.Struct({
  /** The client URLs of 1 to 32 members. When one fails, the store uses the next. */
  urls: Schema.NonEmptyArray(EngineOrigin).check(Schema.isMaxLength(32)),
  /** The credentials, if authentication is enabled. */
  auth: Schema.optionalKey(EtcdAuth),
  /** TLS for `https` URLs. */
  tls: Schema.optionalKey(EngineTls),
  /** The prefix of the keys, 1 to 256 characters. Default `coterie/lease/`. */
  prefix: withDefault(Schema.NonEmptyString.check(Schema.isMaxLength(256)), defaultPrefix),
  /** The timeout of a call to the store, which takes up to two requests. Default 2 s. */
  timeout: duration("2 seconds")
}).check(Schema.makeFilter((options) => timeProblem(options)))

/** Keeps leases in etcd. An invalid option is a defect (`OptionInvalid`). The layer starts even if the cluster is down. */
export const layerEtcd = (options: (typeof EtcdLeaseOptions)["~type.make.in"]): Layer.Layer<LeaseStore> =>
  Layer.effect(LeaseStore, Effect.flatMap(checkLayerOptions("store/etcd", EtcdLeaseOptions, options), make))

/**
 * Returns a condition for an etcd transaction, which is true while the lease is held with the epoch `token`. Put it
 * under `compare`, and a deposed leader's transaction does nothing. `prefix` is the one in the store's options.
 */
export const leaseCompare = (name: string, token: number, prefix: string = defaultPrefix): EtcdCompare =>
  epochIs(encodeKey(prefix, name), token)

const make = Effect.fnUntraced(function* (options: typeof EtcdLeaseOptions.Type) {
  const during = makeStoreCall("etcd", options.timeout)
  const gateway = yield* makeEtcdGateway(options)
  const keyOf = (name: string) => encodeKey(options.prefix, name)

  return LeaseStore.of({
    system: "etcd",
    read: (name) => gateway.read(keyOf(name)).pipe(during("read")),
    takeOver: (name, claim) => takeOver(gateway, keyOf(name), claim).pipe(during("takeOver")),
    renew: (name, by) => gateway.touch(keyOf(name), heldBy(keyOf(name), by)).pipe(during("renew")),
    release: (name, by) => gateway.remove(keyOf(name), heldBy(keyOf(name), by)).pipe(during("release")),
    notes: {
      read: (name, note) => gateway.readNote(encodeNoteKey(options.prefix, name, note)).pipe(during("readNote")),
      write: (name, note, { by, from, text }) => {
        const key = encodeNoteKey(options.prefix, name, note)
        return gateway
          .write(key, encodeText(text), [versionIs(key, from), ...heldBy(keyOf(name), by)])
          .pipe(during("writeNote"))
      }
    },
    survivesRestarts: true
  })
})

/** An existing key is deleted first, so that the new one gets its own create revision. Both steps are conditional. */
const takeOver = Effect.fnUntraced(function* (gateway: EtcdGateway, key: string, claim: TakeOver) {
  const { from, holder, ttlMillis } = claim
  if (from !== undefined) {
    const removed = yield* gateway.remove(key, [epochIs(key, from.epoch), versionIs(key, from.seq)])
    if (!removed) return undefined
  }
  return yield* gateway.create(key, encodeValue(holder, ttlMillis))
})

const heldBy = (key: string, { epoch, holder }: Holder) => [epochIs(key, epoch), ...holderIs(key, holder)]
