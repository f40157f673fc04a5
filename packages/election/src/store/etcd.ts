/**
 * `LeaseStore` in etcd 3.4 or newer, through its JSON gateway: a lease is a key, whose create revision is the epoch and whose version is `seq`.
 *
 * The key is bound to no etcd lease: a member that led and was slow may end those of living holders (etcd #15247), and two would lead. It
 * stays when its holder is gone; contenders judge by their own clocks, as in every store. A user needs to read and write the keys under
 * `prefix`.
 */
import { checkOptions, duration, timeProblem, withDefault } from "@coterie/membership/options"
import { Effect, Layer, Schema } from "effect"

import { EtcdAuth } from "../engine/etcd/EtcdOptions.ts"
import { EngineOrigin, EngineTls } from "../engine/optionFields.ts"
import { type Holder, LeaseStore, type TakeOver } from "../LeaseStore.ts"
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
import { makeStoreCall } from "./storeCall.ts"

export { type EtcdCompare } from "./etcdLease.ts"

const defaultPrefix = "coterie/lease/"

/** Options of the store in `@coterie/election/store/etcd`. */
export const EtcdLeaseOptions = Schema.Struct({
  /** The client URLs of 1 to 32 members. When one fails, the store uses the next. */
  urls: Schema.NonEmptyArray(EngineOrigin).check(Schema.isMaxLength(32)),
  /** The login, if authentication is enabled. */
  auth: Schema.optionalKey(EtcdAuth),
  /** TLS for `https` URLs. */
  tls: Schema.optionalKey(EngineTls),
  /** The prefix of the keys, 1 to 256 characters. Default `coterie/lease/`. */
  prefix: withDefault(Schema.NonEmptyString.check(Schema.isMaxLength(256)), defaultPrefix),
  /** The timeout of a call to the store, which takes up to two requests. Default 2 s. */
  timeout: duration("2 seconds")
}).check(Schema.makeFilter((options) => timeProblem(options)))

/** Leases in etcd. A wrong option is a defect, `OptionInvalid`; a cluster that is down at the start is none. */
export const layerEtcd = (options: (typeof EtcdLeaseOptions)["~type.make.in"]): Layer.Layer<LeaseStore> =>
  Layer.effect(LeaseStore, Effect.flatMap(checkOptions("store/etcd", EtcdLeaseOptions, options), make))

/**
 * The condition of an etcd transaction that holds while `token` is the epoch of a lease that is held: put it under `compare`, and a
 * deposed leader's transaction does nothing. `prefix` as in the store's options.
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
      read: (name, note) =>
        gateway.readNote(encodeNoteKey(options.prefix, name, note)).pipe(during("readNote")),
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

/** A key that is there is removed first, so that the new one has a create revision of its own; each of the two steps compares. */
const takeOver = Effect.fnUntraced(function* (gateway: EtcdGateway, key: string, claim: TakeOver) {
  const { from, holder, ttlMillis } = claim
  if (from !== undefined) {
    const removed = yield* gateway.remove(key, [epochIs(key, from.epoch), versionIs(key, from.seq)])
    if (!removed) return undefined
  }
  return yield* gateway.create(key, encodeValue(holder, ttlMillis))
})

const heldBy = (key: string, { epoch, holder }: Holder) => [epochIs(key, epoch), ...holderIs(key, holder)]
